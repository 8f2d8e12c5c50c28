/** Tools for testing workflows: `import { TestRuntime } from "raftwork/testing"`. */

/** Records histories as text, to be stored in files. */
/** Replays a recorded history against new code before it is deployed. */
export {
  type ReplayReport,
  recordHistory,
  replayHistory,
  type ShownHistory,
} from "./replay-history.ts";
/** A language model for tests of agents. */
export {
  type ScriptedCall,
  type ScriptedModel,
  type ScriptedResponse,
  scriptedModel,
} from "./scripted-model.ts";
/** Several nodes on virtual time, with crashes, partitions and disk faults. */
export { type RestartOptions, TestCluster, type TestClusterOptions } from "./test-cluster.ts";
/** Delivers the rows of the inbox to a test runtime. */
export { TestInbox, type TestInboxOptions } from "./test-inbox.ts";
/** A whole node on virtual time. */
export { TestRuntime, type TestRuntimeOptions } from "./test-runtime.ts";
export type { MockFn, MockOptions } from "./test-steps.ts";
/** Conformance tests for a custom transport. */
export { type WireCase, wireCases } from "./wire-cases.ts";
