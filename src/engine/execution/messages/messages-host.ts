/** What the verdict on a run's messages reads of that run. */

import type { ActiveRun } from "../../../machine/base/effects.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type { SeqRange } from "../../../model/commands/command.ts";
import type { Operations } from "../operations/operation-table.ts";
import type { EventPosition, Signals } from "./signals.ts";

/** How far the function has got. `FunctionExecution` describes the members. */
export interface MessagesFunction {
  readonly rules: ReplayRules;
  readonly isCalled: boolean;
  readonly hasEnded: boolean;
  readonly isCleaningUp: boolean;
  readonly isStartedBySignal: boolean;
  readonly startsAnew: boolean;
  readonly firstLateSeq: number;
  readonly graph: object | null;
  readonly fork: { readonly copiedThrough: number; readonly unreachedThrough: number } | null;
  encodeResult(): Uint8Array | null;
}

/** The part of an executor that `TakenMessages` and unhandled.ts use. */
export interface MessagesHost {
  readonly run: Pick<ActiveRun, "workflowName" | "historyLength" | "cancelRequested">;
  readonly consumedThrough: number;
  readonly call: MessagesFunction;
  readonly operations: Pick<Operations, "root" | "pending" | "listen">;
  readonly signals: Signals;
  readonly continuation: {
    readonly consumedCancel: EventPosition | null;
    deferredEvents(): SeqRange[];
    maybeBlock(messageName: string): void;
  };
}
