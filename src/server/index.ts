/** `raftwork/server`: the HTTP API and the page of a node. */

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
