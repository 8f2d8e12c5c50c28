/**
 * Goal: a chat survives whatever its user does. Method: the SDK's own client talks to routes built
 * on `uiResponse`, with restarts in between.
 */
import type { UIMessage } from "ai";
import { defineWorkflow, NonRetryableError, StepFailedError } from "raftwork";
import { approvalResponse, closeToolCalls, uiResponse } from "raftwork/ai";
import { scriptedModel, TestCluster, TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  type Agent,
  chatWorkflow,
  openChat,
  openPage,
  recording,
  routes,
  stream,
  support,
  textOf,
} from "../support/chat.ts";
import { SDKS, type Sdk, USAGE } from "../support/sdks.ts";

const ASKED = "Wait.<refund approval-requested>";
const REFUNDED = 'Wait.<refund output-available>["done"]';
const CLOSED = "Wait.<refund output-error>";
const NEVER = new Promise<never>(() => {});

function refunding(paid: unknown[] = []): Agent {
  return (ai, generate) =>
    generate({ tools: ai.tools({ refund: recording(paid) }, { approval: { refund: true } }) });
}

/** A model that sends `first`, and then what `rest` gives. */
function pausing(first: string, rest: () => Promise<string>) {
  async function* text() {
    yield first;
    yield await rest();
  }
  return scriptedModel(() => ({ text: text() }));
}

