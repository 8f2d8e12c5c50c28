/**
 * The server's side of `useChat`. Each question is stored and then answered by a run of its own,
 * which its attributes identify.
 *
 * Invariant: once all sends have returned, at most one run of a chat is open and not cancelled.
 */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { UIMessage } from "ai";
import type { WorkflowClient } from "../../api/clients/client.ts";
import type { WorkflowRun } from "../../api/clients/run.ts";
import type { RunSummary } from "../../api/descriptions/description.ts";
import { optionsObject } from "../../api/options.ts";
import type { AnyWorkflow, InputOf } from "../../api/workflows/definition.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import { loadSdk } from "../base/load-sdk.ts";
import {
  type Answer,
  answerOf,
  attemptOf,
  keptIds,
  keptMessage,
  mayHaveRun,
  progressOf,
} from "./attempts.ts";
import {
  type ChatStore,
  type ChatTurn,
  checkStore,
  storable,
  ANSWER_STREAM as stream,
} from "./conversation.ts";
import { checkUserDecides, type UserDecides } from "./ui-approvals.ts";
import { approvalResponse, ignore, messageResponse } from "./ui-response.ts";

/** Options of `getChat`. */
export interface ChatOptions<Input = Record<string, unknown>> {
  /** Stores the conversation. */
  store: ChatStore;
  /** Input of the chat's runs: `chatId`, and fields of your own. `send` adds `messageId`. */
  input: Omit<Input, "messageId"> & Pick<ChatTurn, "chatId">;
  /**
   * The approval requests that the chat's user may decide. Staff decide all others. Set it
   * if a tool needs approval, to `{}` if staff decide every request.
   * @defaultValue staff decide every request, and the response ends there with an error
   */
  userDecides?: UserDecides | undefined;
}

/**
 * A handle on one chat. Each method returns the response for one of your routes. The route must
 * first check that its user owns the chat.
 */
export interface Chat {
  /**
   * Handles the JSON that `useChat` posts, and returns a response that streams the answer. It reads
   * only the last message. A question stops the previous answer and starts a run, and decisions on
   * approvals go to the run that waits for them. A question that is posted twice is answered once.
   *
   * A regeneration or an edit keeps the tool calls that have already run. If an answer has failed
   * after such a call, a regeneration resumes it.
   *
   * The status is 400 for any other message, and 403 for a decision that only staff may make. It is
   * 409 for an approval request that has expired, and for a question that is posted again after a
   * later one.
   *
   * @throws the errors of `client.startWorkflow`, such as WorkflowNotRegisteredError, and those of
   * the store.
   * @example
   * ```ts
   * async function POST(request: Request) {
   *   const body = (await request.json()) as { id: string };
   *   return getChat(runtime, "support", { store, input: { chatId: body.id } }).send(body);
   * }
   * ```
   */
  send(body: unknown): Promise<Response>;
  /**
   * Returns a response that streams the answer to the last question from its start. `useChat`
   * requests it if you set `resume: true`. The status is 204 if there is no such answer.
   *
   * @example
   * ```ts
   * const chat = getChat(runtime, "support", { store, input: { chatId: "chat-7" } });
   * const response = await chat.resume(); // for GET /api/chat/chat-7/stream
   * ```
   */
  resume(): Promise<Response>;
  /**
   * Cancels the run that is answering, and waits up to 5 s for it to store its text so far. The
   * status is 204.
   *
   * @example
   * ```ts
   * const chat = getChat(runtime, "support", { store, input: { chatId: "chat-7" } });
   * const response = await chat.stop();
   * ```
   */
  stop(): Promise<Response>;
}

const ID_LENGTH_MAX = 100;
const NOT_A_QUESTION =
  "Expected the last of `messages` to be a user's message, or to decide an approval.";
const ANSWERED = "The message has been answered. Regenerate its answer, or reload the page.";

/**
 * Returns a handle on a chat, which serves the AI SDK's `useChat`. Each question is stored, and
 * then answered by a run of `workflow`, which must call `ai.answer`. `client` is a runtime or the
 * result of {@link connect}.
 *
 * @throws {InvalidArgumentError} if `input.chatId` is missing or malformed, the store lacks a
 * method, or an option is unknown or invalid.
 * @example
 * ```ts
 * const chat = getChat(runtime, "support", { store, input: { chatId: "chat-7" } });
 * const question = { id: "1", role: "user", parts: [{ type: "text", text: "Hello" }] };
 * const response = await chat.send({ messages: [question] });
 * ```
 */
