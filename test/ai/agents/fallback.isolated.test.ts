/**
 * Goal: an open page gets the answer of a fallback model. Method: the server imports the same
 * version of `ai` as the page.
 */
import { scriptedModel } from "raftwork/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { openChat, recording, stream, textOf } from "../support/chat.ts";
import { SDKS } from "../support/sdks.ts";

test.each(SDKS)("a page of $name continues after a partial response", async (sdk) => {
  vi.doMock("ai", () => sdk.ai);
  onTestFinished(() => vi.doUnmock("ai"));
  const broken = Promise.withResolvers<void>();
  async function* parts() {
    yield { type: "text-start", id: "0" };
    yield { type: "text-delta", id: "0", delta: "Hel" };
    yield { type: "tool-input-start", id: "cut", toolName: "refund" };
    await broken.promise;
  }
  const doStream = async () => ({ stream: ReadableStream.from(parts()) as never });
  const { page, reload, saved } = await openChat(sdk, (ai, generate) => {
    const tools = ai.tools({ refund: recording([]) }, { approval: { refund: true } });
    const model = ai.model(
      { ...scriptedModel([]), doStream },
      { stream, retry: { maximumAttempts: 1 } },
    );
    return generate({ model, tools }).catch(() => generate({ tools }));
  });
  const sent = page.sendMessage({ text: "refund" });
  await page.shows("Hel<refund");
  broken.resolve();
  await sent;
  await page.decide(true);
  const answer = 'Wait.<refund output-available>["done"]';
  const partial = sdk.name === "ai 6" ? "Hel<refund output-error>" : "";
  expect([page.status, page.screen]).toEqual(["ready", partial + answer]);
  expect([(await reload()).screen, textOf(saved[0])]).toEqual([answer, answer]);
});