describe.each(SDKS)("$name", (sdk) => {
  test("a page that reconnects after the run has ended gets the whole answer, which was stored once without it", async () => {
    const rest = Promise.withResolvers<string>();
    const model = pausing("Tea", () => rest.promise);
    const chat = await openChat(sdk, (ai, generate) =>
      generate({ model: ai.model(model, { stream }) }),
    );
    const sent = chat.page.sendMessage({ text: "?" });
    await chat.page.shows("Tea");
    await chat.runtime.restart();
    await sent;
    expect(chat.page.status).toBe("error");
    rest.resolve(" for two.");
    await chat.run().waitForCompletion();
    expect(chat.saved.map(textOf)).toEqual(["Tea for two."]);
    await chat.runtime.restart();
    await chat.page.resumeStream();
    expect(chat.page.screen).toBe("Tea for two.");
    expect(chat.page.messages.slice(1)).toEqual(chat.saved);
  });

  test.each([undefined, "verdict"])(
    "the page approves in two rounds and gets each word once (signal %s)",
    async (signal) => {
      const paid: unknown[] = [];
      const { page, runtime, run, reload, saved } = await openChat(sdk, refunding(paid), signal);
      await page.sendMessage({ text: "refund; refund" });
      expect([page.screen, page.status, paid]).toEqual([ASKED, "ready", []]);
      expect((await run().describe()).status).toBe("running");
      await runtime.restart();
      await page.decide(true);
      expect(page.screen).toBe(`Wait.<refund output-available>${ASKED}`);
      await runtime.restart();
      const reloaded = await reload();
      await reloaded.decide(true);
      expect(reloaded.screen).toBe(`Wait.<refund output-available>${REFUNDED}`);
      // The first decision counts, and the other page shows what has happened.
      await page.decide(false);
      expect([page.screen, ...saved.map(textOf)]).toEqual([reloaded.screen, reloaded.screen]);
      expect(paid).toHaveLength(2);
    },
  );

  test("a denial and an approval are posted beside tools that need none", async () => {
    const paid: unknown[] = [];
    const { page, runtime } = await openChat(sdk, (ai, generate, ctx) => {
      const plain = recording([]);
      const inline = { ...plain, execute: () => ctx.sleep("1m").then(() => "slept") };
      const broken = { ...plain, execute: () => Promise.reject(new NonRetryableError("no")) };
      const all = { refund: recording(paid), plain, inline, broken };
      return generate({
        tools: ai.tools(all, { approval: { refund: true }, steps: { inline: false } }),
      });
    });
    await page.sendMessage({ text: "refund refund plain inline broken" });
    const others = "<plain output-available><inline output-available><broken output-error>";
    expect(page.screen).toBe(`${ASKED}<refund approval-requested>${others}`);
    await runtime.restart();
    await page.decide(false, true);
    expect(page.screen).toContain(
      `<refund output-denied><refund output-available>${others}[{"refused":"why"},"done",`,
    );
    await sdk.ai.validateUIMessages({ messages: page.messages });
    await page.sendMessage({ text: "hello" });
    expect([page.screen, paid.length]).toEqual(["Hello there.", 1]);
  });

  test.each(["stop", "terminate", "another question", "a decision after stop"])(
    "the chat goes on after %s during an approval",
    async (action) => {
      const paid: unknown[] = [];
      const { page, runtime, run, stop, saved } = await openChat(sdk, refunding(paid));
      await page.sendMessage({ text: "refund" });
      await runtime.restart();
      if (action !== "another question") {
        await (action === "terminate" ? run().terminate() : stop());
        await (action === "a decision after stop" ? page.decide(true) : page.resumeStream());
        expect(textOf(page.lastMessage)).toBe(CLOSED);
        expect((await run().describe()).variables).toEqual({ approvals: {} });
      }
      await page.sendMessage({ text: "hello" });
      expect([page.screen, paid]).toEqual(["Hello there.", []]);
      expect(saved.map(textOf)).toEqual([
        ...(action === "terminate" ? [] : [CLOSED]),
        "Hello there.",
      ]);
      for (const message of [closeToolCalls(page.messages)[1], ...saved.slice(0, -1)])
        expect(message?.parts[2]).toMatchObject({
          errorText: expect.stringContaining("did not run"),
        });
      await sdk.ai.validateUIMessages({ messages: [...saved, ...closeToolCalls(page.messages)] });
    },
  );

  test("the chat goes on after the page has stopped reading during a tool", async () => {
    const slow = { ...recording([]), execute: () => NEVER as Promise<string> };
    const { page, runtime } = await openChat(sdk, (ai, generate) =>
      generate({ tools: ai.tools({ slow }) }),
    );
    const sent = page.sendMessage({ text: "slow" });
    await page.shows("<slow input-available>");
    await Promise.all([page.stop(), sent]);
    await runtime.restart();
    await page.sendMessage({ text: "hello" });
    expect(page.screen).toBe("Hello there.");
  });

  test("an approved call that is stopped has an unknown result, and causes no warning", async () => {
    const [started, result] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
    const execute = () => {
      started.resolve();
      return result.promise;
    };
    const { page, stop, saved, logs, reload } = await openChat(sdk, (ai, generate) =>
      generate({
        tools: ai.tools({ refund: { ...recording([]), execute } }, { approval: { refund: true } }),
      }),
    );
    await page.sendMessage({ text: "refund" });
    await Promise.all([page.decide(true), started.promise.then(stop)]);
    result.resolve("late");
    for (const message of [(await reload()).lastMessage, saved[0]])
      expect(message?.parts[2]).toMatchObject({ errorText: expect.stringContaining("unknown") });
    expect(logs.filter(({ message }) => message.includes("cannot write"))).toEqual([]);
  });

  test("stopped text is stored as done, and an answer that never began is not stored", async () => {
    let model = pausing("Tea", () => NEVER);
    const { page, stop, saved } = await openChat(sdk, (ai, generate) =>
      generate({ model: ai.model(model, { stream }) }),
    );
    await Promise.all([page.sendMessage({ text: "?" }), page.shows("Tea").then(stop)]);
    model = scriptedModel(() => Promise.reject(new NonRetryableError("wrong key")));
    await page.sendMessage({ text: "?" });
    expect(saved).toMatchObject([{ parts: [{}, { text: "Tea", state: "done" }] }]);
  });

  test.each([true, false])(
    "a fork of a run that was stopped at an approval asks the page (approved: %s)",
    async (approved) => {
      const paid: unknown[] = [];
      const { page, runtime, run, stop, saved } = await openChat(sdk, refunding(paid));
      await page.sendMessage({ text: "refund" });
      await stop();
      const forked = openPage(sdk, routes(runtime, [await run().fork()]).fetch);
      await Promise.race([forked.resumeStream(), runtime.sleep("1m")]);
      expect(forked.screen).toBe("<refund approval-requested>");
      await runtime.restart();
      await forked.decide(approved);
      const result = approved ? '["done"]' : '[{"refused":"why"}]';
      expect(forked.screen).toBe(`<refund output-${approved ? "available" : "denied"}>${result}`);
      // Providers reject a conversation that has one call twice.
      expect(closeToolCalls(saved).map(textOf)).toEqual([
        "Wait.",
        `<refund output-available>${result}`,
      ]);
      expect(paid).toHaveLength(Number(approved));
    },
  );

  test("a fork does not show a call again that its source has completed", async () => {
    const { page, runtime, run, saved } = await openChat(sdk, refunding());
    await page.sendMessage({ text: "refund" });
    runtime.mockStep("model", () => Promise.reject(new NonRetryableError("wrong key")));
    await page.decide(true);
    runtime.mockStep("model", () => ({ text: "Paid." }));
    await (await run().fork()).waitForCompletion();
    expect(saved.map(textOf)).toEqual(["Wait.<refund output-available>", "Paid."]);
  });

  test("the reference's fallback model repeats no tool", async () => {
    const paid: unknown[] = [];
    const main = scriptedModel((call) =>
      call.prompt.length > 1 ? Promise.reject(new NonRetryableError("wrong key")) : support(call),
    );
    const { page, runtime } = await openChat(sdk, (ai, generate, ctx) => {
      const backup = ai.model(scriptedModel(support), { stream, name: "fallback" });
      const model = sdk.ai.wrapLanguageModel({
        model: ai.model(main, { stream }),
        middleware: {
          async wrapGenerate({ doGenerate, params }) {
            try {
              return await doGenerate();
            } catch (error) {
              if (!(error instanceof StepFailedError)) throw error;
              return backup.doGenerate(params);
            }
          },
        },
      });
      return refunding(paid)(ai, (options) => generate({ ...options, model }), ctx);
    });
    await page.sendMessage({ text: "refund; refund" });
    await page.decide(true);
    await runtime.restart();
    await page.decide(true);
    expect([page.screen, paid.length]).toEqual([`Wait.<refund output-available>${REFUNDED}`, 2]);
  });

  test("without the option the response stays open until a signal decides", async () => {
    const { page, runtime, run } = await openChat(sdk, refunding());
    await page.sendMessage({ text: "refund" });
    await runtime.restart();
    const [id] = Object.keys((await run().describe()).variables["approvals"] as object);
    const other = openPage(sdk, () => uiResponse(run(), { stream }));
    const read = other.resumeStream();
    await other.shows("<refund input-available>");
    await Promise.all([run().signal("approval", { id, approved: true }), read]);
    expect(other.screen).toBe(REFUNDED);
  });

  function withFallback(first: ReturnType<typeof scriptedModel>): Agent {
    const second = scriptedModel([{ text: "90 euros." }]);
    return (ai, generate) =>
      generate({ model: ai.model(first, { stream, retry: { maximumAttempts: 2 } }) }).catch(() =>
        generate({ model: ai.model(second, { stream, name: "fallback" }) }),
      );
  }

  test("a fallback model's answer replaces the broken one", async () => {
    const broken = Promise.withResolvers<void>();
    const first = pausing("900", () =>
      broken.promise.then(() => Promise.reject(new Error("overloaded"))),
    );
    const { page, runtime, run, fetch, reload, saved, logs } = await openChat(
      sdk,
      withFallback(first),
    );
    const sent = page.sendMessage({ text: "?" });
    await page.shows("900");
    await Promise.all([runtime.restart(), sent]);
    const live = openPage(sdk, fetch);
    const read = live.resumeStream();
    await live.shows("900");
    broken.resolve();
    await Promise.all([read, run().waitForCompletion()]);
    // Version 6 cannot retract text: it reports an error, and has to reconnect.
    expect(live.status).toBe(sdk.name === "ai 6" ? "error" : "ready");
    if (sdk.name === "ai 6") await live.resumeStream();
    expect([live.screen, (await reload()).screen, ...saved.map(textOf)]).toEqual(
      Array(3).fill("90 euros."),
    );
    expect(logs.filter(({ message }) => message.includes("two agents"))).toEqual([]);
  });

  test("a fallback after a refused request needs no reconnect", async () => {
    const { page } = await openChat(
      sdk,
      withFallback(scriptedModel(() => Promise.reject(new Error("overloaded")))),
    );
    await page.sendMessage({ text: "?" });
    expect(page.screen).toBe("90 euros.");
  });

  test("a fallback replaces an answer that its provider reports as interrupted", async () => {
    const parts = [
      { type: "text-start", id: "0" },
      { type: "text-delta", id: "0", delta: "900" },
      { type: "finish", finishReason: { unified: "interrupted" }, usage: USAGE },
    ];
    const doStream = async () => ({ stream: ReadableStream.from(parts) as never });
    const { page, run, reload } = await openChat(
      sdk,
      withFallback({ ...scriptedModel([]), doStream }),
    );
    await page.sendMessage({ text: "?" });
    await run().waitForCompletion();
    expect((await reload()).screen).toBe("90 euros.");
  });

  test("two agents on one stream cause one warning, and their words do not mix", async () => {
    const rest = Promise.withResolvers<void>();
    const chat = await openChat(sdk, async (ai, generate) => {
      const agent = (word: string) =>
        generate({
          model: ai.model(
            pausing(word, () => rest.promise.then(() => word)),
            { stream },
          ),
        });
      await Promise.all(["a", "b", "c"].map(agent));
      await Promise.all(["d", "e"].map(agent));
    });
    const run = await chat.runtime.startWorkflow("chat", [
      { role: "user", parts: [{ type: "text", text: "?" }] },
    ]);
    await chat.runtime.sleep("1s");
    await chat.runtime.restart();
    await chat.runtime.sleep("10s");
    rest.resolve();
    await run.waitForCompletion();
    const page = openPage(sdk, () => uiResponse(run, { stream }));
    await page.resumeStream();
    expect(page.screen).toMatch(/^(aa|bb|cc)(dd|ee)+$/);
    expect(chat.logs.filter(({ message }) => message.includes("two agents"))).toMatchObject([
      { level: "warn", fields: { stream } },
    ]);
  });

  test("a message that continues after a browser's tool is stored whole, under its id", async () => {
    const locate = { inputSchema: recording([]).inputSchema };
    const { page, runtime, saved } = await openChat(sdk, (ai, generate) =>
      generate({ tools: ai.tools({ locate }) }),
    );
    await page.sendMessage({ text: "locate" });
    expect(saved).toEqual([page.lastMessage]);
    await runtime.restart();
    await page.addToolOutput({ tool: "locate", toolCallId: "call-0-0", output: "Rome" });
    await page.sendMessage();
    expect(page.screen).toBe('Wait.<locate output-available>["Rome"]');
    expect(saved[1]).toEqual({ ...page.lastMessage, id: saved[0]?.id });
  });

  test("a mock of the model's step gives text and tool calls to the page", async () => {
    const paid: unknown[] = [];
    const { page, runtime } = await openChat(sdk, refunding(paid));
    runtime.mockStep("model", () => ({
      toolCalls: [{ toolName: "refund", input: { amount: 7 } }],
    }));
    await page.sendMessage({ text: "hello" });
    await runtime.restart();
    runtime.mockStep("model", () => ({ text: "All done." }));
    await page.decide(true);
    expect([page.screen, paid]).toEqual(["<refund output-available>All done.", [{ amount: 7 }]]);
  });

  test("a scripted model works without a stream, and names a response that is missing or misspelt", async () => {
    const toolCalls = [{ toolName: "refund", input: { amount: 1 } }];
    const options = {
      prompt: "?",
      tools: { refund: recording([]) },
      stopWhen: sdk.ai.isStepCount(3),
    };
    const generate = (...script: object[]) =>
      sdk.ai.generateText({ ...options, model: scriptedModel(script) });
    expect((await generate({ toolCalls }, { text: "All done." })).text).toBe("All done.");
    await expect(generate({ toolCalls })).rejects.toThrow("response 1 of the scripted model");
    await expect(generate({ txt: "" })).rejects.toThrow("txt");
  });
});

