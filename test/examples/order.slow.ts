/**
 * Goal: the first example keeps its promises with real processes: after SIGKILL and a restart it resumes from its last checkpoints,
 * charges no customer twice, and prints the same receipts on every later start.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeEach, expect, test } from "vitest";
import { Child } from "../support/child.ts";
import { temporaryDirectory } from "../support/directories.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
let directory = "";

beforeEach(() => {
  directory = temporaryDirectory();
});

function start(environment: Record<string, string> = {}): Child {
  const env = { ...process.env, ORDER_EXAMPLE_DIR: directory, ...environment };
  return new Child(["--import", "tsx", "examples/01-order.ts"], { cwd: root, env });
}

function receiptsOf(stdout: string): string[] {
  return stdout.split("\n").filter((line) => /^10\d\d /.test(line));
}

function checkpointsOf(stdout: string): string[] {
  return stdout.split("\n").filter((line) => line.startsWith("  order-"));
}

async function chargedOrders(): Promise<string[]> {
  const lines = (await readFile(join(directory, "ledger.jsonl"), "utf8")).trim().split("\n");
  return lines.map((line) => (JSON.parse(line) as { orderId: string }).orderId).sort();
}

/** Seven per order; the order that is never approved is not shipped. */
const CHECKPOINTS = 20 * 7 - 1;
const orderIds = Array.from({ length: 20 }, (_, at) => `${1001 + at}`);

test("the example ends with a receipt for each order", async () => {
  const { code, stdout, stderr } = await start().ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  expect(receiptsOf(stdout).map((line) => line.slice(0, 4))).toEqual(orderIds);
  expect(await chargedOrders()).toEqual(orderIds);
  expect(stdout).toMatch(/step:ship#0 failed and is parked.*retrying the parked step/s);
  const statuses = receiptsOf(stdout).map((line) =>
    line.replace(/^.*(parcel\S*|none) +/, "").trim(),
  );
  expect(statuses.filter((status) => status === "shipped")).toHaveLength(17);
  expect(statuses.filter((status) => status === "shipped, approved by Ada")).toHaveLength(2);
  expect(statuses[14]).toBe("set aside: not approved");
});

test("after each of three kills it resumes, charges no customer twice, and prints the same receipts", async () => {
  const committed = new Set<string>();
  for (const more of [25, 22, 23]) {
    const child = start({ SLOW: "0.2" });
    const before = new Set(committed);
    const reported = (): number => {
      // A restarted process may report checkpoints again that its predecessor had reported but not yet applied on disk.
      for (const checkpoint of checkpointsOf(child.lines().join("\n"))) committed.add(checkpoint);
      return committed.size - before.size;
    };
    await child.until(() => reported() >= more);
    const killed = await child.kill();
    reported();
    expect(killed.signal).toBe("SIGKILL");
    expect(receiptsOf(killed.stdout)).toEqual([]);
    expect(killed.stderr).toBe("");
  }

  const last = await start().ended;
  expect({ code: last.code, stderr: last.stderr }).toEqual({ code: 0, stderr: "" });
  expect(last.stdout).toContain("0 orders started, 20 found");
  expect(receiptsOf(last.stdout).map((line) => line.slice(0, 4))).toEqual(orderIds);
  expect(await chargedOrders()).toEqual(orderIds);
  // Committed steps are not repeated; only checkpoints that were not yet applied on disk are reported again.
  const again = checkpointsOf(last.stdout);
  expect(new Set([...committed, ...again]).size).toBe(CHECKPOINTS);
  expect(again.length).toBeLessThan(CHECKPOINTS);

  const more = await start().ended;
  expect(more.code).toBe(0);
  expect(checkpointsOf(more.stdout)).toEqual([]);
  expect(receiptsOf(more.stdout)).toEqual(receiptsOf(last.stdout));
});
