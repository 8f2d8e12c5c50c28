/**
 * Sends a run's stream to a browser in the SDK's UI message protocol. A response replays the
 * message from its start, so a client can reconnect at any time. Only the response to a decision
 * continues it, from the offset that the id of the approval request carries.
 */

import type { WorkflowRun } from "../../api/clients/run.ts";
import type { RunDescription } from "../../api/descriptions/description.ts";
import { checkFlag, describeValue, optionsObject } from "../../api/options.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import {
  APPROVAL_SIGNAL,
  APPROVAL_SIGNAL_QUERY,
  APPROVALS_VARIABLE,
  assertWellFormed,
} from "../../model/base/names.ts";
import { type Approval, type OpenApproval, requestsIn } from "../tools/approvals.ts";
import {
  checkUserDecides,
  isForStaff,
  SET_USER_DECIDES,
  type UserDecides,
  WaitingCalls,
} from "./ui-approvals.ts";
import type { UiChunk } from "./ui-chunks.ts";
import { chunkText, MessageChunks, sdkCanRetract } from "./ui-message.ts";

/** Options of `uiResponse`. */
export interface UiResponseOptions {
  /** Name of the stream, as passed to `ai.model(model, { stream })`. */
  stream: string;
  /**
   * Id of the assistant's message. If the last message of the request is the assistant's, pass its
   * id, because the client continues that message.
   * @defaultValue the workflow id and the run number, such as "chat-1"
   */
  messageId?: string | undefined;
  /**
   * If true, the response ends with the approval requests when the run waits for a decision, and
   * `approvalResponse` continues it. That needs `userDecides`. If false, the response stays open
   * until a signal decides.
   * @defaultValue true if `userDecides` is set, otherwise false
   */
  approvals?: boolean | undefined;
  /**
   * The approval requests that the user may decide. Staff decide all others, in the dashboard or by
   * a signal. Meanwhile the response stays open, and the call's part has
   * `callProviderMetadata.raftwork.waitsForStaff`.
   * @defaultValue staff decide every request
   */
  userDecides?: UserDecides | undefined;
}

/** Options of `approvalResponse`. */
export interface ApprovalResponseOptions extends Pick<UiResponseOptions, "stream"> {
  /** The approval requests that the user may decide, as passed to `uiResponse`. */
  userDecides: UserDecides;
  /** The last message that the client has posted. */
  message: { readonly id: string; readonly parts: readonly object[] } | undefined;
}

type ReadRun = Pick<WorkflowRun, "describe" | "stream"> & Partial<Pick<WorkflowRun, "history">>;

const HEADERS = {
  "content-type": "text/event-stream",
  // Without `no-transform`, compression middleware holds events back.
  "cache-control": "no-cache, no-transform",
  connection: "keep-alive",
  "x-vercel-ai-ui-message-stream": "v1",
  "x-accel-buffering": "no",
};

/** Proxies close a connection that is idle for a minute. */
const KEEP_ALIVE_INTERVAL_MS = 15_000;
/**
 * No event announces that a run is blocked, so a response checks it after this long without a
 * chunk.
 */
const CHECK_INTERVAL_MS = 10_000;
/**
 * The id of a request in the browser: its own id, the offset at which the response ended, and the
 * run.
 */
const APPROVAL_ID = /^([\da-f-]{36})@(\d{1,15})@(.+)$/s;
/** Kinds of operations that a tool may be busy with. */
const WORK: ReadonlySet<string> = new Set(["step", "var", "sleep", "child", "send"]);

/**
 * Returns an HTTP response that streams an agent's message to `useChat` or another client of the
 * SDK. Use it for the request that starts the run and for those that resume it. If the run does not
 * exist, the status is 204.
 *
 * @throws {InvalidArgumentError} for an unknown option or an invalid value.
 * @example
 * ```ts
 * // The workflow writes the stream with ai.model(model, { stream: "answer" }).
 * const run = await runtime.startWorkflow("ask", "What do our customers buy?");
 * const response = await uiResponse(run, { stream: "answer" });
 * ```
 */
