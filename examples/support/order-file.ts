/** Reads the orders of order.ts from a file with one JSON object on each line. */
import { readFile } from "node:fs/promises";

export interface Order {
  readonly id: string;
  readonly customer: string;
  readonly sku: string;
  readonly quantity: number;
  readonly cents: number;
  /** What goes wrong at the first attempt to charge. */
  readonly trouble?: string;
}

/** Skips blank lines. A line that is no order is skipped too, and reported with its number. */
export async function readOrders(
  file: URL,
  onSkip: (line: number, reason: string) => void,
): Promise<Order[]> {
  const orders = new Map<string, Order>();
  const lines = decode(await readFile(file), file).split(/\r\n?|\n/);
  for (const [at, line] of lines.entries()) {
    if (line.trim() === "") continue;
    try {
      const order = parse(line.trim());
      if (orders.has(order.id)) throw new Error(`an earlier line has the id ${order.id}`);
      orders.set(order.id, order);
    } catch (error) {
      onSkip(at + 1, error instanceof SyntaxError ? "not valid JSON" : (error as Error).message);
    }
  }
  return [...orders.values()];
}

function decode(bytes: Uint8Array, file: URL): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new Error(`${file.href} is not UTF-8. Save it as UTF-8`, { cause });
  }
}

function parse(line: string): Order {
  const fields: Record<string, unknown> = { ...JSON.parse(line) };
  const read = (name: string, pattern: RegExp, expected: string): string => {
    const value = fields[name];
    const text = typeof value === "string" || typeof value === "number" ? `${value}`.trim() : "";
    if (pattern.test(text)) return text;
    const found = value === undefined ? "nothing" : JSON.stringify(value).slice(0, 40);
    throw new Error(`expected ${expected} as "${name}", got ${found}`);
  };
  const text = (name: string): string => read(name, /^.{1,200}$/su, "1 to 200 characters");
  const count = (name: string): number => Number(read(name, /^\d{1,15}$/, "1 to 15 digits"));
  return {
    ...fields,
    id: text("id"),
    customer: text("customer"),
    sku: text("sku"),
    quantity: count("quantity"),
    cents: count("cents"),
  };
}