export function getChat<W extends AnyWorkflow | string>(
  client: WorkflowClient,
  workflow: W,
  options: ChatOptions<W extends AnyWorkflow ? InputOf<W> : Record<string, unknown>>,
): Chat {
  const known = ["store", "input", "userDecides"] as const;
  const { store, input, userDecides } = optionsObject("getChat options", options, { known });
  const chatId = input?.chatId;
  assertWellFormed(chatId, "input.chatId");
  checkStore(store);
  checkUserDecides(userDecides);
  return new StoredChat(client, workflow, { store, input: { ...input, chatId }, userDecides });
}

class StoredChat implements Chat {
  readonly #client: WorkflowClient;
  readonly #workflow: AnyWorkflow | string;
  readonly #workflowName: string;
  readonly #store: ChatStore;
  readonly #input: ChatOptions["input"];
  readonly #userDecides: UserDecides | undefined;

  constructor(client: WorkflowClient, workflow: AnyWorkflow | string, options: ChatOptions) {
    this.#client = client;
    this.#workflow = workflow;
    this.#workflowName = typeof workflow === "string" ? workflow : workflow.name;
    this.#store = options.store;
    this.#input = options.input;
    this.#userDecides = options.userDecides;
  }

  async send(body: unknown): Promise<Response> {
    const { messages, trigger } = Object(body) as Record<string, unknown>;
    const message = await checked(Array.isArray(messages) && messages.at(-1));
    if (typeof message === "string") return new Response(message, { status: 400 });
    if (message.role !== "user") {
      const current = await this.#current();
      const answer = current && (await this.#answer(current));
      const options = { stream, message, userDecides: this.#userDecides ?? {} };
      const continued = await approvalResponse(answer?.run, options);
      return continued ?? new Response(await this.#refusal(message), { status: 400 });
    }
    const [run] = await this.#find({ messageId: message.id });
    const [stored, ...later] = await this.#from(message.id);
    // The number of the last attempt. If its run has been deleted, the number is taken from the id
    // of the stored answer.
    const last = run ? attemptOf(run.workflowId) : later[0] && (attemptOf(later[0].id) || 1);
    const workflowId = this.#workflowId(message, (last ?? 0) + 1);
    if (stored === undefined) return this.#ask(message, workflowId);
    const isLast = later.every(({ role }) => role !== "user");
    // A stored message of the next attempt shows that an earlier request began to replace the
    // answer. Its server may have died before it started the run, so this request finishes that.
    const isReplaced =
      !isUnedited(stored, message) || later.some(({ id }) => id === `${workflowId}-1`);
    if (trigger === "regenerate-message" || isReplaced) {
      const resumed = run && isLast && !isReplaced && (await this.#tryAgain(run));
      return resumed ? this.#respond(resumed) : this.#ask(message, workflowId, true);
    }
    // The page has sent it again. Without a run, the server died before the start, or the run's
    // retention has expired. After later questions it may also be an edit without a change. The
    // refusal tells the page that they are still there.
    if (run !== undefined && isLast) return this.#respond(run);
    return later.length === 0
      ? this.#ask(message, workflowId)
      : new Response(ANSWERED, { status: 409 });
  }

  async resume(): Promise<Response> {
    return this.#respond(await this.#current());
  }

  async stop(): Promise<Response> {
    await this.#cancel(await this.#find({}, "running"));
    return this.#respond(undefined);
  }

  #workflowId({ id: messageId }: UIMessage, attempt: number): string {
    const name = JSON.stringify([this.#workflowName, { chatId: this.#input.chatId, messageId }]);
    return `turn-${createHash("sha256").update(name).digest("hex").slice(0, 24)}-${attempt}`;
  }

  /**
   * Stores a question and starts its run. Concurrent calls with the same arguments share the run.
   */
  async #ask(question: UIMessage, workflowId: string, replaces = false): Promise<Response> {
    const attributes = { chatId: this.#input.chatId, messageId: question.id };
    const earlier = await this.#find({}, "running");
    await this.#cancel(earlier, [workflowId]);
    await this.#recover(workflowId);
    if (replaces) await this.#replace(question, workflowId);
    await this.#store.save(attributes.chatId, question);
    const run = await this.#start(workflowId, attributes);
    // Another question may have started meanwhile. The list is read first, so that none of its runs
    // is newer than the one that stays.
    const open = await this.#find({}, "running");
    const stopped = earlier.map((one) => one.workflowId).filter((id) => id !== workflowId);
    if (open.length > 1)
      await this.#cancel(open, [...stopped, (await this.#current())?.workflowId]);
    return this.#respond({ workflowId, runNumber: run.runNumber ?? 1 });
  }

  /** Starts the run of an attempt, or finds it. */
  async #start(workflowId: string, attributes: Record<string, string>): Promise<WorkflowRun> {
    const input = { ...this.#input, ...attributes };
    const start = (ifClosed?: "startNew"): Promise<WorkflowRun> =>
      this.#client.startWorkflow(this.#workflow as string, input, {
        workflowId,
        attributes,
        // The question identifies the turn. The rest of the input may differ between its requests.
        ifRunning: "useExisting",
        ifClosed,
      });
    const run = await start();
    // A run that `retention.runs` has deleted keeps its id taken, but has no answer to show.
    const isShown = run.started || (await run.describe().catch(ignore("ERR_WORKFLOW_NOT_FOUND")));
    return isShown ? run : start("startNew");
  }

  /**
   * Tries to continue the last attempt instead of starting another. Returns its run if that is
   * still open, or a fork of it if it has failed or timed out. Returns undefined if the question
   * needs a new attempt.
   */
  async #tryAgain(last: RunSummary): Promise<RunSummary | undefined> {
    if (!["running", "failed", "timedOut"].includes(last.status)) return undefined;
    const answer = await this.#answer(last);
    const isOpenFork = last.status === "running" && last.runNumber > 1;
    const { failedKey, hasCalled } = await progressOf(answer);
    if (!isOpenFork && !hasCalled) return undefined;
    const run = this.#client.getRun(last.workflowId);
    // A fork that has failed before it called a model would fail in the same way again.
    if (last.status !== "running" && (last.runNumber === 1 || (await hasChunks(run)))) {
      // The fork must start at the model step that failed. It is named here, because the workflow
      // function may have replaced the model's error with its own, from which a fork cannot find
      // the step.
      const failure =
        failedKey &&
        last.status === "failed" &&
        ({ from: failedKey, afterFailure: "keep" } as const);
      await answer.run
        .fork({ ...failure, queued: true, children: "resume" })
        .catch((error: unknown) => {
          // A final refusal is no error here: another request may have forked the run first. The
          // description below shows whether there is a fork.
          if (Object(error).retryable !== false) throw error;
        });
    }
    const state = await run.describe();
    if (state.waitingFor !== "blocked")
      return last.status === "running" || state.runNumber > last.runNumber ? state : undefined;
    // The new fork is blocked. It is terminated, because a blocked run stays open after a
    // cancellation.
    if (state.runNumber > last.runNumber)
      await run.terminate({ reason: "the code cannot resume this answer" });
    return undefined;
  }

  /**
   * Finishes two kinds of interrupted writes, so that the store has each tool call exactly once. It
   * deletes the replaced answers that a server left behind when it died after copying their calls.
   * It also saves the calls of the last run if that could not save them, as when it was terminated.
   */
  async #recover(exceptId: string): Promise<void> {
    const { chatId } = this.#input;
    const last = await this.#current();
    const isCut = last && last.status !== "completed" && last.workflowId !== exceptId;
    const message = isCut && (await (await this.#answer(last)).read());
    const stored = [...(await this.#store.load(chatId))];
    const kept = keptIds(stored);
    for (const { id } of stored) if (kept.has(id)) await this.#store.delete(chatId, id);
    if (!message || kept.has(message.id) || !message.parts.some(mayHaveRun)) return;
    const saved = stored.filter(({ id }) => id.startsWith(`${last.workflowId}-`));
    if (callsIn([message]).length > callsIn(saved).length)
      await this.#store.save(chatId, storable(message));
  }

  /**
   * Deletes the messages after a question, and keeps their tool calls for the attempt `workflowId`.
   */
  async #replace(question: UIMessage, workflowId: string): Promise<void> {
    const { chatId } = this.#input;
    const [stored, ...later] = await this.#from(question.id);
    // If the attempt's run exists, a concurrent request has already replaced the messages.
    if ((await this.#find({ messageId: question.id }))[0]?.workflowId === workflowId) return;
    const unchanged = stored && isUnedited(stored, question) ? later[0]?.id : undefined;
    const kept = keptMessage(`${workflowId}-1`, later, unchanged);
    if (kept.parts.length > 0) await this.#store.save(chatId, kept);
    for (const { id } of later) if (id !== kept.id) await this.#store.delete(chatId, id);
  }

  /** Returns what is wrong with a posted answer that decides no approval. */
  async #refusal({ id }: UIMessage): Promise<string> {
    const open = callsIn((await this.#from(id)).slice(0, 1)).find(
      ({ state }) => state === "input-available",
    );
    if (open === undefined) return NOT_A_QUESTION;
    const name = open.type === "dynamic-tool" ? open.toolName : open.type.slice("tool-".length);
    return `getChat accepts no output from the browser. Give the tool "${name}" an execute function, or use routes of your own.`;
  }

  #answer(run: RunName): Promise<Answer> {
    return answerOf(this.#client, run, () => this.#store.load(this.#input.chatId));
  }

  async #respond(name: RunName | undefined): Promise<Response> {
    if (name === undefined) return new Response(null, { status: 204 });
    const { run, messageId } = await this.#answer(name);
    return messageResponse(run, { stream, asks: true, messageId, userDecides: this.#userDecides });
  }

  /** Returns the stored messages from this one on; none if it is not stored. */
  async #from(messageId: string): Promise<UIMessage[]> {
    const stored = await this.#store.load(this.#input.chatId);
    const at = stored.findIndex(({ id }) => id === messageId);
    return at < 0 ? [] : stored.slice(at);
  }

  /** Returns the newest run for the last question. */
  async #current(): Promise<RunSummary | undefined> {
    const stored = await this.#store.load(this.#input.chatId);
    const question = stored.findLast(({ role }) => role === "user");
    return question && (await this.#find({ messageId: question.id }))[0];
  }

  async #find(turn: Partial<ChatTurn>, status?: "running"): Promise<RunSummary[]> {
    const attributes = { ...turn, chatId: this.#input.chatId };
    const page = await this.#client.listRuns({
      workflowName: this.#workflowName,
      status,
      attributes,
    });
    // Start times can be equal, so they do not tell which attempt is the newest.
    return page.runs.toSorted(
      (one, other) =>
        attemptOf(other.workflowId) - attemptOf(one.workflowId) || other.runNumber - one.runNumber,
    );
  }

  /** Cancels runs, and gives each time to store its answer ahead of the next question. */
  async #cancel(runs: readonly RunName[], exceptIds: unknown[] = []): Promise<void> {
    const stop = async ({ workflowId }: RunName): Promise<void> => {
      const run = this.#client.getRun(workflowId);
      await run.cancel();
      // A blocked run stays open, and must not delay every later question.
      const { waitingFor } = await run.describe();
      if (waitingFor !== "blocked") await run.waitForCompletion({ timeout: "5s" }).catch(() => {});
    };
    await Promise.all(runs.filter(({ workflowId }) => !exceptIds.includes(workflowId)).map(stop));
  }
}

/**
 * True if the user has not edited a question. The stored one is converted to JSON first, because a
 * store that maps columns to fields may return fields that are undefined.
 */
function isUnedited(stored: UIMessage, posted: UIMessage): boolean {
  return isDeepStrictEqual(storable(stored).parts, posted.parts);
}

function callsIn(messages: readonly UIMessage[]) {
  return messages.flatMap(({ parts }) => parts).filter((part) => "toolCallId" in part);
}

async function hasChunks(run: WorkflowRun): Promise<boolean> {
  for await (const _part of run.stream(stream, { follow: false })) return true;
  return false;
}

/**
 * Returns a posted message, or what is wrong with it. A stored one that the SDK cannot convert
 * would fail every later turn of its chat.
 */
async function checked(posted: unknown): Promise<UIMessage | string> {
  const { safeValidateUIMessages } = await loadSdk();
  if (!(await safeValidateUIMessages({ messages: [posted] })).success) return NOT_A_QUESTION;
  const message = storable(posted as UIMessage);
  if (message.role === "user" && message.id.length > ID_LENGTH_MAX)
    return `Expected a message id of at most ${ID_LENGTH_MAX} characters, got ${message.id.length}.`;
  const isWhole = message.parts.every((part) => part.type !== "file" || URL.canParse(part.url));
  return isWhole ? message : "Expected the url of a file to be absolute, or a data URL.";
}