export async function uiResponse(run: ReadRun, options: UiResponseOptions): Promise<Response> {
  const known = ["stream", "messageId", "approvals", "userDecides"] as const;
  const { stream, messageId, approvals, userDecides } = optionsObject(
    "uiResponse options",
    options,
    { known },
  );
  checkUserDecides(userDecides, { isRequired: approvals === true });
  if (messageId !== undefined && (typeof messageId !== "string" || messageId === "")) {
    const found = describeValue(messageId);
    throw new InvalidArgumentError({ field: "messageId", expected: "a non-empty string", found });
  }
  const asks = checkFlag("approvals", approvals ?? userDecides !== undefined);
  return messageResponse(run, { stream, messageId, asks, userDecides });
}

/** Returns the response of `uiResponse`, for options that are already checked. */
export async function messageResponse(
  run: ReadRun,
  options: Omit<MessageOptions, "state" | "decisions">,
): Promise<Response> {
  const state = await run.describe().catch(ignore("ERR_WORKFLOW_NOT_FOUND"));
  if (state === null) return new Response(null, { status: 204 });
  const body = bodyOf(run, { ...options, state, decisions: [] });
  return new Response(body, { headers: HEADERS });
}

/**
 * Sends the run the decisions that the page has made with `addToolApprovalResponse`, and returns a
 * response that streams the rest of the message. Returns null if the posted message has no
 * decision. A request that is no longer pending keeps its outcome.
 *
 * The status is 409 if the approval request is not from this run, and 403 if only staff may decide
 * it.
 *
 * @throws {InvalidArgumentError} for a malformed decision, an unknown option or an invalid value.
 * @example
 * ```ts
 * import type { UIMessage } from "ai";
 *
 * async function POST(request: Request) {
 *   const { messages } = (await request.json()) as { messages: UIMessage[] };
 *   const [message, userDecides] = [messages.at(-1), { sendMail: true }];
 *   const response = await approvalResponse(run, { stream: "answer", message, userDecides });
 *   return response ?? new Response("Expected a decision.", { status: 400 });
 * }
 * ```
 */
export async function approvalResponse(
  run: (Required<ReadRun> & Record<"signal" | "query", unknown>) | undefined,
  options: ApprovalResponseOptions,
): Promise<Response | null> {
  const known = ["stream", "message", "userDecides"] as const;
  const { stream, message, userDecides } = optionsObject("approvalResponse options", options, {
    known,
  });
  checkUserDecides(userDecides, { isRequired: true });
  assertWellFormed(stream, "stream");
  const decisions = Array.isArray(message?.parts) ? message.parts.flatMap(decisionIn) : [];
  if (decisions.length === 0) return null;
  const state = await run?.describe().catch(ignore("ERR_WORKFLOW_NOT_FOUND"));
  if (!state || decisions.some(({ runName }) => runName !== nameOf(state)))
    return new Response("The approval request has expired.", { status: 409 });
  if (
    pendingIn(state).some(([id, call]) => isDecided(id, decisions) && isForStaff(call, userDecides))
  )
    return new Response("Only staff can decide this request. Reload the page.", { status: 403 });
  const handle = run as WorkflowRun;
  // A blocked run cannot name its signal. The response reports the block, and the client can post
  // the decision again.
  for (const [id] of state.waitingFor === "blocked" ? [] : pendingIn(state)) {
    const { approval } = decisions.find((decision) => decision.approval.id === id) ?? {};
    if (approval === undefined) continue;
    const name = await handle.query(APPROVAL_SIGNAL_QUERY).catch(ignore("ERR_HANDLER_NOT_FOUND"));
    await handle
      .signal((name as string) ?? APPROVAL_SIGNAL, approval)
      .catch(ignore("ERR_RUN_ENDED"));
  }
  const messageId = message?.id;
  const body = bodyOf(handle, { stream, messageId, asks: true, userDecides, state, decisions });
  return new Response(body, { headers: HEADERS });
}

interface PostedDecision {
  readonly approval: Approval;
  readonly toolCallId: unknown;
  readonly offset: number;
  readonly runName: string;
}

/**
 * Returns the decision in a part of a message. Requests of the SDK itself or of a provider have
 * other ids.
 */
function decisionIn(part: unknown): PostedDecision[] {
  const { state, toolCallId, approval } = Object(part) as Record<string, unknown>;
  const { id: posted, approved, reason } = Object(approval) as Approval;
  const [, id, offset, runName = ""] =
    (typeof posted === "string" && APPROVAL_ID.exec(posted)) || [];
  if (state !== "approval-responded" || id === undefined) return [];
  if (typeof approved !== "boolean") {
    const found = describeValue(approved);
    throw new InvalidArgumentError({ field: "approval.approved", expected: "a boolean", found });
  }
  const checked = { id, approved, ...(typeof reason === "string" && { reason }) };
  return [{ approval: checked, toolCallId, offset: Number(offset), runName }];
}

