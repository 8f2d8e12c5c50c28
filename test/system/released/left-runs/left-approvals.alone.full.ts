/**
 * Goal: agents that 89263839 left with open approvals finish under this version. Method: a process
 * of the release is killed (left-approvals.mjs), and this version opens its directory.
 */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { type AnyWorkflow, defineWorkflow, WorkflowRuntime } from "raftwork";
import { durable } from "raftwork/ai";
import { expect, test } from "vitest";
import { silentLogger } from "../../../../src/util/base/logger.ts";
import { openPage, routes } from "../../../ai/support/chat.ts";
import { SDKS } from "../../../ai/support/sdks.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { buildRelease } from "../support/releases.ts";

const PROGRAM = new URL("../../../ai/support/left-approvals.mjs", import.meta.url);
const { agentOf } = (await import(PROGRAM.href)) as {
  agentOf: (build: object, isChanged: boolean) => AnyWorkflow;
};

const ENDINGS = {
  approve: /<refund output-available>\["found","EUR","EUR"]$/,
  random: /<refund output-available>\["found","EUR","EUR"]$/,
  deny: /<refund output-denied>\["found","EUR",{"refused":"why"}]$/,
  stop: /^Wait.<lookup output-available>(<refund output-error>){2}$/,
  default: /(<refund output-error>){2}\["found","[^"]*changed or removed/,
};

test("a page decides the approvals that 89263839 left open", async () => {
  const dataDir = temporaryDirectory();
  const build = await buildRelease("89263839");
  const args = [fileURLToPath(PROGRAM), build, dataDir];
  const left = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
  expect(left.signal, left.stderr).toBe("SIGKILL");
  const workflows = [agentOf({ defineWorkflow, durable }, true)];
  await using runtime = await WorkflowRuntime.open({ dataDir, workflows, logger: silentLogger });
  for (const sdk of SDKS) {
    for (const [name, ending] of Object.entries(ENDINGS)) {
      const { fetch, stop } = routes(runtime, [runtime.getRun(`${sdk.name}, ${name}`)]);
      const page = openPage(sdk, fetch);
      await page.resumeStream();
      if (name === "stop") await stop();
      await page.decide(true, name !== "deny");
      expect(page.screen).toMatch(ending);
    }
    const { blockedBy } = await runtime.getRun(`${sdk.name}, field`).describe();
    expect(blockedBy).toContain('"refund"');
  }
});
