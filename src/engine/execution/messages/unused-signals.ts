/**
 * Decides what becomes of the signals that a run has accepted and not used, when it completes. Each
 * has one of three fates:
 * - It is *passed* to the next run, if it came with a start that allows one. It would have started
 *   that run anyway, had it arrived a moment later (machine/runs/starts.ts).
 * - It is *owed*, so that the run needs attention, if its sender or the function gives a sign that
 *   it mattered (machine/runs/unhandled.ts).
 * - It is *ignored* if the function had no use for it, as for a second approval.
 */

import { isBuiltIn } from "../../../model/base/names.ts";
import type { MessageRange } from "../../../model/commands/fields/message-ranges.ts";
import type { MessagesHost } from "./messages-host.ts";
import type { ReceivedSignal } from "./signals.ts";
import { extend, type Message, type Range, rangeOf } from "./taken-messages.ts";

/** The unused signals of a run that completes. */
export interface UnusedSignals {
  /** Seqs in ascending order. */
  readonly passed: ReadonlySet<number>;
  /** May include passed signals, which apply leaves out. */
  readonly owed: readonly MessageRange[];
  readonly ignored: readonly ReceivedSignal[];
}

/** `mayPass` is true if a start is stored with the run, from which the next run can be made. */
export function unusedSignalsOf(
  executor: MessagesHost,
  { result, mayPass }: { readonly result: Uint8Array; readonly mayPass: boolean },
): UnusedSignals {
  const { call, run, signals } = executor;
  const buffered = signals.untaken().toSorted(bySeq);
  const { unread = [], lost = [] } = signals.taken?.leftBy(result) ?? {};
  const unused = [...buffered.filter((one) => one.requestId === undefined), ...unread];
  const passed = new Set(mayPass ? passedOf(executor, unused.toSorted(bySeq)) : []);
  const left = buffered.filter(({ seq }) => !passed.has(seq));
  // The runs of built-in workflows are in no list where an operator could dismiss them.
  if (isBuiltIn(run.workflowName)) return { passed, owed: [], ignored: left };
  const never: Range[] = [];
  const ignored: ReceivedSignal[] = [];
  for (const signal of left) {
    const isOfSeries = call.rules.passesOnStartSignals && signals.isSeries(signal.name);
    if (signal.withStart === true || isOfSeries) extend(never, rangeOf(signal));
    else ignored.push(signal);
  }
  const owed: MessageRange[] = [
    ...never.map(({ from, through }) => ({ from, through, reason: "neverReceived" as const })),
    ...(signals.cancelledCalls ?? []).map((seq) => ({
      from: seq,
      through: seq,
      reason: "handlerCancelled" as const,
    })),
    ...lost,
  ];
  return { passed, owed, ignored };
}

/** Returns the seqs of the signals that go to the next run. `unused` is in order. */
function passedOf({ call, signals }: MessagesHost, unused: readonly Message[]): number[] {
  // A function that leaves even the signal of its own start would leave the others again, in one
  // run after another. Only a signal that has arrived after its return gets a new chance then.
  const hasLeftFirst = call.isStartedBySignal && unused[0]?.seq === 1;
  const passesEarly = call.rules.passesOnStartSignals && !hasLeftFirst;
  // The source of a fork may have passed on the signals that the fork has copied.
  const copiedThrough = call.fork?.copiedThrough ?? 0;
  // The second event of an order would ship it again, and "startNew" is only the default. So a
  // signal that came before the return moves only if the function would have taken it.
  const isEarlyItem = ({ seq, name }: Message): boolean =>
    passesEarly && seq > copiedThrough && signals.wantedMore(name);
  const first = unused.findIndex(
    (signal) => signal.withStart && (signal.seq >= call.firstLateSeq || isEarlyItem(signal)),
  );
  // A signal with start takes all later ones along, because they may refer to it.
  return first < 0 ? [] : unused.slice(first).map(({ seq }) => seq);
}

function bySeq(one: Message, other: Message): number {
  return one.seq - other.seq;
}