function isDecided(id: string, decisions: readonly PostedDecision[]): boolean {
  return decisions.some(({ approval }) => approval.id === id);
}

/**
 * Returns a handler that turns the error with this code into null. It compares codes, because a
 * bundler may copy the classes.
 */
export function ignore(code: string): (error: Error & { code?: string }) => null {
  return (error) => {
    if (error.code === code) return null;
    throw error;
  };
}

function nameOf({ workflowId, runNumber }: RunDescription): string {
  return `${workflowId}-${runNumber}`;
}

function pendingIn({ variables }: RunDescription): [string, OpenApproval][] {
  return requestsIn(variables[APPROVALS_VARIABLE]);
}

interface MessageOptions {
  readonly stream: string;
  readonly messageId: string | undefined;
  readonly asks: boolean;
  readonly userDecides: UserDecides | undefined;
  /** The run when the request arrived. */
  readonly state: RunDescription;
  readonly decisions: readonly PostedDecision[];
}

/** Returns the message as server-sent events. */
function bodyOf(run: ReadRun, message: MessageOptions): ReadableStream<Uint8Array> {
  const disconnect = new AbortController();
  const chunks = messageOf(run, message, disconnect);
  const encoder = new TextEncoder();
  let next: Promise<IteratorResult<UiChunk, void>> | null = null;
  return new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      next ??= chunks.next();
      const found = await within(next, KEEP_ALIVE_INTERVAL_MS);
      if (found === null) {
        controller.enqueue(encoder.encode(": keep-alive\n\n"));
        return;
      }
      next = null;
      const text = found.done === true ? "[DONE]" : await chunkText(found.value);
      controller.enqueue(encoder.encode(`data: ${text}\n\n`));
      if (found.done === true) controller.close();
    },
    // The client has disconnected. The run continues.
    cancel: () => disconnect.abort(),
  });
}

/** Returns the promise's value, or null if it takes longer than `ms`. */
function within<T>(promise: Promise<T>, ms: number): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, null).unref();
    promise.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

/**
 * Yields the chunks of the message, until the run ends, is blocked or waits for the client's
 * decision.
 */
async function* messageOf(
  run: ReadRun,
  options: MessageOptions,
  reads: AbortController,
): AsyncGenerator<UiChunk, void, undefined> {
  const { stream, messageId, asks, decisions } = options;
  let { state } = options;
  yield { type: "start", messageId: messageId ?? nameOf(state) };
  const abortSignal = reads.signal;
  const message = new MessageChunks(messageId !== undefined, { canRetract: await sdkCanRetract() });
  const parts = (follow: boolean) =>
    run.stream<UiChunk>(stream, { from: message.offset, follow, abortSignal });
  const waiting = new WaitingCalls(run, message);
  async function* end(): AsyncGenerator<UiChunk, UiChunk[] | null> {
    if (state.status !== "running" && message.open().length > 0)
      await message.readRequests(run, stream);
    return yield* endingOf(state, message, waiting, options);
  }
  if (state.forkedFrom) await message.readRequests(run, stream);
  const sent = decisions.reduce((max, { offset }) => Math.max(max, offset), 0);
  if (sent > 0) await message.read(parts(false), sent);
  for (const { toolCallId, approval } of decisions) {
    message.adopt(toolCallId);
    const call = message.calls.get(toolCallId);
    if (call !== undefined) Object.assign(call, { approved: approval.approved, isOpen: true });
  }
  yield* await waiting.heldBack(decisions);
  yield* await message.read(parts(false));
  let ending = yield* end();
  const events = asks
    ? run.history?.({ from: state.historyLength, follow: true, abortSignal })
    : undefined;
  try {
    for await (const item of ending === null ? merged(parts(true), events) : []) {
      if (typeof item === "object" && "offset" in item) {
        yield* message.handle(item);
        continue;
      }
      // `describe` reads the whole history, so it is not called for every event.
      const isOther = typeof item === "object" && !item.key?.includes(`var:${APPROVALS_VARIABLE}#`);
      if (isOther && pendingIn(state).length === 0) continue;
      // A mere check must not end the response during an election.
      const current = await (item === "idle" ? run.describe().catch(() => null) : run.describe());
      // A handle without a run number has moved on to the next run.
      if (current?.runNumber !== state.runNumber) continue;
      state = current;
      yield* await message.read(parts(false));
      ending = yield* end();
      if (ending !== null) break;
    }
  } finally {
    reads.abort();
  }
  for (const chunk of ending ?? [FAILED]) yield chunk.type === "finish" ? message.finish : chunk;
}

