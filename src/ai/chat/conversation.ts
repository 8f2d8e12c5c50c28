/**
 * A chat's conversation stays in the application's store. In the history, each turn would store all
 * earlier ones again. So the SDK's loop gets one placeholder message, and each model step replaces
 * it with the stored messages.
 */
import type { ModelMessage, UIMessage } from "ai";
import { describeValue } from "../../api/options.ts";
import { assertFunction } from "../../engine/execution/context/scope-operations.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { EVERY_URL } from "../base/files.ts";
import { loadSdk } from "../base/load-sdk.ts";
import type { AnyModel, ContentPart, ModelCall, PromptMessage } from "../base/model-spec.ts";
import { type ConvertDependencies, convertStored, recordKeyOrder } from "./stored-outputs.ts";
import { closeToolCalls } from "./ui-message.ts";

/**
 * The application's storage for conversations, such as a table with a row for each message. All
 * nodes must see the same data.
 */
export interface ChatStore {
  /**
   * Returns the messages of a chat in the order in which they were first saved; an empty list for a
   * new chat.
   */
  load(chatId: string): UIMessage[] | PromiseLike<UIMessage[]>;
  /** Appends a message, or replaces the one with the same id in this chat. */
  save(chatId: string, message: UIMessage): unknown;
  /**
   * Deletes a message. When a question is edited or answered again, the chat deletes the messages
   * after it.
   */
  delete(chatId: string, messageId: string): unknown;
}

/** Input of the run that answers one question of a chat. */
export interface ChatTurn {
  readonly chatId: string;
  /** Id of the question in the store. */
  readonly messageId: string;
}

/** Options of `ai.answer`. */
export interface AnswerOptions {
  /** The store that `getChat` uses. */
  store: ChatStore;
  /**
   * Turns the conversation into the messages for the model, within each model step. Use it to
   * shorten long conversations. If a tool has `toModelOutput`, pass your tools to
   * `convertToModelMessages`.
   * @defaultValue `convertToModelMessages` of the SDK, with the tools of `ai.tools`
   */
  convert?: ((messages: UIMessage[]) => ModelMessage[] | PromiseLike<ModelMessage[]>) | undefined;
}

/** Where the model steps of a turn find the conversation, and how they convert it. */
export interface Conversation extends ChatTurn, AnswerOptions {
  /**
   * The start of this turn's answer: the tool calls that it has kept from the answers which it
   * replaces.
   */
  kept?: UIMessage;
}

/** Name of the stream that carries the answer of a turn. */
export const ANSWER_STREAM = "answer";
/** Text of the message that stands for the conversation. */
export const PLACEHOLDER = "[The stored conversation, which only a model from ai.model() can read]";

/** The turn that a run answers, by its `AgentSupport`. */
export const turns: WeakMap<object, Conversation> = new WeakMap();

/** @throws {InvalidArgumentError} if a method of the store is missing. */
export function checkStore(store: unknown): asserts store is ChatStore {
  for (const name of ["load", "save", "delete"])
    assertFunction(Object(store)[name], `store.${name}`);
}

/**
 * Prepares a message for PostgreSQL's `jsonb`, which sorts keys, and refuses null characters and
 * halves of surrogate pairs.
 */
export function storable(message: UIMessage): UIMessage {
  const replace = (_key: string, value: unknown): unknown =>
    typeof value === "string" ? value.toWellFormed().replaceAll("\0", "\ufffd") : value;
  const parts = message.parts.map(recordKeyOrder);
  return JSON.parse(JSON.stringify({ ...message, parts }, replace)) as UIMessage;
}

/**
 * Returns the prompt with the conversation, up to the turn's question, instead of the placeholder.
 * The kept tool calls follow the question.
 */
export async function withConversation(
  { prompt, tools = [] }: ModelCall,
  { model, stream }: { model: AnyModel; stream: string | undefined },
  conversation: Conversation,
  deps: ConvertDependencies,
): Promise<ModelCall["prompt"]> {
  const { kept, convert } = conversation;
  const parts = prompt.flatMap(partsOf);
  if (parts.some(hasPlaceholder)) {
    const past = closeToolCalls(await loadMessages(conversation));
    // The kept calls are split off, because `convert` may expect the question to be last. So may a
    // model that only classifies the question. They are therefore added only for a model that
    // writes the answer or has tools.
    const answer = kept ? past.splice(-1) : [];
    const continues = stream === ANSWER_STREAM || tools.length > 0;
    const messages = [
      ...(await convertStored(past, deps, convert)),
      ...(await convertStored(continues ? answer : [], deps)),
    ];
    return replacePlaceholder(prompt, await promptOf(messages, model));
  }
  // The workflow has built a prompt of its own, without the placeholder. The model that writes the
  // answer still needs the kept calls, unless the workflow has loaded them into that prompt itself.
  const ids = new Set(parts.map((part) => part["toolCallId"]));
  const isLoaded = kept?.parts.some((part) => "toolCallId" in part && ids.has(part.toolCallId));
  if (kept === undefined || isLoaded || stream !== ANSWER_STREAM) return prompt;
  const calls = await promptOf(await convertStored([kept], deps), model);
  return prompt.toSpliced(prompt.findLastIndex(({ role }) => role === "user") + 1, 0, ...calls);
}

