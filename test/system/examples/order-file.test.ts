import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { readOrders } from "../../../examples/support/order-file.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";

const ORDER = { id: "1", customer: "c-1", sku: "café", quantity: 2, cents: 900 };
const lineOf = (change = {}): string => JSON.stringify({ ...ORDER, ...change });

async function read(content: string | Buffer) {
  const file = pathToFileURL(join(temporaryDirectory(), "orders.jsonl"));
  await writeFile(file, content);
  const skipped: string[] = [];
  const orders = await readOrders(file, (line, reason) => skipped.push(`${line}: ${reason}`));
  return { orders, skipped };
}

test.each([
  { form: "blank lines", content: `\n \t\n${lineOf()}\n\n` },
  { form: "a byte order mark and CRLF", content: `\ufeff${lineOf()}\r\n\r\n` },
  { form: "a numeric id and quoted cents", content: lineOf({ id: 1, cents: "900" }) },
])("orders are read from a file with $form", async ({ content }) => {
  expect(await read(content)).toEqual({ orders: [ORDER], skipped: [] });
});

test.each(["utf16le", "latin1"] as const)("a file in %s is refused", async (encoding) => {
  await expect(read(Buffer.from(lineOf(), encoding))).rejects.toThrow("orders.jsonl is not UTF-8");
});

test.each([
  { line: '{"id":', reason: "not valid JSON" },
  { line: "null", reason: 'expected 1 to 200 characters as "id", got nothing' },
  { line: lineOf({ sku: null }), reason: 'expected 1 to 200 characters as "sku", got null' },
  { line: lineOf({ cents: 9.5 }), reason: 'expected 1 to 15 digits as "cents", got 9.5' },
  { line: lineOf({ cents: 1 }), reason: "an earlier line has the id 1" },
])("a broken line is named, and the next one is read: $reason", async ({ line, reason }) => {
  expect(await read([lineOf(), "", line, lineOf({ id: "2" })].join("\n"))).toEqual({
    orders: [ORDER, { ...ORDER, id: "2" }],
    skipped: [`3: ${reason}`],
  });
});
