/** `raftwork/client`: starts and manages runs from a process that is no member of the cluster. */

/** The errors of `raftwork`: the same classes, without loading the rest of it. */
export * from "../errors/index.ts";
export { matchesError } from "../model/failure.ts";
/** Errors for refused requests. */
export * from "../server/errors.ts";
export { type ConnectOptions, connect, type RemoteClient } from "./connect.ts";
