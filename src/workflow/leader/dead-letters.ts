/**
 * Records a graph's dead letters in the state, so that every node knows that the run needs attention without having it in memory.
 *
 * The note is the heartbeat of an operation with a reserved key. That is no event, so it can be added to a run of any replay rules; every
 * version applies it alike; and it is removed when the run ends.
 */
import { DEAD_LETTERS_KEY } from "../../model/commands/command.ts";
import { encodePayload } from "../../model/values/payload-codec.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { RunEndsOwner } from "./run-ends.ts";
import type { RunSlot } from "./run-slot.ts";
import { refOf } from "./task.ts";

/** Runs with a note in flight. The next one waits, because a congested log may reorder two proposals. */
const inFlight = new WeakSet<RunSlot>();

/** Proposes the note if it may have changed. */
export function noteDeadLetters(slot: RunSlot, executor: RunExecutor, owner: RunEndsOwner): void {
  const { graph } = executor.call;
  const read = graph?.readDeadLetters;
  if (!read || owner.term === null || inFlight.has(slot)) return;
  graph.noteDeadLetters(null);
  const note = read();
  const key = DEAD_LETTERS_KEY;
  if (note === null && slot.run.pending(key) === undefined) return;
  const details = encodePayload(note, { field: key, limitBytes: Infinity });
  inFlight.add(slot);
  owner.proposeOwn(
    slot,
    note === null
      ? { type: "TimerCancelled", ...refOf(slot), key }
      : { type: "StepHeartbeat", ...refOf(slot), key, attempt: 1, details },
    {
      proposalSettled: ({ type }) => {
        inFlight.delete(slot);
        if (type !== "committed") graph.noteDeadLetters(read);
        else if (slot.executor === null || slot.progress.state === "live")
          noteDeadLetters(slot, slot.executor ?? executor, owner);
      },
    },
  );
}
