// Goal: columns stay aligned whatever they contain, and no cell reaches the terminal as a control
// sequence.
import * as fc from "fast-check";
import stringWidth from "string-width";
import { expect, test } from "vitest";
import { Screen } from "../../src/cli/base/screen.ts";
import { type Cell, cutText, Table, tableLines } from "../../src/cli/base/table.ts";

function screenOf(terminal: Partial<NodeJS.Process["stdout"]>): Screen {
  return new Screen({ stdout: terminal as NodeJS.Process["stdout"] });
}
const pipe = screenOf({ isTTY: false });
const headings = [{ name: "ID" }, { name: "N", isFigure: true as const }, { name: "TEXT" }];

test("wide characters take two columns", () => {
  const rows = [
    ["日本", "7", "a"],
    ["👩‍👩‍👧", "10", "b"],
    ["plain", "", "c"],
  ];
  expect(tableLines(headings, rows, pipe)).toEqual([
    "ID      N  TEXT",
    "日本    7  a",
    "👩‍👩‍👧     10  b",
    "plain   -  c",
  ]);
});

test("control characters, line breaks and bidirectional marks are shown as escapes", () => {
  const [, line] = tableLines(headings, [["\u001b[2J", "1", "a\nb\t\u202ec\u009b"]], pipe);
  expect(line).toBe("\\u001b[2J  1  a\\nb\\t\\u202ec\\u009b");
});

test("the last column is truncated only in a terminal", () => {
  const rows = [["order-1", "1", "a long sentence about where it stands"]];
  const terminal = screenOf({ isTTY: true, columns: 30, getColorDepth: () => 1 });
  expect(tableLines(headings, rows, terminal)[1]).toBe("order-1  1  a long sentence a…");
  expect(tableLines(headings, rows, pipe)[1]).toBe(
    "order-1  1  a long sentence about where it stands",
  );
});

function terminalOf(columns: number): Screen {
  return screenOf({ isTTY: true, columns, getColorDepth: () => 1 });
}

test("a long id is truncated in the middle, to 40 % of the terminal", () => {
  const id = `order-4812${"x".repeat(200)}-fork`;
  const rows = [
    [id, "1", "failed"],
    ["order-2", "2", "a long sentence about where it stands"],
  ];
  expect(tableLines(headings, rows, terminalOf(40))).toEqual([
    "ID                N  TEXT",
    "order-4812…-fork  1  failed",
    "order-2           2  a long sentence ab…",
  ]);
  expect(tableLines(headings, rows, pipe)[1]).toBe(`${id}  1  failed`);
});

test("empty and repeated columns are dropped only as needed to fit the terminal", () => {
  const names = ["WORKFLOW", "RUNNING", "NODES", "QUERIES", "SIGNALS"].map((name) => ({ name }));
  const rowsOn = (nodes: Cell) => [
    ["order@1", "3", nodes, "", "go"],
    ["refund@1", "0", nodes, "", "go"],
  ];
  const head = (nodes: Cell, columns: number) =>
    tableLines(names, rowsOn(nodes), terminalOf(columns))[0];
  expect(head("amber", 42)).toBe("WORKFLOW  RUNNING  NODES  QUERIES  SIGNALS");
  expect(head("amber", 41)).toBe("WORKFLOW  RUNNING  NODES  SIGNALS");
  expect(head("amber", 32)).toBe("WORKFLOW  RUNNING  SIGNALS");
  expect(head({ text: "none", style: "bad" }, 32)).toBe("WORKFL…  RUNNING  NODES  SIGNALS");
});

test("no line is wider than the terminal, including rows added later", async () => {
  const cell = fc.string({ unit: fc.constantFrom("a", "日"), maxLength: 60, size: "max" });
  const row = fc.array(cell, { minLength: 5, maxLength: 5 });
  const names = ["A", "B", "C", "D", "E"].map((name) => ({ name }));
  const fits = fc.property(
    fc.array(row, { maxLength: 3 }),
    row,
    fc.integer({ min: 40, max: 120 }),
    (rows, later, columns) => {
      const screen = terminalOf(columns);
      const lines = [...tableLines(names, rows, screen), new Table(names, rows, screen).row(later)];
      expect(lines.filter((line) => stringWidth(line) > columns)).toEqual([]);
    },
  );
  await fc.assert(fits, { seed: 32, numRuns: 30 });
});

test("colours are used only in terminals that support them", () => {
  const rows = [["a", "1", { text: "failed", style: "bad" as const }]];
  const colored = screenOf({ isTTY: true, columns: 80, getColorDepth: () => 8 });
  const plain = screenOf({ isTTY: true, columns: 80, getColorDepth: () => 1 });
  expect(tableLines(headings, rows, colored)[1]).toBe("a   1  \u001b[31mfailed\u001b[39m");
  expect(tableLines(headings, rows, plain)[1]).toBe("a   1  failed");
});

test("text is truncated at character boundaries", () => {
  expect(cutText("日本語", 5)).toBe("日本…");
  expect(cutText("日本語", 4)).toBe("日…");
  expect(cutText("日本語", 6)).toBe("日本語");
});
