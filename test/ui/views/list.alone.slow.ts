// Goal: the list keeps its place, finds, opens and marks the right runs, and the page copes with a
// slow node, plain http and failed graphs. Method: as page.alone.full.ts.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { defineGraph, defineWorkflow, WorkflowRuntime } from "raftwork";
import { afterAll, beforeAll, expect, test } from "vitest";
import { newToken } from "../../../src/server/access/tokens.ts";
import { type RaftworkServer, serve } from "../../../src/server/index.ts";
import { suiteDirectory } from "../../support/processes/directories.ts";
import { openBrowser, openPage } from "../support/browser.ts";
import { orderOf, place, shopWorkflows } from "../support/shop.ts";

const PACE_MS = 20;

/** Its input resembles that of a graph. */
const print = defineWorkflow(
  { name: "print", version: 1 },
  async (ctx, { format }: { format: string; first: number }) =>
    ctx.step("render", () => (format === "A6" ? format : Promise.reject(new Error("no paper"))), {
      retry: { maximumAttempts: 1 },
    }),
);

/** Page 13 fails after the others are done, except for two that are delayed for a day. */
const scan = defineGraph<object, { split: void; ocr: { page: number } }>({
  name: "scan",
  version: 1,
  start: "split",
  concurrency: 1,
  nodes: {
    split: (ctx) => ({
      nextNodes: [13, 11, 12, 14, 15, 16].map((page) =>
        ctx.next("ocr", { page }, { priority: page === 13 ? 0 : 1, delay: page > 14 ? "1d" : 0 }),
      ),
    }),
    ocr: {
      execute: (_ctx, _state, { page }) => (page === 13 ? Promise.reject(new Error("torn")) : {}),
      retry: { maximumAttempts: 1 },
    },
  },
});

const dataDir = suiteDirectory();
let runtime: WorkflowRuntime;
let server: RaftworkServer;
let browser: Browser;

beforeAll(async () => {
  browser = await openBrowser();
  const workflows = [...shopWorkflows(PACE_MS), print, scan];
  runtime = await WorkflowRuntime.open({ dataDir, nodeId: "amber", workflows, logLevel: "silent" });
  server = await serve(runtime, { port: 0 });
});

afterAll(async () => {
  await browser?.close();
  await server?.close();
  await runtime?.close();
});

function row(page: Page, workflowId: string) {
  return page.locator(".row", { has: page.getByText(workflowId, { exact: true }) });
}

