/** `raftwork/server`: the HTTP API and the page of a node. */

/** What the API is given and answers. */
export type * from "./answers.ts";
export type * from "./answers.ts";
export type * from "./answers.ts";
export type * from "./answers.ts";
export type * from "./answers.ts";
/** Why a request was refused. */
export { NotSignedInError, RequestRefusedError, RoleTooLowError } from "./errors.ts";
/** Opens the server of a node. */
export { type RaftworkServer, serve } from "./serve.ts";
export type { ServeOptions } from "./serve-options.ts";
