/** LeaderLink is how calls of this node reach other ones: commands the leader of their group, questions whoever can answer them. */

import type { Failure } from "../../model/command.ts";
import type { TooNew } from "../dispatch/proposals.ts";

/** What became of a call that was carried to the leader. */
export type Forwarded =
  /** It is committed, and applied there at this index. */
  | { readonly type: "applied"; readonly index: number }
  /** Nothing of it happened: that node does not lead, or was not reached. */
  | { readonly type: "refused" }
  /** It may have happened or may yet: the connection broke, or the term ended. */
  | { readonly type: "unknown" }
  /** Nothing of it happened: some member of the group is of an older version. */
  | TooNew
  /** Nothing of it happened: the leader has smaller limits than the node that was called. */
  | { readonly type: "tooLarge"; readonly limitBytes: number }
  /** Nothing of it happened: the run does not take this update, or the step that wrote these chunks has ended. */
  | { readonly type: "failed"; readonly failure: Failure }
  /** The leader has too much in flight. */
  | { readonly type: "overloaded"; readonly limitBytes: number; readonly inFlightBytes: number };

/** Carries calls to leaders. */
export interface LeaderLink {
  /**
   * Carries an encoded call to the leader of the group, and resolves with what became of it; never rejects. `abortSignal`:
   * the caller waits no more.
   */
  forward(
    leaderReplicaId: number,
    command: Uint8Array,
    abortSignal: AbortSignal,
  ): Promise<Forwarded>;
  /** Asks a node a question, both as bytes; see ask-messages.ts. Rejects when there is no answer. */
  ask(nodeId: string, question: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
}