test("on a phone, going back restores the scroll position of the list", async () => {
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

test("a browser without Temporal reads dates too", async () => {
  await place(runtime, orderOf(41_001, "well"));
  const { page, complaints } = await openPage(browser, "about:blank");
  await page.addInitScript("delete globalThis.Temporal");
  await page.goto(`${server.url}?q=order-41001&from=2020-02-28`);
  await row(page, "order-41001").waitFor();
  await page.goto(`${server.url}?q=order-41001&from=2020-02-31`);
  await page.getByText("Enter a time such as").waitFor();
  expect(complaints).toEqual([]);
  await page.context().close();
});

test("a run that is too old for the search is found by its id", async () => {
  await place(runtime, orderOf(40_001, "well"));
  const { page } = await openPage(browser, server.url);
  // The server's answer when none of the newest 20,000 runs matches. many.alone.full.ts has that
  // many.
  await page.route(/\/api\/v1\/runs\?q=/, async (route) => {
    const answer = (await (await route.fetch()).json()) as object;
    await route.fulfill({ json: { ...answer, runs: [], nextCursor: "older" } });
  });
  await page.goto(`${server.url}?q=order-40001`);
  await page.getByRole("button", { name: "Search older runs" }).waitFor();
  await row(page, "order-40001").waitFor();
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.context().close();
});

async function printed(workflowId: string, format: string): Promise<void> {
  const run = await runtime.startWorkflow(print, { format, first: 1 }, { workflowId });
  await run.waitForCompletion().catch(() => {});
}

test("a click or a key opens the listed run, not the newest of its id", async () => {
  await printed("label", "A0");
  await runtime.getRun("label").fork({ from: 0 });
  await expect(runtime.getRun("label").waitForCompletion()).rejects.toThrow("no paper");
  const { page, complaints } = await openPage(browser, `${server.url}?q=label`);
  const current = () =>
    row(page, "label").evaluateAll((rows) => rows.map((one) => one.ariaCurrent));
  const second = page.getByText(/version 1, run 2, started/);
  const first = page.getByText(/version 1, started/);
  await second.waitFor();
  expect(await current()).toEqual(["true", null]);
  await row(page, "label").last().click();
  await first.waitFor();
  expect(await current()).toEqual([null, "true"]);
  await page.keyboard.press("k");
  await second.waitFor();
  expect(page.url()).not.toContain("number=");
  await page.keyboard.press("j");
  await first.waitFor();
  expect(complaints).toEqual([]);
  await page.context().close();
});

test("Select all also selects the runs that are not loaded yet", async () => {
  await Promise.all(Array.from({ length: 80 }, (_, at) => printed(`invoice-${at}`, "A0")));
  const { page } = await openPage(browser, `${server.url}?q=invoice-&show=look`);
  await page.locator(".pick").first().check();
  await page.getByRole("button", { name: "Select all 80", exact: true }).click();
  await page.getByText("80 selected").waitFor();
  expect(await page.getByRole("button", { name: /^Select all/ }).count()).toBe(0);
  await page.context().close();
});

test("sign-in works over plain http; only network errors are reported as an unresponsive node", async () => {
  const tokensFile = join(dataDir, "tokens.yaml");
  const { token, line } = newToken({ name: "ada", role: "read" });
  await writeFile(tokensFile, line);
  await using guarded = await serve(runtime, { port: 0, auth: { tokensFile } });
  const { page } = await openPage(browser, guarded.url.replace("127.0.0.1", "shop.test"));
  expect(await page.evaluate(() => isSecureContext)).toBe(false);
  const signIn = () => page.getByRole("button", { name: "Sign in" }).click();
  await page.getByLabel("Token").fill(token);
  await page.route("**/session", (route) => route.abort(), { times: 1 });
  await signIn();
  await page.getByText("The node is not responding.").waitFor();
  await page.evaluate(() => {
    crypto.getRandomValues = () => {
      Reflect.deleteProperty(crypto, "getRandomValues");
      throw new TypeError("a bug of the page");
    };
  });
  await signIn();
  await page.getByText("a bug of the page").waitFor();
  await signIn();
  await page.getByRole("button", { name: "Sign out ada" }).waitFor();
  await page.context().close();
});

test("a workflow whose input resembles that of a graph is shown as a timeline", async () => {
  await printed("flyer", "A6");
  const { page } = await openPage(browser, `${server.url}?run=flyer`);
  await page.locator(".timeline .line", { hasText: "render" }).waitFor();
  expect(await page.locator(".graph-switch").count()).toBe(0);
  await page.context().close();
});

test("a failed graph shows which execution failed, or its timeline if it cannot be drawn", async () => {
  const run = await runtime.startWorkflow(scan, { initialState: {} }, { workflowId: "scan-7" });
  await expect(run.waitForCompletion()).rejects.toThrow("torn");
  const { page, complaints } = await openPage(browser, `${server.url}?run=scan-7`);
  await page.getByRole("button", { name: "ocr, failed, 3 done, 1 failed, 2 abandoned" }).click();
  await page.locator(".events [aria-current]", { hasText: 'ocr {"page":13} failed' }).waitFor();
  await page.locator(".events button", { hasText: 'ocr {"page":11} done' }).waitFor();
  expect(complaints).toEqual([]);

  await page.route("**/queries/**", (route) => route.abort());
  await page.clock.install();
  await page.reload();
  await page.getByRole("heading", { name: "scan-7" }).waitFor();
  await page.clock.fastForward(2000);
  await page.locator(".timeline .line", { hasText: "ocr" }).waitFor();
  await page.context().close();
});

test("a slow node causes placeholders, then a notice with its name", async () => {
  await printed("poster", "A6");
  const { page } = await openPage(browser, "about:blank");
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.route(/\/api\/v1\/runs/, async (route) => {
    await released;
    await route.continue();
  });
  await page.clock.install();
  await page.goto(`${server.url}?run=poster&q=poster`);
  for (const name of ["Runs", "Run"]) {
    await page.getByRole("region", { name, exact: true }).getByRole("progressbar").waitFor();
  }
  await page.clock.fastForward(3000);
  await page.getByText("amber is responding slowly").waitFor();
  release();
  await row(page, "poster").waitFor();
  await page.getByRole("heading", { name: "poster" }).waitFor();
  await page.getByText("Live", { exact: true }).waitFor();
  expect(await page.getByRole("progressbar").count()).toBe(0);
  await page.context().close();
});