/** Returns the stored messages up to the question, and then `kept`. */
async function loadMessages({
  store,
  chatId,
  messageId,
  kept,
}: Conversation): Promise<UIMessage[]> {
  const stored = (await store.load(chatId)).filter(({ id }) => id !== kept?.id);
  const end = stored.findIndex(({ id }) => id === messageId) + 1;
  if (end === 0) {
    const expected = `a message that store.load(${describeValue(chatId)}) returns on every node`;
    throw new InvalidArgumentError({
      field: "messageId",
      expected,
      found: describeValue(messageId),
    });
  }
  return withKeptCalls(stored, end, kept);
}

/**
 * The SDK does not export its conversion to a provider's prompt, so a stand-in for the model
 * receives the prompt and ends the call.
 */
async function promptOf(messages: ModelMessage[], model: AnyModel): Promise<ModelCall["prompt"]> {
  const { generateText } = await loadSdk();
  return new Promise((resolve, reject) => {
    const doGenerate = (call: ModelCall): never => {
      resolve(call.prompt);
      throw new Error("the prompt is converted");
    };
    const { specificationVersion, provider, modelId } = model;
    const standIn = {
      specificationVersion,
      provider,
      modelId,
      supportedUrls: EVERY_URL,
      doGenerate,
    };
    // `convert` may add a summary as a system message.
    const settings = { allowSystemInMessages: true, telemetry: { isEnabled: false } };
    generateText({ model: standIn as never, messages, ...settings }).catch(reject);
  });
}

/** Returns the id of the message from which a tool call was kept; undefined for any other part. */
export function keptFrom(part: object): unknown {
  return Object(part).callProviderMetadata?.raftwork?.keptFrom;
}

/**
 * Returns the messages before `end` and then `kept`, with each kept tool call exactly once.
 *
 * A store has no transactions, so requests from two pages can interleave. Both may keep the same
 * call: the second copy is dropped. One may save its kept calls after the other's question: they
 * are moved before that question.
 */
function withKeptCalls(stored: readonly UIMessage[], end: number, kept?: UIMessage): UIMessage[] {
  const messages = stored.slice(0, end).concat(kept ?? []);
  const late = stored
    .slice(end)
    .filter(({ role, parts }) => role === "assistant" && parts.some(keptFrom));
  messages.splice(
    messages.findLastIndex(({ role }) => role === "user"),
    0,
    ...late,
  );
  if (!messages.some(({ parts }) => parts.some(keptFrom))) return messages;
  const seen = new Set<string>();
  const isFirst = (part: UIMessage["parts"][number]): boolean => {
    if (!("toolCallId" in part)) return true;
    // Providers may give different calls the same id, so the tool, input and output are compared
    // too.
    const call = JSON.stringify([part.toolCallId, part.type, part.input, part.output]);
    const isCopy = seen.has(call) && keptFrom(part) !== undefined;
    seen.add(call);
    return !isCopy;
  };
  return messages.map((message) => ({ ...message, parts: message.parts.filter(isFirst) }));
}

function partsOf({ content }: PromptMessage): readonly ContentPart[] {
  return typeof content === "string" ? [{ type: "text", text: content }] : content;
}

function hasPlaceholder({ text }: ContentPart): boolean {
  return text?.includes(PLACEHOLDER) === true;
}

/**
 * Puts the conversation in the place of the placeholder. The workflow treats the placeholder as the
 * user's question, so the text and `providerOptions` that it has added there go to the real
 * question. Wherever else the prompt quotes the placeholder, it gets the question's text.
 */
function replacePlaceholder(
  prompt: ModelCall["prompt"],
  conversation: ModelCall["prompt"],
): ModelCall["prompt"] {
  const question = conversation.findLast(({ role }) => role === "user");
  const asked = question ? partsOf(question) : [];
  const texts = asked.filter(({ type }) => type === "text");
  const whole = texts.map(({ text }) => text).join("\n");
  const fill = (text: string, by = whole): string => text.split(PLACEHOLDER).join(by);
  const candidates = prompt
    .filter(({ role }) => role === "user")
    .flatMap(partsOf)
    .filter(hasPlaceholder);
  const slot = candidates.find(({ text }) => text === PLACEHOLDER) ?? candidates[0];
  const replace = (part: ContentPart): ContentPart[] => {
    const { text = "" } = part;
    if (part !== slot) return [hasPlaceholder(part) ? { ...part, text: fill(text) } : part];
    const parts = asked.map((one) =>
      one === texts.at(-1) ? { ...one, text: fill(text, one.text) } : one,
    );
    if (texts.length === 0 && fill(text).trim() !== "")
      parts.push({ type: "text", text: fill(text) });
    return parts.map((one) => (one === parts.at(-1) ? withOptions(one, part) : one));
  };
  return prompt.flatMap((message) => {
    if (typeof message.content === "string") return { ...message, content: fill(message.content) };
    const content = message.content.flatMap(replace);
    if (!message.content.some((part) => part === slot)) return { ...message, content };
    if (question === undefined && content.length > 0)
      return [...conversation, { ...message, content }];
    return conversation.map((one) =>
      one === question ? withOptions({ ...one, content }, message) : one,
    );
  });
}

/** Returns a message or part with the `providerOptions` of `source` added to its own. */
function withOptions<T extends object>(target: T, source: object): T {
  const providerOptions = { ...Object(target).providerOptions };
  const added = Object.entries<object>(Object(source).providerOptions ?? {});
  for (const [name, options] of added)
    providerOptions[name] = { ...providerOptions[name], ...options };
  return added.length === 0 ? target : { ...target, providerOptions };
}
