/**
 * Every public error of the package, each with a stable code. Test `error.code`: messages may
 * change. A code never changes its meaning and is never reused. docs/errors.md has one heading for
 * each code, and a test compares the two lists.
 */
export {
  type ErrorCode,
  type InvalidValue,
  RaftworkError,
  type RaftworkErrorOptions,
} from "./base.ts";
export * from "./calls.ts";
export * from "./cluster.ts";
export * from "./database.ts";
export * from "./graphs.ts";
export * from "./storage.ts";
export * from "./workflows.ts";