/** The cause is for operators and is not sent to browsers. */
const FAILED: UiChunk = { type: "error", errorText: "The answer could not be finished." };
const BLOCKED: UiChunk = { type: "error", errorText: "The answer is blocked on the server." };
/** Without it, a page that is written to show buttons would wait with no sign of the reason. */
const NO_RULES: UiChunk = {
  type: "error",
  errorText: `A tool call waits for staff, because getChat has no rule on who decides. ${SET_USER_DECIDES}.`,
};
/**
 * The provisional outcome of a call that cannot start until another call is decided. It needs one,
 * because the SDK's client posts a decision only when all other calls have an outcome. The response
 * to that decision withdraws the error.
 */
const HELD_BACK = {
  type: "tool-output-error",
  errorText: "The call waits for the decision on another call.",
};

/**
 * Yields the changes to waiting calls, and returns the last chunks of the response; null if it
 * stays open. `message` has all chunks that were written before `state` was read.
 */
async function* endingOf(
  state: RunDescription,
  message: MessageChunks,
  waiting: WaitingCalls,
  { stream, asks, userDecides, decisions }: MessageOptions,
): AsyncGenerator<UiChunk, UiChunk[] | null> {
  const open = message.open();
  const close = message.close.bind(message);
  // The browser answers its own tools after the run. A decision without an outcome would make it
  // post again.
  const decided = open.filter(({ approved }) => approved !== undefined);
  if (state.status === "completed") return [...decided.map(close), { type: "finish" }];
  if (state.status !== "running")
    return [...open.map(close), state.status === "cancelled" ? { type: "abort" } : FAILED];
  if (state.waitingFor === "blocked") return [BLOCKED];
  const requests = asks ? pendingIn(state) : [];
  for (const [id, call] of requests)
    if (!isDecided(id, decisions)) yield* await waiting.reopen(call, stream);
  const pending = requests.filter(([, call]) => {
    const known = message.calls.get(call.toolCallId);
    return known
      ? known.chunk["toolName"] === call.toolName
      : state.forkedFrom && call.stream === stream;
  });
  const forStaff = pending.filter(([, call]) => isForStaff(call, userDecides));
  yield* waiting.markForStaff(forStaff);
  if (forStaff.length > 0 && userDecides === undefined) return [NO_RULES];
  const isSettling = requests.some(([id]) => isDecided(id, decisions));
  const isBusy =
    message.open().length > pending.length &&
    state.pendingOperations.some(({ kind }) => WORK.has(kind));
  if (pending.length === 0 || forStaff.length > 0 || isSettling || isBusy) return null;
  const held = await waiting.heldBack([...pending.map(([, call]) => call), ...decisions]);
  const suffix = `@${message.offset}@${nameOf(state)}`;
  return [
    ...held.map(({ toolCallId }) => ({ ...HELD_BACK, toolCallId })),
    ...pending.flatMap(([id, call]) => message.request(id + suffix, call)),
    { type: "finish" },
  ];
}

/**
 * Yields the items of both as they arrive, "idle" if there are none for a while, and "end" after
 * the last of `main`.
 */
async function* merged<A, B>(
  main: AsyncIterable<A>,
  other: AsyncIterable<B> | undefined,
): AsyncGenerator<A | B | "idle" | "end", void, undefined> {
  const { readable, writable } = new TransformStream<A | B | "end", A | B | "end">();
  const [reader, writer] = [readable.getReader(), writable.getWriter()];
  const copy = async (items: AsyncIterable<A | B> | undefined): Promise<void> => {
    for await (const item of items ?? []) await writer.write(item);
    if (items === main) await writer.write("end");
  };
  void Promise.all([copy(main), copy(other)]).catch((error: unknown) => writer.abort(error));
  for (let next = reader.read(); ;) {
    const { value = "idle" } = (await within(next, CHECK_INTERVAL_MS)) ?? {};
    yield value;
    if (value === "end") return;
    if (value !== "idle") next = reader.read();
  }
}
