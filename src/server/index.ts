/** `raftwork/server`: the HTTP API and the page of a node. */

/** Where a search found its text. */
export type { RunMatch } from "../util/search-text.ts";
/** Request and response types of the API. */
export type * from "./answers.ts";
/** Errors for refused requests. */
export {
  NotSignedInError,
  RateLimitedError,
  RequestRefusedError,
  RoleTooLowError,
} from "./errors.ts";
/** Opens the server of a node. */
export { type RaftworkServer, serve } from "./serve.ts";
export type { ServeOptions } from "./serve-options.ts";
