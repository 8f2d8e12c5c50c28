/**
 * NextStarts makes the start of the run that another one continues as. What the function did not say is as it was at the start before; what
 * a definition's schema makes of the input is made here, once, by the leader.
 */
import { createHash } from "node:crypto";
import { withValidated } from "../../api/standard-schema.ts";
import { PayloadTooLargeError } from "../../errors/index.ts";
import { ID_BYTES, PLACE_KEY, type RunStart } from "../../model/command.ts";
import { NESTED_START_LEVEL } from "../../model/command-levels.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import { decodePayload, encodeChecked } from "../../model/payload-codec.ts";
import { REPLAY_RULES } from "../../model/replay-rules.ts";
import { decodeRunEvent } from "../../model/run-record.ts";
import { historyKey } from "../../model/state-keys.ts";
import type { StateReader } from "../../model/state-reader.ts";
import { readValue } from "../../model/state-rows.ts";
import { invariant } from "../../util/assert.ts";
import type { Registry } from "../execution/registry.ts";
import type { ContinuedEnding } from "../execution/run-ending.ts";
import type { RunSlot } from "./run-slot.ts";

/** What it needs. */
export interface NextStartsOptions {
  readonly state: StateReader;
  readonly registry: Pick<Registry, "get">;
  readonly historyLimits: HistoryLimits;
  readonly payloadBytesMax: number;
}

/** Starts of runs that others continue as. */
export class NextStarts {
  readonly #options: NextStartsOptions;

  constructor(options: NextStartsOptions) {
    this.#options = options;
  }

  /**
   * The start of the next run. A promise only for an asynchronous schema.
   *
   * @throws {ValidationError} when the input does not fit the schema of the next run's definition, if that is registered here.
   * @throws {PayloadTooLargeError} when the input is too large together with the attributes and the memo.
   */
  of(
    { run, runId }: RunSlot,
    ending: ContinuedEnding,
    knownLevel: number,
  ): RunStart | Promise<RunStart> {
    const { registry, payloadBytesMax: limitBytes, historyLimits } = this.#options;
    const { workflowId, workflowName } = run;
    const { workflowVersion, input: given } = ending;
    const { runTimeoutMs, attributes, memo, retentionMs, parent, scheduledTime, formerPlace } =
      this.#startOf(run);
    const place = run.pending(PLACE_KEY)?.place ?? formerPlace;
    const nextId = idAfter(runId);
    const start = (input: Uint8Array): RunStart => {
      const actualBytes = input.length + (attributes?.length ?? 0) + (memo?.length ?? 0);
      if (actualBytes > limitBytes) {
        const field = "ctx.continueAsNew: input, attributes and memo";
        throw new PayloadTooLargeError({ field, limitBytes, actualBytes });
      }
      return {
        type: "RunStart",
        workflowId,
        runId: nextId,
        requestId: nextId,
        workflowName,
        workflowVersion,
        input,
        ifRunning: "useExisting",
        ifClosed: "useExisting",
        rules: REPLAY_RULES,
        ...historyLimits,
        runTimeoutMs,
        attributes,
        memo,
        retentionMs,
        scheduledTime,
        formerPlace: knownLevel >= NESTED_START_LEVEL ? place : undefined,
        // A forked run knows the parent of the run that it is of, which does not wait for it.
        parent: run.is("hasParent") ? parent : undefined,
      };
    };
    const schema = registry.get(workflowName, workflowVersion)?.input;
    if (schema === undefined) return start(given);
    const field = "ctx.continueAsNew: input";
    return withValidated({ schema, field }, decodePayload(given, field), (value) =>
      start(encodeChecked(value, { field, limitBytes }).payload),
    );
  }

  #startOf(run: RunSlot["run"]): RunStart {
    const { state } = this.#options;
    const at = { group: 0, index: 0 };
    const event = readValue(state, historyKey(run, 0), (row) => decodeRunEvent(0, row, at));
    const command = event?.command;
    invariant(command?.type === "RunStart", () => `${run.workflowId} begins with no start`);
    return command;
  }
}

/** Follows from the id of the run before: whoever leads proposes the same. */
function idAfter(runId: Uint8Array): Uint8Array {
  const hash = createHash("sha256").update(runId).update("continue as new").digest();
  return new Uint8Array(hash.subarray(0, ID_BYTES));
}
