/** Goal: a `shouldRetry` that answers with a promise is refused, and not taken for true. */
import { defineWorkflow, type RetryPolicy } from "raftwork";
import { expect } from "vitest";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

const REMEDY = "Remove async, or decide in the step";

function charging(shouldRetry: () => unknown) {
  const retry = { shouldRetry } as RetryPolicy;
  return defineWorkflow({ name: "w", version: 1 }, async (ctx) =>
    ctx.step("charge", () => Promise.reject(new Error("declined")), { retry, runOn: "others" }),
  );
}

describeModes(MODES, (mode, test) => {
  test("an async shouldRetry is refused before its step runs", async () => {
    const workflow = charging(async () => false);
    await using runtime = await openIn(mode, [workflow]);
    await expect(runtime.runWorkflow(workflow)).rejects.toThrow(REMEDY);
    expect(runtime.executions("charge")).toBe(0);
  });

  test("a shouldRetry that returns a promise ends the retries, and is logged", async () => {
    const lines: LogLine[] = [];
    const workflow = charging(() => Promise.reject(new Error("unreachable")));
    await using runtime = await openIn(mode, [workflow], { logger: recordingLogger(lines) });
    await expect(runtime.runWorkflow(workflow)).rejects.toThrow("declined");
    expect(runtime.executions("charge")).toBe(1);
    expect(lines.find(({ message }) => message.startsWith("shouldRetry"))).toMatchObject({
      level: "error",
      fields: { err: { message: expect.stringContaining(REMEDY) } },
    });
  });
});
