/** Goal: the guard sees the calls that a package makes for a workflow function. */
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { v4, v5, v7 } from "uuid";
import { expect, test } from "vitest";
import { recordingLogger } from "../../../support/recording-logger.ts";

async function run(make: () => string): Promise<string> {
  const workflow = defineWorkflow({ name: "invoice", version: 1 }, async () => make());
  await using runtime = await TestRuntime.open({
    workflows: [workflow],
    logger: recordingLogger([]),
  });
  return await runtime.runWorkflow(workflow);
}

test.each([{ make: v4 }, { make: v7 }])(
  "uuid's $make.name is reported at the line that calls it",
  async ({ make }) => {
    await expect(run(() => make())).rejects.toThrow(
      / through uuid at .*call-guard-packages\.test\.ts:\d+:\d+.* or unguarded\(\)/,
    );
  },
);

test("an id that uuid derives from a name is not reported", async () => {
  expect(await run(() => v5("a", v5.URL))).toBe(v5("a", v5.URL));
});