const [sdk] = SDKS as [Sdk];

test("a posted decision counts only for its own pending request, and cannot change the input", async () => {
  const paid: unknown[] = [];
  const { page, run } = await openChat(sdk, refunding(paid));
  await page.sendMessage({ text: "refund" });
  const stale = page.requests[0]?.approval.id;
  await page.sendMessage({ text: "refund" });
  const id = page.requests[0]?.approval.id ?? "";
  const post = (approval: object) => {
    const part = {
      ...page.requests[0],
      state: "approval-responded",
      input: { amount: 9 },
      approval,
    };
    return approvalResponse(run(), {
      stream,
      message: { id: "m", parts: [part] },
      userDecides: { refund: true },
    });
  };
  expect((await post({ id: stale, approved: true }))?.status).toBe(409);
  expect(await post({ id: "of-a-provider", approved: true })).toBeNull();
  await expect(post({ id, approved: "yes" })).rejects.toThrow("approval.approved to be a boolean");
  const unknown = await post({ id: `00000000${id.slice(8)}`, approved: true });
  expect(await unknown?.text()).toContain("tool-approval-request");
  expect(paid).toEqual([]);
  await Promise.all([1, 2].map(async () => (await post({ id, approved: true }))?.text()));
  expect(paid).toEqual([{ amount: 50 }]);
});

