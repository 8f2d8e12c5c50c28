/**
 * A recorded history is the events of a run as text, one line each, to be kept beside the tests
 * that replay it.
 *
 * `run.history()` shows events in a form for people. A recording has their originals, byte for
 * byte.
 */
import type { HistoryEvent } from "../api/description.ts";
import { originalOf } from "../api/history-view.ts";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { decodeCommand, encodeCommand } from "../model/command.ts";
import type { RunEvent } from "../model/history-event.ts";

/** The events of `run.history()`. */
export type ShownHistory = AsyncIterable<HistoryEvent> | Iterable<HistoryEvent>;

/** First line of a recording: what it is, and the version of its format. */
const HEADER = "raftwork history 1";

/**
 * Writes the history of a run as text.
 *
 * @throws {InvalidArgumentError} for events that do not come from `run.history()` in this process.
 * @example
 * ```ts
 * const text = await recordHistory(run.history());
 * ```
 */
export async function recordHistory(history: ShownHistory): Promise<string> {
  const lines = [HEADER];
  for (const { machineTime, historyBytes, command } of await eventsOf(history)) {
    const bytes = Buffer.from(encodeCommand(command)).toString("base64");
    lines.push(`${machineTime} ${historyBytes} ${bytes}`);
  }
  return `${lines.join("\n")}\n`;
}

/**
 * Returns the events of a history, recorded or just read. @throws {InvalidArgumentError} when it is
 * neither.
 */
export async function eventsOf(history: ShownHistory | string): Promise<RunEvent[]> {
  if (typeof history === "string") return parse(history);
  if (!isIterable(history)) throw unfit("what run.history() gives", describeValue(history));
  const events: RunEvent[] = [];
  for await (const shown of history) {
    const event = originalOf(shown);
    if (event === undefined)
      throw unfit("an event that run.history() gave in this process", "a copy");
    events.push(event);
  }
  return checked(events);
}

function isIterable(history: unknown): boolean {
  return (
    typeof history === "object" &&
    history !== null &&
    (Symbol.asyncIterator in history || Symbol.iterator in history)
  );
}

/** Editors may add a byte-order mark, blank lines, indentation and other line ends. */
function parse(text: string): RunEvent[] {
  const [header, ...lines] = text
    .split(/\r*\n|\r/)
    .map((line, at) => ({ fields: line.trim().split(/\s+/), number: at + 1 }))
    .filter(({ fields }) => fields[0] !== "");
  const found = header?.fields.join(" ") ?? "";
  if (found !== HEADER) {
    const cause = found.includes("\0") ? "UTF-16 that was read as UTF-8" : describeValue(found);
    throw unfit(JSON.stringify(HEADER), cause);
  }
  return checked(lines.map(eventOf));
}

function eventOf({ fields, number }: { fields: string[]; number: number }, seq: number): RunEvent {
  const [time, size, bytes = ""] = fields;
  const [machineTime, historyBytes] = [Number(time), Number(size)];
  if (!Number.isSafeInteger(machineTime) || !Number.isSafeInteger(historyBytes)) {
    throw unfit(`line ${number} to begin with two numbers`, describeValue(fields.join(" ")));
  }
  const command = decodeCommand(new Uint8Array(Buffer.from(bytes, "base64")), {
    group: 0,
    index: seq,
  });
  return { seq, machineTime, historyBytes, command };
}

function checked(events: RunEvent[]): RunEvent[] {
  if (events[0]?.command.type !== "RunStart") {
    throw unfit(
      "a history from its first event on",
      `${events[0]?.command.type ?? "nothing"} first`,
    );
  }
  return events;
}

function unfit(expected: string, found: string): InvalidArgumentError {
  return new InvalidArgumentError({ field: "the history", expected, found });
}
