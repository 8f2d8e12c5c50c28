// Goal: an exemption excuses only what it concerns. Method: a ledger that needs one gets a second fault, which must be reported.
import { expect, test } from "vitest";
import { violationsOf } from "./check.ts";
import { runProgram } from "./driver.ts";
import { type Effect, Ledger } from "./ledger.ts";
import { judge } from "./oracle.ts";

test("an unavoidable mix-up excuses only the calls that it involves", async () => {
  // The failure skips the first payment, so in the fork that gets the result of the second.
  const pay = { type: "step", name: "pay", ms: 5 } as const;
  const checked = {
    type: "try",
    body: [{ type: "step", fails: "untilFork" }, { ...pay }],
    catch: [],
    throws: "later",
  } as const;
  const last = { type: "try", body: [{ ...pay, fails: "untilFork" }], catch: [] } as const;
  const body = [{ type: "step" }, checked, { ...pay }, last] as const;
  const actions = [{ type: "fork" }, { type: "fork", saysKeep: true }] as const;
  const ledger = await runProgram(
    { type: "program", root: { type: "workflow", body }, actions },
    1,
  );
  expect(judge(ledger)).toEqual({
    violations: [],
    exemptions: new Set(["no history tells two calls apart"]),
  });

  const [first] = ledger.effects.values();
  ledger.effects.set("another key", first as Effect);
  expect(judge(ledger).violations).toEqual([
    { check: "no effect stands twice", seen: "main/step1 in main#1 and main#1" },
  ]);
});

test("an overtaken marker excuses only the history of its own workflow", () => {
  const ledger = new Ledger(() => 0);
  ledger.overtakenMarkers.add("main");
  ledger.violated("the history replays", "runBlocked: main", { workflowId: "main" });
  expect(judge(ledger).violations).toEqual([]);

  ledger.violated("the history replays", "runBlocked: child", { workflowId: "main/child1" });
  expect(judge(ledger).violations).toMatchObject([{ seen: "runBlocked: child" }]);
});

test("a fork that drops a cancelled update need not list it when it times out", async () => {
  const actions = [
    { type: "update" },
    { type: "update" },
    { type: "cancel" },
    { type: "fork", afterMs: 4000 },
  ] as const;
  const entity = { type: "entity", runTimeoutMs: 1000, exclusiveUpdates: true, actions } as const;
  expect(await violationsOf(entity, 1)).toEqual([]);
});
