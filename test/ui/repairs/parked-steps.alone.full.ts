// Goal: an operator sees why a step is parked, and retries, completes or fails it. Method: a real
// node, a real browser at both widths, and the real command.
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Shell } from "../../cli/support/transcripts.ts";
import { changedCode, startUnderOldCode } from "../../server/support/changed-code.ts";
import { invoice, ledger, parkInvoices } from "../../server/support/invoices.ts";
import { bank, endOf, parkPayments, payment } from "../../server/support/payments.ts";
import { openServed } from "../../server/support/served.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { openBrowser, openPage } from "../support/browser.ts";
import { checkAccess } from "../support/tasks.ts";

let browser: Browser;
beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser.close());

const FAILED = expect.stringContaining('Step "charge" failed after 2 attempts: the bank is down');

test.each([1440, 390])("the buttons decide on a step and on a cause, at %i px", async (width) => {
  await using served = await openServed([payment]);
  const { runtime, server } = served;
  await parkPayments(runtime, "given", "failed", "retried", "all-1", "all-2");
  const { page } = await openPage(browser, server.url, { viewport: { width, height: 900 } });
  onTestFinished(() => page.context().close());
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const check = async (name: string): Promise<void> => {
    const shots = process.env["SHOTS"];
    if (shots !== undefined) await page.screenshot({ path: `${shots}/${name}-${width}.png` });
    await checkAccess(page);
  };
  const open = async (id: string): Promise<void> => {
    await page.goto(server.url);
    await page.locator(".row", { hasText: id }).click();
    await page.getByText([...(bank.keys.get(id) ?? [])].join()).waitFor();
  };

  await open("given");
  const steps = page.getByRole("region", { name: "Parked steps" });
  for (const text of ["may have taken effect", "the bank is down", "no <b>id</b>"])
    await steps.getByText(text).waitFor();
  await check("parked-run");
  await button("Complete charge").click();
  await page.getByLabel("Value (JSON, optional)").fill('{ "id": 7 }');
  await check("parked-complete");
  await button("Complete the step").click();
  expect(await endOf(runtime, "given")).toEqual({ id: 7 });
  await steps.waitFor({ state: "detached" });

  await open("failed");
  await button("Fail charge").click();
  await button("Fail the step").click();
  expect(await endOf(runtime, "failed")).toEqual(FAILED);

  bank.isUp = true;
  await open("retried");
  await button("Retry charge").click();
  expect(await endOf(runtime, "retried")).toBe("charged");

  await page.goto(server.url);
  await button("Retry all 2").waitFor();
  await check("parked-cause");
  await button("Retry all 2").click();
  await button("Retry 2 runs").click();
  for (const id of ["all-1", "all-2"]) expect(await endOf(runtime, id)).toBe("charged");
  expect([...bank.keys.values()].map(({ size }) => size)).toEqual([1, 1, 1, 1, 1]);
});

test("no completion script completes a step, and arguments may start with a dash", async () => {
  await using served = await openServed([payment]);
  const { runtime } = served;
  const shell = new Shell(served.server.url);
  onTestFinished(() => shell.close());
  await parkPayments(runtime, "-a", "backup");
  expect(await shell.run("raftwork __tab complete -- backup charge 1")).toBe(":4\n");
  // The scripts of 0.5.0 make these calls.
  for (const id of ["backup", "-a"]) {
    const output = await shell.run(`raftwork complete -- ${id} charge 1`);
    expect(output).toMatch(/^Expected an id or a flag .* ID -- STEP JSON.*exit code 2/s);
  }

  await shell.run("raftwork complete backup -- charge -2");
  expect(await endOf(runtime, "backup")).toBe(-2);
  await shell.run("raftwork complete --json -- -a charge -5");
  expect(await endOf(runtime, "-a")).toBe(-5);
});

test("the command decides on a step and on a cause", async () => {
  await using served = await openServed([payment]);
  const { runtime } = served;
  const shell = new Shell(served.server.url);
  onTestFinished(() => shell.close());
  await parkPayments(runtime, "given", "failed", "retried", "all-1", "all-2");
  const described = await shell.run("raftwork describe given");
  expect(described).toContain("step:charge#0 is parked, and may have taken effect");
  expect(described).toContain([...(bank.keys.get("given") ?? [])].join());
  expect(await shell.run("raftwork complete given chrage")).toContain("only step:charge#0");
  expect(await shell.run("raftwork complete given charge '[7]'")).toBe(
    "given  completed step charge\n",
  );
  expect(await endOf(runtime, "given")).toEqual([7]);
  expect(await shell.run("raftwork history given")).toContain("charge completed by an operator");
  expect(await shell.run("raftwork fail failed 'step:charge#0'")).toContain("failed step");
  expect(await endOf(runtime, "failed")).toEqual(FAILED);
  await runtime.getRun("failed").dismiss();

  bank.isUp = true;
  await shell.run("raftwork retry retried --step charge");
  expect(await endOf(runtime, "retried")).toBe("charged");
  const { id } = JSON.parse(await shell.run("raftwork causes --json")) as { id: string };
  expect(await shell.run(`raftwork fail --cause ${id}`)).toContain(
    "Failed the parked steps of 2 runs",
  );
  for (const one of ["all-1", "all-2"]) expect(await endOf(runtime, one)).toEqual(FAILED);
});