test("closeToolCalls closes every unfinished call before the last message", async () => {
  const parts = [
    { state: "input-streaming" },
    { state: "output-available", input: {}, output: 1, preliminary: true },
    { state: "approval-responded", input: {}, approval: { id: "a", approved: true } },
    { state: "approval-responded", input: {}, approval: { id: "b", approved: false } },
    { state: "output-available", input: {}, output: 1 },
  ].map((part, at) => ({ ...part, type: "tool-t", toolCallId: `${at}` }));
  const message = { id: "1", role: "assistant", parts } as UIMessage;
  const [closed, last] = closeToolCalls([message, message]);
  expect(textOf(closed)).toBe(
    `${"<t output-error>".repeat(3)}<t output-denied><t output-available>`,
  );
  expect(last).toBe(message);
  await sdk.ai.validateUIMessages({ messages: [closed] });
});

test("an approval continues in a cluster whose leader has died", async () => {
  const [paid, saved]: [unknown[], UIMessage[]] = [[], []];
  await using cluster = await TestCluster.open({
    workflows: [chatWorkflow(sdk, refunding(paid), saved)],
  });
  const page = openPage(sdk, routes(cluster).fetch);
  await page.sendMessage({ text: "refund" });
  await cluster.kill("leader");
  await page.decide(true);
  expect([page.screen, saved.map(textOf), paid.length]).toEqual([REFUNDED, [REFUNDED], 1]);
});

