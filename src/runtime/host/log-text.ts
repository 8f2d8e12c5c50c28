/**
 * Formats log lines for people: `12:00:01.250 WARN  message  key=value`, and the stack of an error indented below.
 *
 * Invariant: text from users cannot control the terminal, or start a line that looks like another entry.
 */
import { asTerminalText } from "../../util/terminal-text.ts";

/** Values that need no quotes. */
const BARE = /^[^\s"=]+$/;
/** The stack shows these fields of an error. */
const IN_STACK: ReadonlySet<string> = new Set(["type", "name", "message", "stack"]);

/** One entry with its line end, in local time. `fields` are JSON values. */
export function textLine(
  level: string,
  message: string,
  fields: Readonly<Record<string, unknown>>,
): string {
  const { err, ...others } = fields;
  const error = (typeof err === "object" ? (err ?? {}) : {}) as Record<string, unknown>;
  const stack = stackOf(error);
  const details = Object.entries(error).filter(([key]) => !IN_STACK.has(key));
  const pairs =
    stack === ""
      ? Object.entries(fields)
      : [...Object.entries(others), ...details.map(([key, one]) => [`err.${key}`, one] as const)];
  const now = new Date();
  const time = `${now.toTimeString().slice(0, 8)}.${String(now.getMilliseconds()).padStart(3, "0")}`;
  const head = `${time} ${level.toUpperCase().padEnd(5)} ${message.replaceAll("\n", "\\n")}`;
  const tail = pairs.map(([key, value]) => ` ${shown(key)}=${shown(value)}`).join("");
  const below = stack === "" ? "" : `\n${stack}`.replaceAll(/\r?\n/g, "\n    ");
  return `${asTerminalText(`${head}${tail === "" ? "" : " "}${tail}${below}`)}\n`;
}

/** The stack, with the message in front if the stack does not have it; "" for a value that is not an error. */
function stackOf({ type, message, stack }: Readonly<Record<string, unknown>>): string {
  if (typeof stack !== "string" || typeof message !== "string") return "";
  // pino appends the messages of causes after a colon.
  const hasMessage = stack !== "" && message.split(": ").every((part) => stack.includes(part));
  return (hasMessage ? stack : `${shown(type ?? "Error")}: ${message}\n${stack}`).trimEnd();
}

function shown(value: unknown): string {
  return typeof value === "string" && BARE.test(value) ? value : JSON.stringify(value);
}
