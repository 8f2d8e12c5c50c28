// Goal: the list of runs keeps its place, and finds a run by its id however old it is. Method: as page.slow.ts.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { WorkflowRuntime } from "raftwork";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type RaftworkServer, serve } from "../../src/server/index.ts";
import { openBrowser, openPage } from "./browser.ts";
import { orderOf, place, shopWorkflows } from "./shop.ts";

const PACE_MS = 20;

let dataDir: string;
let runtime: WorkflowRuntime;
let server: RaftworkServer;
let browser: Browser;

beforeAll(async () => {
  dataDir = await mkdtemp(join(tmpdir(), "raftwork-list-"));
  browser = await openBrowser();
  const workflows = shopWorkflows(PACE_MS);
  runtime = await WorkflowRuntime.open({ dataDir, workflows, logLevel: "silent" });
  server = await serve(runtime, { port: 0 });
});

afterAll(async () => {
  await browser?.close();
  await server?.close();
  await runtime?.close();
  await rm(dataDir, { recursive: true, force: true });
});

function row(page: Page, workflowId: string) {
  return page.locator(".row", { has: page.getByText(workflowId, { exact: true }) });
}

test("on a phone one comes back to one's place in the list", async () => {
  for (let number = 90_000; number < 90_020; number += 1) {
    await place(runtime, orderOf(number, "well"));
  }
  const viewport = { width: 390, height: 700 };
  const { page } = await openPage(browser, `${server.url}?q=order-900`, { viewport });
  await row(page, "order-90019").waitFor();
  await page.evaluate(() => scrollTo(0, 500));
  await row(page, "order-90009").click();
  await page.getByRole("heading", { name: "order-90009" }).waitFor();
  expect(await page.evaluate(() => scrollY)).toBe(0);
  await page.getByRole("link", { name: "All runs" }).click();
  await expect.poll(() => page.evaluate(() => scrollY)).toBe(500);
  await page.context().close();
});

test("a run that is too old for the search is found by its id", async () => {
  await place(runtime, orderOf(40_001, "well"));
  const { page } = await openPage(browser, server.url);
  // The server's answer when none of the newest 20,000 runs matches. many.full.ts has that many.
  await page.route(/\/api\/v1\/runs\?/, async (route) => {
    const answer = (await (await route.fetch()).json()) as object;
    await route.fulfill({ json: { ...answer, runs: [], nextCursor: "older" } });
  });
  await page.goto(`${server.url}?q=order-40001`);
  await page.getByRole("button", { name: "Look further back" }).waitFor();
  await row(page, "order-40001").waitFor();
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.context().close();
});
