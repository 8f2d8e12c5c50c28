/** Tools for testing workflows: `import { TestRuntime } from "raftwork/testing"`. */

/** Writes histories as text, to be kept in files. */
/** Replays a recorded history against new code, before that is deployed. */
export {
  type ReplayReport,
  recordHistory,
  replayHistory,
  type ShownHistory,
} from "./replay-history.ts";
/** A whole node on virtual time. */
export { TestRuntime, type TestRuntimeOptions } from "./test-runtime.ts";
/** What every network of a user's own has to do. */
export { type WireCase, wireCases } from "./wire-cases.ts";
