// Goal: an operator sees stalled work and early deletions in the dashboard's header and in the
// metrics. Method: a real node and a real browser.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { expect, onTestFinished, test } from "vitest";
import { Shell } from "../../cli/support/transcripts.ts";
import { got } from "../../server/support/served.ts";
import { openBrowser, openPage } from "../support/browser.ts";
import { checkAccess } from "../support/tasks.ts";

const render = defineWorkflow({ name: "render", version: 1 }, async (ctx) =>
  ctx.step("render", () => "done", { runOn: { label: "gpu" } }),
);

test("a stall shows in the header and the metrics until it ends", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "raftwork-stall-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const options = { dataDir, workflows: [render], stallTimeout: "1s", logLevel: "silent" } as const;
  await using runtime = await WorkflowRuntime.open(options);
  await using server = await serve(runtime, { port: 0 });
  const { url } = server;
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const { page } = await openPage(browser, url);
  const run = await runtime.startWorkflow(render, undefined, { workflowId: "w" });
  const warning = page.getByRole("banner").getByRole("link", { name: /^Stalled: no node with/ });
  await warning.waitFor();
  const metrics = (await got(`${url}metrics`)).text;
  expect(metrics).toMatch(/\nraftwork_stalled_seconds\{reason="label"\} [1-9]/);
  expect(metrics).toContain('\nraftwork_stalled_seconds{reason="lease"} 0\n');
  expect((await got(`${url}api/v1/runs/w`)).body).toMatchObject({
    pendingOperations: [{ waitingFor: "label", label: "gpu" }],
  });
  const stall = 'Stalled: no node with the label "gpu" can run a step; w is waiting';
  const status = 'Waiting to start render: no node with the label "gpu" can run it';
  expect(await warning.innerText()).toBe(stall);
  await warning.click();
  await page.locator(".status-banner").getByText(status).waitFor();
  for (const width of [1440, 390]) {
    await page.setViewportSize({ width, height: 900 });
    await checkAccess(page);
  }
  await page.goto(`${url}?page=cluster`);
  await page.getByRole("main").getByText(stall).waitFor();
  await checkAccess(page);
  const shell = new Shell(url);
  onTestFinished(() => shell.close());
  expect(await shell.run("raftwork cluster info")).toContain(stall);
  expect(await shell.run("raftwork describe w")).toContain(status);
  await run.terminate();
  await warning.waitFor({ state: "detached" });
});

test("runs that are deleted before their time show in the header and the metrics", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "raftwork-early-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  // A scan follows after a quarter of the age.
  const retention = { age: "20s", runs: 1 } as const;
  await using runtime = await WorkflowRuntime.open({ dataDir, retention, logLevel: "silent" });
  await using server = await serve(runtime, { port: 0 });
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const { page } = await openPage(browser, server.url);
  const quick = runtime.registerWorkflow("quick", 1, async () => "done");
  for (let runs = 0; runs < 3; runs += 1) await runtime.runWorkflow(quick);
  await page
    .getByRole("banner")
    .getByRole("link", { name: /deletes runs after \d/ })
    .waitFor();
  const metrics = (await got(`${server.url}metrics`)).text;
  expect(metrics).toMatch(/\nraftwork_runs_deleted_early_total [12]\n/);
});
