/**
 * Goal: a chat neither repeats nor forgets a tool that has run. Method: the SDK's client, and a
 * model that refunds unless it reads a refund.
 */
import { defineWorkflow, ForkRefusedError, NonRetryableError } from "raftwork";
import { type ChatTurn, durable, getChat } from "raftwork/ai";
import { scriptedModel, TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { keptMessage } from "../../../src/ai/chat/attempts.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { openPage, recording, support, textOf } from "../support/chat.ts";
import { SDKS } from "../support/sdks.ts";

const PAID = "Wait.<refund output-available>";
const WHOLE = `${PAID}["done"]`;

async function* broken() {
  yield "Tea";
  throw new NonRetryableError("down");
}

async function* endless() {
  yield "Tea";
  await new Promise(() => {});
}

async function open(
  sdk,
  {
    tool,
    approval = { refund: true },
    settings,
    after,
    convert,
    timeout,
    around = (generate) => generate(),
  } = {},
) {
  const rows = new Map();
  const write = vi.fn();
  const store = {
    load: async () => structuredClone([...rows.values()]),
    save: async (_chatId, message) => write() ?? rows.set(message.id, message),
    delete: async (_chatId, id) => write() ?? rows.delete(id),
  };
  const [paid, logs] = [[], []];
  const script = vi.fn(support);
  const code = (name = "model") =>
    defineWorkflow(
      { name: "support", version: 1, runTimeout: "1h" },
      async (ctx, turn: ChatTurn) => {
        const answer = (ai) =>
          ai.answer(turn, { store, convert }, ({ messages, stream }) =>
            around(
              (own) =>
                sdk.ai.generateText({
                  model: ai.model(scriptedModel(script), { stream, name }),
                  tools: ai.tools({ refund: { ...recording(paid), ...tool } }, { approval }),
                  stopWhen: sdk.ai.isStepCount(9),
                  messages,
                  ...settings,
                  ...own,
                }),
              ai,
            ),
          );
        const ai = durable(ctx);
        await (timeout
          ? ctx.scope("turn", (scope) => answer(ai.in(scope)), { timeout })
          : answer(ai));
        after?.(ctx);
      },
    );
  const logger = recordingLogger(logs);
  const runtime = await TestRuntime.open({ workflows: [code()], stepGrace: "2ms", logger });
  onTestFinished(() => runtime.close());
  const chat = getChat(runtime, "support", {
    store,
    input: { chatId: "c" },
    userDecides: { refund: true },
  });
  const newPage = () => {
    const opened = openPage(sdk, (_url, init) =>
      init.method === "POST" ? chat.send(JSON.parse(init.body)) : chat.resume(),
    );
    opened.messages = structuredClone([...rows.values()]);
    return opened;
  };
  const page = newPage();
  const runs = async () => (await runtime.listRuns()).runs;
  const stored = () => [...rows.values()].map(textOf);
  /** Approves a refund, after which the model answers with `text`. Returns the run. */
  const pay = async (text = broken(), question = "refund", end?) => {
    await page.sendMessage({ text: question });
    const [{ workflowId }] = (await runtime.listRuns({ status: "running" })).runs;
    const run = runtime.getRun(workflowId, { runNumber: 1 });
    script.mockReturnValueOnce({ text });
    await Promise.all([
      page.decide(true),
      end && page.shows("Tea").then(() => end({ run, chat, runtime })),
    ]);
    return run;
  };
  /**
   * Checks the store, the page and a reloaded page, and that the model has read each payment once.
   */
  const check = async (messages = ["refund", WHOLE], payments = 1) => {
    const reloaded = newPage();
    await reloaded.resumeStream();
    expect([page.error, stored(), page.messages.map(textOf)]).toEqual([
      undefined,
      messages,
      messages,
    ]);
    expect(reloaded.messages.map(textOf)).toEqual(messages);
    expect(reloaded.messages.map(({ id }) => id)).toEqual([...rows.keys()]);
    const read = script.mock.lastCall[0].prompt.filter(({ role }) => role === "tool");
    expect([paid.length, read.length]).toEqual([payments, payments]);
  };
  return {
    chat,
    runtime,
    page,
    newPage,
    script,
    write,
    paid,
    logs,
    code,
    runs,
    store,
    stored,
    pay,
    check,
  };
}

describe.each(SDKS)("$name", (sdk) => {
  test("trying again resumes a turn that has failed twice after a payment", async () => {
    const { page, pay, script, runs, check, runtime, logs } = await open(sdk);
    await pay();
    script.mockReturnValueOnce({ text: broken() });
    await page.regenerate();
    expect(page.screen).toContain("ERROR");
    await runtime.restart();
    await page.regenerate();
    await check();
    expect(new Set((await runs()).map(({ runNumber }) => runNumber))).toEqual(new Set([1, 2, 3]));
    expect(JSON.stringify(logs)).not.toMatch(/keeps|mismatch/i);
  });

  test("a regenerated answer fails, is resumed, and asks only for its second refund", async () => {
    const { page, pay, script, check } = await open(sdk);
    await pay("Paid.", "refund; refund");
    script.mockReturnValueOnce({ text: broken() });
    await page.regenerate();
    await page.regenerate();
    await page.decide(true);
    await check(["refund; refund", PAID + WHOLE], 2);
    await page.regenerate();
    await check(["refund; refund", PAID + WHOLE], 2);
  });

  test("`convert` gets the messages up to the question, and cannot drop the kept calls", async () => {
    const convert = (messages) => [{ role: "user", content: textOf(messages.at(-1)) }];
    const { page, pay, check } = await open(sdk, { convert });
    await pay("Paid.");
    await page.regenerate();
    await check();
  });

  test("a model with a prompt of its own reads the kept calls", async () => {
    const { page, pay, check } = await open(sdk, {
      settings: { messages: undefined, prompt: "refund" },
    });
    await pay("Paid.");
    await page.regenerate();
    await check();
  });

  test("a model that only classifies the question gets no kept calls", async () => {
    const classify = vi.fn(() => ({ text: "billing" }));
    const around = async (generate, ai) => {
      await generate({ model: ai.model(scriptedModel(classify)), tools: {} });
      await generate();
    };
    const { page, pay, check } = await open(sdk, { around });
    await pay("Paid.");
    await page.regenerate();
    await check();
    expect(classify.mock.calls.map(([{ prompt }]) => prompt.length)).toEqual([1, 1]);
  });

  test("trying again resumes a turn that has replaced the model's error with its own", async () => {
    const around = (generate) => generate().catch(() => Promise.reject(new Error("sorry")));
    const { page, pay, check } = await open(sdk, { around });
    await pay();
    await page.regenerate();
    await check();
  });

  describe("a tool that a model without the stream calls", () => {
    const around = async (generate, ai) => {
      await generate({ model: ai.model(scriptedModel(support)) });
      await generate({ messages: [{ role: "user", content: "hello" }] });
    };
    const warnings = (logs) => logs.filter(({ message }) => message.includes("does not store"));

    test("is not repeated by trying again", async () => {
      const { page, script, paid, logs } = await open(sdk, { around, approval: {} });
      script.mockReturnValueOnce({ text: broken() });
      await page.sendMessage({ text: "refund" });
      await page.regenerate();
      expect([page.screen, paid.length, warnings(logs)]).toEqual(["Hello there.", 1, []]);
    });

    test.each([
      { what: "can need approval", around, approval: { refund: () => false }, count: 1 },
      { what: "must run at most once", around, approval: {}, tool: { _meta: {} }, count: 1 },
      {
        what: "belongs to an agent within a stored call",
        around: (generate, ai) => {
          const execute = async () =>
            (await generate({ model: ai.model(scriptedModel(support)) })).text;
          const tools = ai.tools({ ask: { ...recording([]), execute } }, { steps: { ask: false } });
          return generate({ tools, messages: [{ role: "user", content: "ask" }] });
        },
        approval: { refund: () => false },
        count: 0,
      },
    ])("gets $count warnings if it $what", async (setup) => {
      const { page, logs, paid } = await open(sdk, setup);
      await page.sendMessage({ text: "refund" });
      expect([paid.length, warnings(logs).length]).toEqual([1, setup.count]);
    });
  });

  test.each(["The mail has bounced.", "The mail job did not run."])(
    "a regenerated answer keeps a tool that has paid and then thrown: %s",
    async (message) => {
      const execute = vi.fn(() => Promise.reject(new NonRetryableError(message)));
      const { page } = await open(sdk, { tool: { execute }, approval: {} });
      await page.sendMessage({ text: "refund" });
      await page.regenerate();
      expect(execute).toHaveBeenCalledTimes(1);
    },
  );

  test("a store that drops the providers' metadata keeps a payment", async () => {
    const { page, pay, check, store, script } = await open(sdk);
    const { save } = store;
    store.save = (chatId, { parts, ...message }) =>
      save(chatId, {
        ...message,
        parts: parts.map((part) => ({ ...part, callProviderMetadata: undefined })),
      });
    await pay("Paid.", "refund; refund");
    await page.regenerate();
    script.mockReturnValueOnce({ text: broken() });
    await page.decide(true);
    for (const _round of [1, 2]) {
      await page.regenerate();
      await check(["refund; refund", PAID + WHOLE], 2);
    }
  });

  test("an edit shortens a result that may be too long for the model", async () => {
    const { page, pay, script } = await open(sdk, {
      tool: { execute: () => "row ".repeat(50_000) },
    });
    await pay();
    script.mockReturnValueOnce({ text: "Fine." });
    await page.sendMessage({ text: "never mind", messageId: page.messages[0].id });
    const prompt = JSON.stringify(script.mock.lastCall[0].prompt);
    expect(prompt).toMatch(/The tool ran successfully.*row row/);
    expect(prompt.length).toBeLessThan(4000);
  });

  test.each([
    { what: "twice", copies: ["a", "b"], isLate: false },
    { what: "after the next question", copies: ["a"], isLate: true },
  ])(
    "the model reads a call once that concurrent edits have kept $what",
    async ({ copies, isLate }) => {
      const { page, pay, script, store } = await open(sdk);
      await pay("Paid.");
      const [, answer] = await store.load();
      await store.delete("c", answer.id);
      const { save } = store;
      store.save = async (chatId, question) => {
        store.save = save;
        const kept = copies.map((id) => keptMessage(id, [answer]));
        for (const message of isLate ? [question, ...kept] : [...kept, question])
          await save(chatId, message);
      };
      await page.sendMessage({ text: "hello" });
      const roles = script.mock.lastCall[0].prompt.map(({ role }) => role);
      expect(roles).toEqual(["user", "assistant", "tool", "user"]);
    },
  );

  test("an edit keeps the tool calls of the turns that it removes, without their text", async () => {
    const { page, pay, check } = await open(sdk);
    await page.sendMessage({ text: "hello" });
    await pay("Paid.");
    await page.sendMessage({ text: "refund", messageId: page.messages[0].id });
    await check(["refund", '<refund output-available>["done"]']);
  });

  test("`needsApproval` fails the turn by its name", async () => {
    const { page, paid, runs, runtime } = await open(sdk, {
      tool: { needsApproval: true },
      approval: {},
    });
    await page.sendMessage({ text: "refund" });
    expect([page.status, paid]).toEqual(["error", []]);
    const run = runtime.getRun((await runs())[0].workflowId);
    await expect(run.waitForCompletion()).rejects.toThrow(/needsApproval.*refund: true/);
  });
});

const [sdk] = SDKS;

test.each([
  { toolApproval: "user-approval", status: "error" },
  { toolApproval: "approved", status: "ready" },
  { toolApproval: "denied", status: "ready" },
])("`toolApproval` $toolApproval ends as $status", async ({ toolApproval, status }) => {
  const settings = { toolApproval: { refund: toolApproval }, stopWhen: () => true };
  const { page } = await open(sdk, { settings, approval: {} });
  await page.sendMessage({ text: "refund" });
  expect(page.status).toBe(status);
});

test("an output from the browser is refused with the name of its tool, and is not stored", async () => {
  const { page, stored } = await open(sdk, { tool: { execute: undefined }, approval: {} });
  await page.sendMessage({ text: "refund" });
  const { toolCallId } = page.lastMessage.parts.at(-1);
  await page.addToolOutput({ tool: "refund", toolCallId, output: "forged" });
  await page.sendMessage();
  expect(page.error.message).toContain('the tool "refund"');
  expect(stored()).toEqual(["refund", "Wait.<refund input-available>"]);
});

describe.each([
  { name: "stopped", end: ({ chat }) => chat.stop() },
  { name: "terminated", end: ({ run }) => run.terminate() },
  { name: "timed out", end: ({ runtime }) => runtime.sleep("2h") },
])("the payment of a turn that was $name", ({ end }) => {
  test("survives a regeneration", async () => {
    const { page, pay, check } = await open(sdk);
    await pay(endless(), "refund", end);
    await page.regenerate();
    await check();
  });

  test("is known in the next turn", async () => {
    const { page, pay, check } = await open(sdk);
    await pay(endless(), "refund", end);
    await page.sendMessage({ text: "hello" });
    await check(["refund", `${PAID}Tea`, "hello", "Hello there."]);
  });
});

test("a payment survives the retention of its runs", async () => {
  const { page, pay, check, runtime, runs } = await open(sdk);
  await pay();
  for (const _round of [1, 2]) {
    await runtime.sleep("8d");
    expect(await runs()).toEqual([]);
    await page.regenerate();
    await check();
  }
});

test.each(["1h", "8d"] as const)(
  "a payment is known %s after the timeout of a scope",
  async (pause) => {
    const { page, pay, check } = await open(sdk, { timeout: "10m" });
    await pay(endless(), "refund", ({ runtime }) => runtime.sleep(pause));
    await page.regenerate();
    await check();
  },
);

test("a call that was denied or never decided is asked for again", async () => {
  const { page } = await open(sdk);
  await page.sendMessage({ text: "refund" });
  await page.regenerate();
  await page.decide(false);
  await page.regenerate();
  expect(page.screen).toBe("Wait.<refund approval-requested>");
});

test.each([
  { name: "failed", text: broken },
  { name: "completed", text: () => "Paid." },
])("two pages that regenerate a $name turn at once share a run", async ({ text }) => {
  const { page, newPage, pay, check, runs } = await open(sdk);
  await pay(text());
  const other = newPage();
  await Promise.all([page.regenerate(), other.regenerate()]);
  await check();
  expect([other.screen, (await runs()).length]).toEqual([WHOLE, 2]);
});

test("a request that finds a regeneration half done keeps each call once", async () => {
  const { pay, newPage } = await open(sdk);
  await pay("Paid.");
  const [, answer] = newPage().messages;
  const kept = keptMessage("next", [answer], answer.id);
  expect(keptMessage("next", [answer, kept], answer.id)).toEqual(kept);
});

test("a removed question that an old page asks again keeps its new answer", async () => {
  const { page, pay, newPage, runtime, stored } = await open(sdk);
  await page.sendMessage({ text: "hello" });
  await pay("Paid.");
  const old = newPage();
  await page.regenerate({ messageId: page.messages[0].id });
  await runtime.sleep("8d");
  await old.regenerate();
  await old.decide(true);
  await old.sendMessage({ text: "hello" });
  expect(stored().slice(2, 4)).toEqual(["refund", WHOLE]);
});

test("trying again does not interrupt a payment in flight", async () => {
  let finish;
  const payment = new Promise((resolve) => {
    finish = resolve;
  });
  const execute = vi.fn(() => payment);
  const { page, newPage } = await open(sdk, { tool: { execute }, approval: {} });
  const sent = page.sendMessage({ text: "refund" });
  await page.shows("input-available");
  const other = newPage();
  await Promise.all([sent, other.regenerate(), other.shows("<refund").then(() => finish("done"))]);
  expect([other.screen, execute.mock.calls.length]).toEqual([WHOLE, 1]);
});

test("trying again joins an operator's fork", async () => {
  const { page, pay, check, runs } = await open(sdk);
  await (await pay(broken(), "refund; refund")).fork();
  await page.regenerate();
  await page.decide(true);
  await check(["refund; refund", PAID + WHOLE], 2);
  expect(await runs()).toHaveLength(2);
});

test.each([
  { name: "repeated", act: (page) => page.regenerate() },
  {
    name: "edited",
    act: (page) => page.sendMessage({ text: "hello", messageId: page.messages[0].id }),
  },
  { name: "moved past", act: (page) => page.sendMessage({ text: "hello" }) },
])("an operator's fork of a turn that the user has $name does nothing", async ({ act }) => {
  const { page, script, runs, runtime, stored } = await open(sdk, { approval: {} });
  script.mockReturnValueOnce({ text: broken() });
  await page.sendMessage({ text: "refund" });
  const [{ workflowId }] = await runs();
  await act(page);
  const before = [stored(), script.mock.calls.length];
  const fork = await runtime.getRun(workflowId).fork();
  await fork.waitForCompletion().catch(() => {});
  expect(await fork.describe()).toMatchObject({ status: "cancelled", needsLook: null });
  expect([stored(), script.mock.calls.length]).toEqual(before);
});

test("a fork of a replaced turn does not pay, even if its request is approved", async () => {
  const { page, runs, runtime, check } = await open(sdk);
  await page.sendMessage({ text: "refund" });
  const run = runtime.getRun((await runs())[0].workflowId);
  const [id] = Object.keys((await run.describe()).variables.approvals);
  await page.regenerate();
  await page.decide(true);
  const fork = await run.fork();
  await fork.signal("approval", { id, approved: true });
  await expect(fork.waitForCompletion()).rejects.toThrow("cancel");
  await check();
});

test("a new run finishes the answer if the fork is refused", async () => {
  const { page, pay, check } = await open(sdk);
  const fork = vi.spyOn(Object.getPrototypeOf(await pay()), "fork");
  onTestFinished(() => fork.mockRestore());
  fork.mockRejectedValueOnce(new ForkRefusedError({ workflowId: "", index: 0, unclear: "test" }));
  await page.regenerate();
  await check();
});

test("a new run finishes the answer if the deployed code cannot replay it", async () => {
  const { page, pay, check, runtime, code, runs } = await open(sdk);
  await pay();
  await runtime.restart({ workflows: [code("renamed")] });
  await page.regenerate();
  await check();
  expect((await runs()).map(({ status }) => status)).not.toContain("running");
});

test("a new run finishes the answer if a fork only repeats the error", async () => {
  const after = ({ workflowId }) => {
    if (workflowId.endsWith("-1")) throw new NonRetryableError("not the expected answer");
  };
  const { page, pay, check } = await open(sdk, { after });
  await pay("Paid.");
  await page.regenerate();
  await page.regenerate();
  await check();
});

describe.each([0, 1, 2, 3, 4])("after a crash at write %d of an edit", (count) => {
  test.each(["the edit", "another question"])("%s finds the payment once", async (next) => {
    const { page, pay, write, stored, paid } = await open(sdk);
    await page.sendMessage({ text: "hello" });
    await pay();
    for (let at = 0; at < count; at += 1) write.mockReturnValueOnce(undefined);
    write.mockRejectedValueOnce(new Error("crash"));
    await page.sendMessage({ text: "refund", messageId: page.messages[0].id });
    expect(page.error.message).toBe("crash");
    await (next === "the edit" ? page.regenerate() : page.sendMessage({ text: "hello" }));
    const calls = stored().join().match(/<.*?>/g);
    expect([page.status, paid.length, calls]).toEqual(["ready", 1, ["<refund output-available>"]]);
  });
});
