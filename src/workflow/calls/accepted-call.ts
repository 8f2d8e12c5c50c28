/** Calls that another node has carried here because this one leads. */
import { CancelledError, MalformedBytesError, UnknownCommandError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { type Command, decodeCommand, type StreamWrite } from "../../model/command.ts";
import { COMMAND_LEVEL } from "../../model/command-levels.ts";
import { failureOf } from "../../model/failure.ts";
import { COMMAND_EXTRA_BYTES } from "../../model/limits.ts";
import type { ProposalOutcome } from "../leading/proposals.ts";
import type { Forwarded } from "./leader-link.ts";
import type { CallFrame } from "./proposed-call.ts";
import type { UpdateGate } from "./update-gate.ts";

interface AcceptingFrame extends CallFrame {
  readonly engine: { awaitsStep(run: ActiveRun, key: string): boolean };
}

/**
 * Proposes a call here, and tells what became of it. An update goes through `gate` first.
 *
 * @throws {MalformedBytesError} when it is none.
 */
export async function acceptCall(
  encoded: Uint8Array,
  frame: AcceptingFrame,
  gate: UpdateGate,
): Promise<Forwarded> {
  const { log, host, payloadBytesMax } = frame;
  // Whoever was called has looked at limits of its own. What stands in this log must fit what is around it, at every node.
  if (encoded.length > payloadBytesMax + COMMAND_EXTRA_BYTES) {
    return { type: "tooLarge", limitBytes: payloadBytesMax };
  }
  const command = commandOf(encoded, log.group);
  // Of a newer version: this node does not know it, whatever the others do.
  if (command === null) return { type: "tooNew", knownLevel: COMMAND_LEVEL };
  // Everything else is the leader's own to propose.
  if (!("requestId" in command || command.type === "StreamWrite")) {
    const expected = "a call from outside, or what a step has written";
    throw new MalformedBytesError({ field: "the call", expected, found: command.type });
  }
  const { term } = host;
  if (term === null) return { type: "refused" };
  if (command.type === "StreamWrite" && isObsolete(command, frame)) {
    const error = new CancelledError({ what: "The attempt", reason: "its step has ended" });
    return { type: "failed", failure: failureOf(error) };
  }
  // Under the term that it was validated in, however long that took.
  const propose = (): Promise<Forwarded> => proposeIn(term, encoded, frame);
  return command.type === "Update" ? gate.pass(command, propose) : propose();
}

/**
 * Whether chunks come from a lost attempt of a step that has ended since. The state refuses them
 * only if it knows the step: while that is pending, or if any of its attempts has written.
 */
function isObsolete({ workflowId, key }: StreamWrite, { host, engine }: AcceptingFrame): boolean {
  const run = host.machine.activeRun(workflowId);
  return run !== undefined && !engine.awaitsStep(run, key);
}

function proposeIn(term: number, encoded: Uint8Array, frame: CallFrame): Promise<Forwarded> {
  return new Promise((resolve) => {
    frame.proposals.propose({
      command: encoded,
      term,
      source: "outside",
      owner: {
        proposalSettled: (outcome) => {
          resolve(forwardedOf(outcome, frame));
        },
      },
    });
  });
}

function commandOf(encoded: Uint8Array, group: number): Command | null {
  try {
    return decodeCommand(encoded, { group, index: 0 });
  } catch (error) {
    if (error instanceof UnknownCommandError) return null;
    throw error;
  }
}

function forwardedOf(outcome: ProposalOutcome, frame: CallFrame): Forwarded {
  if (outcome.type === "committed") return { type: "applied", index: frame.host.appliedIndex };
  if (outcome.type === "lost") return { type: "unknown" };
  if (outcome.type === "tooNew") return outcome;
  if (outcome.reason !== "overloaded") return { type: "refused" };
  const { inFlightBytes } = frame.log;
  return { type: "overloaded", limitBytes: frame.inFlightBytesMax, inFlightBytes };
}