test.each([1440, 390])("no button repeats an effect without asking, at %i px", async (width) => {
  await using served = await openServed([invoice]);
  const { runtime, server } = served;
  await parkInvoices(runtime, ["one", "all-1", "all-2"]);
  ledger.isFixed = true;
  const { page } = await openPage(browser, server.url, { viewport: { width, height: 900 } });
  onTestFinished(() => page.context().close());
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const check = async (name: string): Promise<void> => {
    const shots = process.env["SHOTS"];
    if (shots !== undefined) await page.screenshot({ path: `${shots}/${name}-${width}.png` });
    await checkAccess(page);
  };

  await page.locator(".row", { hasText: "one" }).first().click();
  await button("Retry mark").click();
  await page.getByText("A retry repeats it, with the same").waitFor();
  await check("effect-step");
  await button("Retry the step").click();
  expect(await endOf(runtime, "one")).toEqual(["marked"]);

  await page.goto(server.url);
  await button("Complete all 2").click();
  await button("Complete the parked steps of 2 runs").click();
  expect(await page.locator("dialog textarea:invalid").count()).toBe(1);
  await page.getByLabel("Value (JSON").fill('"by hand"');
  await check("effect-complete");
  await button("Complete the parked steps of 2 runs").click();
  for (const id of ["all-1", "all-2"]) expect(await endOf(runtime, id)).toEqual(["by hand"]);
  expect(ledger.effects).toEqual(["one", "all-1", "all-2", "one"]);

  await parkInvoices(runtime, ["again"]);
  ledger.isFixed = true;
  await page.goto(server.url);
  await button("Complete 1 run").waitFor();
  await page.getByLabel("More for invoice / mark").click();
  await page.getByText("Retry the parked steps").click();
  const retry = page.getByRole("dialog").getByRole("button", { name: "Retry 1 run" });
  await retry.click();
  expect(await page.locator("dialog input:invalid").count()).toBe(1);
  await page.getByLabel("These steps have had their effect.").check();
  await check("effect-retry");
  await retry.click();
  expect(await endOf(runtime, "again")).toEqual(["marked"]);
});

test("the command completes a cause whose steps have had their effect, or repeats them on request", async () => {
  await using served = await openServed([invoice]);
  const { runtime } = served;
  const shell = new Shell(served.server.url);
  onTestFinished(() => shell.close());
  await parkInvoices(runtime, ["a", "b"]);
  const { id } = JSON.parse(await shell.run("raftwork causes --json")) as { id: string };
  expect(await shell.run("raftwork causes")).toContain(`raftwork complete --cause ${id} JSON`);
  expect(await shell.run("raftwork describe a")).toMatch(/has had its effect.*retry --step/s);
  expect(await shell.run("raftwork retry a")).toMatch(/has had its effect.*exit code 5/s);
  expect(await shell.run("raftwork retry a --repeat-effects")).toMatch(/--step.*exit code 2/s);
  expect(await shell.run(`raftwork retry --cause ${id}`)).toMatch(
    /2 skipped \(the step has had its effect\).*--repeat-effects.*exit code 5/s,
  );
  expect(await shell.run(`raftwork complete a mark --cause ${id}`)).toMatch(/both.*exit code 2/s);
  expect(await shell.run(`raftwork complete --cause ${id}`)).toMatch(/JSON value.*exit code 2/s);
  expect(await shell.run("raftwork complete a")).toMatch(/a step.*exit code 2/s);
  expect(await shell.run(`raftwork complete --cause ${id} '{"paid":true}'`)).toContain(
    "Completed the parked steps of 2 runs",
  );
  expect(await endOf(runtime, "b")).toEqual([{ paid: true }]);
  expect(ledger.effects).toEqual(["a", "b"]);

  await parkInvoices(runtime, ["c"]);
  ledger.isFixed = true;
  await shell.run(`raftwork retry --cause ${id} --repeat-effects`);
  expect(await endOf(runtime, "c")).toEqual(["marked"]);

  await parkInvoices(runtime, ["d"]);
  await shell.run(`raftwork complete --cause ${id} null`);
  expect(await endOf(runtime, "d")).toEqual([null]);
});

test("the command and the page say that a fork of a cause would skip a run with an effect", async () => {
  await using served = await openServed([invoice]);
  const { runtime, server } = served;
  const shell = new Shell(server.url);
  onTestFinished(() => shell.close());
  await parkInvoices(runtime, ["a"]);
  await runtime.getRun("a").failStep("mark");
  await endOf(runtime, "a");
  const { id } = JSON.parse(await shell.run("raftwork causes --json")) as { id: string };
  expect(await shell.run(`raftwork fork --cause ${id} --dry-run`)).toMatch(
    /^0 runs .*\n1 run would be skipped.*\n$/,
  );

  const { page } = await openPage(browser, server.url);
  onTestFinished(() => page.context().close());
  await page.getByRole("button", { name: "Resume 1 run", exact: true }).click();
  await page.getByRole("dialog").getByText("1 run would be skipped").waitFor();
});

test("`fork --cause` says what repairs blocked runs", async () => {
  await using served = await openServed([changedCode("new")], {}, undefined, startUnderOldCode);
  const shell = new Shell(served.server.url);
  onTestFinished(() => shell.close());
  await expect
    .poll(() => served.runtime.countNeedsLook(), EVENTUALLY)
    .toMatchObject({ blocked: 1 });
  const { id } = JSON.parse(await shell.run("raftwork causes --json")) as { id: string };
  const advice = "continues once the deployed code fits its history";
  const output = await shell.run(`raftwork fork --cause ${id}`);
  expect(output).toContain("1 skipped (blocked, not failed)");
  expect(output).toContain(advice);
  expect(await shell.run(`raftwork fork --cause ${id} --dry-run`)).toContain(advice);
});
