/**
 * Goal: this version finishes the chats that 8cdeda75 left unfinished, with one payment and one
 * answer each. Method: a process of the release is killed (left-chats.mjs), and this version opens
 * its directory. The routes use a client.
 */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { durable, getChat } from "raftwork/ai";
import { connect } from "raftwork/client";
import { serve } from "raftwork/server";
import { scriptedModel } from "raftwork/testing";
import { expect, test } from "vitest";
import { silentLogger } from "../../../../src/util/base/logger.ts";
import { openPage, textOf } from "../../../ai/support/chat.ts";
import { SDKS } from "../../../ai/support/sdks.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { buildRelease } from "../support/releases.ts";

const PROGRAM = new URL("../../../ai/support/left-chats.mjs", import.meta.url);
const { CASES, chatsOf } = await import(PROGRAM.href);
const WHOLE = ["Refund it", "<lookup output-available><refund output-available>Paid."];

test("pages finish the chats that 8cdeda75 left unfinished", async () => {
  const dataDir = temporaryDirectory();
  const args = [fileURLToPath(PROGRAM), await buildRelease("8cdeda75"), dataDir];
  const left = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
  expect(left.signal, left.stderr).toBe("SIGKILL");
  const state = JSON.parse(left.stdout.slice(left.stdout.lastIndexOf("\n")));
  const { store, workflows } = chatsOf({ defineWorkflow, durable, scriptedModel }, state);
  await using runtime = await WorkflowRuntime.open({ dataDir, workflows, logger: silentLogger });
  const auth = { authenticate: () => ({ name: "web", role: "operate" as const }) };
  await using server = await serve(runtime, { port: 0, auth });
  await using client = connect({ urls: [server.url] });
  for (const sdk of SDKS) {
    for (const name of CASES) {
      const chatId = `${sdk.name}, ${name}`;
      const chat = getChat(client, "chat", {
        store,
        input: { chatId },
        userDecides: { refund: true },
      });
      // The page has the release's response, unless that was cut off.
      const response = state.responses[chatId];
      const page = openPage(sdk, async (_url, init) => {
        if (init?.method === "POST") return chat.send(JSON.parse(init.body as string));
        return response ? new Response(response) : chat.resume();
      });
      page.messages = store.load(chatId).slice(0, 1);
      await page.resumeStream();
      if (name === "waiting for approval") await page.decide(true);
      if (name.endsWith("failed")) await page.regenerate();
      expect([page.messages.map(textOf), store.load(chatId).map(textOf)], chatId).toEqual([
        WHOLE,
        WHOLE,
      ]);
      expect(state.paid.filter((id: string) => id === chatId)).toHaveLength(1);
      const { runs } = await runtime.listRuns({ attributes: { chatId } });
      expect(new Set(runs.map(({ workflowId }) => workflowId)).size).toBe(1);
    }
  }
});
