/** A chat without `getChat`: its workflow, its routes, and the SDK's own client as its page. */
import type { ChatState, UIMessage } from "ai";
import {
  defineWorkflow,
  type Interceptor,
  type WorkflowClient,
  type WorkflowContext,
  type WorkflowRun,
} from "raftwork";
import { approvalResponse, closeToolCalls, type DurableAi, durable, uiResponse } from "raftwork/ai";
import {
  type ScriptedCall,
  type ScriptedResponse,
  scriptedModel,
  TestRuntime,
} from "raftwork/testing";
import { onTestFinished } from "vitest";
import { z } from "zod";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { lastResults, type Sdk } from "./sdks.ts";

export const stream = "answer";
/** The tools of the tests that need approval. The user decides all of them. */
const userDecides = Object.fromEntries(
  ["refund", "lookup", "inline", "pay", "wrapped", "repaired"].map((name) => [name, true]),
);

/**
 * The code of one deployment. `generate` is `generateText` with the conversation, and by default
 * with the model `support`.
 */
export type Agent = (
  ai: DurableAi,
  generate: (options?: object) => Promise<unknown>,
  ctx: WorkflowContext,
) => Promise<unknown>;

/**
 * Calls the tools that the question lists, as in "lookup; refund refund" for two rounds. Then it
 * reports their last results.
 */
export function support(call: ScriptedCall): ScriptedResponse {
  const at = call.prompt.findLastIndex(({ role }) => role === "user");
  const [{ text }] = (call.prompt[at] as { content: unknown }).content as [{ text: string }];
  if (text === "hello") return { text: "Hello there." };
  const names = text.split("; ")[(call.prompt.length - at - 1) / 2]?.split(" ");
  if (names === undefined) return { text: JSON.stringify(lastResults(call)) };
  return {
    text: "Wait.",
    toolCalls: names.map((toolName) => ({ toolName, input: { amount: 50 } })),
  };
}

/** Returns a tool that appends its inputs to `inputs`. */
export function recording(inputs: unknown[], fields: z.ZodRawShape = {}) {
  const execute = (input: { amount: number }): string => {
    inputs.push(input);
    return "done";
  };
  return { inputSchema: z.object({ ...fields, amount: z.number() }), execute };
}

export function chatWorkflow({ ai: sdk }: Sdk, agent: Agent, saved: UIMessage[], signal?: string) {
  return defineWorkflow({ name: "chat", version: 1 }, async (ctx, posted: UIMessage[]) => {
    const ai = durable(ctx, { signal });
    const messages = await sdk.convertToModelMessages(closeToolCalls(posted));
    const model = ai.model(scriptedModel(support), { stream });
    const stopWhen = sdk.isStepCount(9);
    try {
      await agent(
        ai,
        (options) => sdk.generateText({ model, messages, stopWhen, ...options }),
        ctx,
      );
    } finally {
      const continues = posted.at(-1)?.role === "assistant" ? posted.at(-1) : undefined;
      await ai.saveMessage({ stream, continues }, (message) => saved.push(message));
    }
  });
}

/** Returns the routes. `runs` has the turns of the chat, newest first. */
export function routes(runtime: WorkflowClient, runs: WorkflowRun[] = []) {
  const run = (): WorkflowRun => runs[0] as WorkflowRun;
  const stop = async (): Promise<void> => {
    await runs[0]?.cancel();
    await runs[0]?.waitForCompletion({ timeout: "5s" }).catch(() => {});
  };
  const fetch: typeof globalThis.fetch = async (_url, init) => {
    if (init?.method !== "POST") return uiResponse(run(), { stream, userDecides });
    const { messages } = JSON.parse(init.body as string) as { messages: UIMessage[] };
    const message = messages.at(-1);
    const continued = await approvalResponse(runs[0], { stream, message, userDecides });
    if (continued !== null) return continued;
    await stop();
    runs.unshift(await runtime.startWorkflow("chat", messages));
    const messageId = message?.role === "assistant" ? message.id : undefined;
    return uiResponse(run(), { stream, userDecides, messageId });
  };
  return { run, stop, fetch };
}

export async function openChat(
  sdk: Sdk & { replay?: "always" | "onEviction"; interceptors?: Interceptor[] },
  agent: Agent,
  signal?: string,
) {
  const saved: UIMessage[] = [];
  const logs: LogLine[] = [];
  const code = (next: Agent) => ({ workflows: [chatWorkflow(sdk, next, saved, signal)] });
  const logger = recordingLogger(logs);
  const runtime = await TestRuntime.open({
    ...code(agent),
    replay: sdk.replay,
    interceptors: sdk.interceptors,
    logger,
    stepGrace: "2ms",
  });
  onTestFinished(() => runtime.close());
  const server = routes(runtime);
  const reload = async () => {
    const page = openPage(sdk, server.fetch);
    await page.resumeStream();
    return page;
  };
  const deploy = (next: Agent) => runtime.restart(code(next));
  return { ...server, runtime, saved, logs, reload, deploy, page: openPage(sdk, server.fetch) };
}

/** Returns a message as text, with the state of each tool call. */
export function textOf(message: UIMessage | undefined): string {
  const texts = message?.parts.map((part) => {
    if (part.type === "text") return part.text;
    if (part.state === "input-available" && part.callProviderMetadata?.raftwork?.waitsForStaff)
      return `<${part.type.slice("tool-".length)} staff>`;
    return "toolCallId" in part ? `<${part.type.slice("tool-".length)} ${part.state}>` : "";
  });
  return texts?.join("") ?? "";
}

export function openPage({ ai }: Sdk, fetch: typeof globalThis.fetch) {
  let onChange = (): void => {};
  let onFinish = (): void => {};
  const state: ChatState<UIMessage> = {
    status: "ready",
    error: undefined,
    messages: [],
    pushMessage: (message) => state.replaceMessage(state.messages.length, message),
    popMessage: () => void state.messages.pop(),
    replaceMessage: (at, message) => {
      state.messages[at] = structuredClone(message);
      onChange();
    },
    snapshot: (value) => structuredClone(value),
  };
  const sendAutomaticallyWhen = ai.lastAssistantMessageIsCompleteWithApprovalResponses;
  class Page extends ai.AbstractChat<UIMessage> {
    /** The last message, and the error if there is one. */
    get screen(): string {
      return textOf(this.lastMessage) + (this.error ? ` ERROR ${this.error.message}` : "");
    }

    get requests() {
      const calls = this.lastMessage?.parts.filter(ai.isToolUIPart) ?? [];
      return calls.filter((part) => part.state === "approval-requested");
    }

    shows(text: string): Promise<void> {
      return new Promise((resolve) => {
        onChange = () => (this.screen.includes(text) ? resolve() : undefined);
        onChange();
      });
    }

    /**
     * Decides the open requests in order, and waits for the response to the client's automatic
     * post.
     */
    async decide(...decisions: boolean[]): Promise<void> {
      if (this.requests.length !== decisions.length)
        throw new Error(`The page shows ${this.screen}`);
      const finished = new Promise<void>((resolve) => {
        onFinish = resolve;
      });
      for (const [at, { approval }] of this.requests.entries())
        await this.addToolApprovalResponse({
          id: approval.id,
          approved: !!decisions[at],
          reason: "why",
        });
      await finished;
      // The client checks once more whether to post.
      await new Promise(setImmediate);
    }
  }
  const transport = new ai.DefaultChatTransport({ fetch });
  return new Page({ state, transport, sendAutomaticallyWhen, onFinish: () => onFinish() });
}
