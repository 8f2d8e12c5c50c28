/**
 * Goal: a validation refuses an input for its size only if a start does. Method: a real node, and
 * requests over loopback.
 */
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { expect, test } from "vitest";
import { z } from "zod";
import { silentLogger } from "../../../src/util/base/logger.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { got } from "../support/served.ts";

const LARGE = "x".repeat(20_000);
const schema = z.object({ id: z.string() });
const hook = defineWorkflow({ name: "hook", version: 1, input: schema }, async () => {});

test.each([
  ["accepts an input whose large field the schema removes", { id: "a", rest: LARGE }, 204, 201],
  ["refuses an input whose large field the schema keeps", { id: LARGE }, 413, 413],
])("like a start, a validation %s", async (_name, input, validated, started) => {
  await using runtime = await WorkflowRuntime.open({
    dataDir: temporaryDirectory(),
    workflows: [hook],
    payloadBytesMax: 16_384,
    logger: silentLogger,
  });
  await using server = await serve(runtime, { port: 0 });
  const post = async (path: string, body: object) => {
    const { status } = await got(new URL(`api/v1/${path}`, server.url).href, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    return status;
  };
  expect(await post("workflows/hook/validate", { input })).toBe(validated);
  expect(await post("runs", { workflow: "hook", input })).toBe(started);
});