test("an open response reports a run that becomes blocked, and outlasts a check that fails", async () => {
  const { page, run } = await openChat(sdk, refunding());
  await page.sendMessage({ text: "refund" });
  const state = await run().describe();
  const describeRun = vi.fn<() => Promise<typeof state>>();
  describeRun.mockResolvedValueOnce(state).mockRejectedValueOnce(new Error("no quorum"));
  describeRun.mockResolvedValue({ ...state, waitingFor: "blocked" });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  async function* silent(_name: string, options?: { follow?: boolean | undefined }) {
    if (options?.follow === true) yield await NEVER;
  }
  const text = (await uiResponse({ describe: describeRun, stream: silent }, { stream })).text();
  await vi.advanceTimersByTimeAsync(30_000);
  expect(await text).toMatch(/keep-alive.*blocked on the server/s);
});

test("an ended run keeps its own variable named approvals", async () => {
  const approvals = { legal: { by: "mail" } };
  const { page, run } = await openChat(sdk, (_ai, _generate, ctx) =>
    ctx.replicatedVar("approvals", approvals),
  );
  await page.sendMessage({ text: "?" });
  expect(await run().describe()).toMatchObject({ status: "completed", variables: { approvals } });
});

test("the reader of the streams guide keeps earlier steps' text when a restart repeats a step", async () => {
  const letter = defineWorkflow({ name: "letter", version: 1 }, async (ctx) => {
    await ctx.step("greet", (step) => step.stream("words").write("Dear Ada,"));
    await ctx.step("write", async (step) => {
      await step.stream("words").write(" hello");
      await (step.attempt === 1 ? NEVER : step.stream("words").write(" again."));
    });
  });
  await using runtime = await TestRuntime.open({ workflows: [letter], stepGrace: "2ms" });
  const run = await runtime.startWorkflow(letter);
  let parts: { step: string; chunk: string }[] = [];
  const read = async (from: number, through?: number): Promise<string> => {
    for await (const part of run.stream<string>("words", { from })) {
      if (part.type === "chunk") parts.push(part);
      else parts = parts.filter(({ step }) => step !== part.step);
      if (part.offset === through) break;
    }
    return parts.map(({ chunk }) => chunk).join("");
  };
  expect(await read(0, 1)).toBe("Dear Ada, hello");
  await runtime.restart();
  expect(await read(2)).toBe("Dear Ada, hello again.");
});
