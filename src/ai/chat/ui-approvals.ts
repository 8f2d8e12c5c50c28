/**
 * Shows a run's approval requests in a browser: as buttons if the chat's user may decide them, and
 * otherwise as calls that wait for staff. Invariant: only the request that the run has stored
 * determines who decides.
 */

import type { WorkflowRun } from "../../api/clients/run.ts";
import { describeValue } from "../../api/options.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import type { OpenApproval } from "../tools/approvals.ts";
import { asJson, callsOf, responseIn } from "../tools/tool-calls.ts";
import type { UiChunk } from "./ui-chunks.ts";
import type { MessageChunks } from "./ui-message.ts";

/**
 * The approval requests that a chat's user may decide, by tool name. `true` allows all requests of
 * a tool, and a synchronous function selects some by their input. Staff decide the requests of
 * tools that are not listed.
 */
export type UserDecides = Readonly<
  Record<string, boolean | ((input: never) => boolean) | undefined>
>;

/** The edit for a route that handles approvals without `userDecides`. */
export const SET_USER_DECIDES =
  "Set `userDecides` to the tools that the user may approve, as in { sendMail: true }, or to {} if staff decide all";

/** @throws {InvalidArgumentError} if the option is malformed, or required and missing. */
export function checkUserDecides(
  rules: unknown,
  { isRequired }: { isRequired?: boolean } = {},
): void {
  if (rules === undefined && isRequired !== true) return;
  const isRule = (rule: unknown) => ["boolean", "function", "undefined"].includes(typeof rule);
  if (typeof rules === "object" && rules !== null && Object.values(rules).every(isRule)) return;
  const expected = "an object with a boolean or a function for each tool";
  const found = describeValue(rules);
  throw new InvalidArgumentError({
    field: "userDecides",
    expected,
    found,
    advice: SET_USER_DECIDES,
  });
}

/**
 * True if staff must decide a request. The user gets it only if its rule gives exactly `true`, so a
 * faulty rule, such as an async function, leaves the decision with staff.
 */
export function isForStaff({ toolName, input }: OpenApproval, rules: UserDecides = {}): boolean {
  const rule: unknown = Object.hasOwn(rules, toolName) && rules[toolName];
  return (typeof rule === "function" ? rule(input) : rule) !== true;
}

type ReadRun = Pick<WorkflowRun, "stream"> & Partial<Pick<WorkflowRun, "history">>;

/** The tool calls of one response that wait for a decision. */
export class WaitingCalls {
  readonly #run: ReadRun;
  readonly #message: MessageChunks;
  /** The requests that the page shows as waiting for staff, by id. */
  #marked = new Map<string, OpenApproval>();
  /** Names of tools that are known to run on the server. */
  readonly #serverTools = new Set<unknown>();

  constructor(run: ReadRun, message: MessageChunks) {
    this.#run = run;
    this.#message = message;
  }

  /**
   * Returns the chunk that reopens a call which the stream shows as invalid, but which waits for
   * approval. That happens when `repairToolCall` corrects a call, because it runs only after the
   * model's step has written the call to the stream.
   */
  async reopen(request: OpenApproval, stream: string): Promise<UiChunk[]> {
    const { toolCallId, toolName } = request;
    const call = this.#message.calls.get(toolCallId);
    if (call?.chunk.type !== "tool-input-error" || (request.stream ?? stream) !== stream) return [];
    let chunks: UiChunk[] = [];
    for await (const part of this.#run.stream<UiChunk>(stream, { follow: false })) {
      if (part.type === "reset") continue;
      if (part.chunk.type === "start-step") chunks = [];
      if (part.chunk["toolCallId"] === toolCallId) chunks.push(part.chunk);
    }
    if (chunks.at(-1)?.type !== "tool-input-error") return [];
    const { errorText: _repaired, ...fields }: Record<string, unknown> = call.chunk;
    // The call's first chunk has decided whether the page shows it as a static or a dynamic tool. A
    // chunk of the other kind would make the page add a second part.
    const dynamic = chunks[0]?.["dynamic"];
    const chunk = { ...fields, type: "tool-input-available", toolName, dynamic };
    this.#message.calls.set(toolCallId, { ...call, chunk, isOpen: true });
    this.#serverTools.add(toolName);
    return [chunk];
  }

  /** Returns the chunks after which the page shows exactly these requests as waiting for staff. */
  markForStaff(requests: readonly [string, OpenApproval][]): UiChunk[] {
    const [before, after] = [this.#marked, new Map(requests)];
    this.#marked = after;
    return [...before, ...after].flatMap(([id, request]) => {
      this.#message.adopt(request.toolCallId, request);
      const call = this.#message.calls.get(request.toolCallId);
      if (!call?.isOpen || before.has(id) === after.has(id)) return [];
      const raftwork = { waitsForStaff: after.has(id) };
      const providerMetadata = { ...Object(call.chunk["providerMetadata"]), raftwork };
      return [{ ...call.chunk, input: asJson(request.input, {}), providerMetadata }];
    });
  }

  /**
   * Returns the chunks that announced the server's open calls other than `asked`, such as those
   * that `toolCallConcurrency` holds back.
   */
  async heldBack(asked: readonly { readonly toolCallId: unknown }[]): Promise<UiChunk[]> {
    const others = this.#message
      .open()
      .map(({ chunk }) => chunk)
      .filter((chunk) => !asked.some(({ toolCallId }) => toolCallId === chunk["toolCallId"]));
    if (others.length === 0) return [];
    // The recorded verdicts show which tools run on the server: a tool that the browser answers has
    // none.
    for await (const { value } of this.#run.history?.() ?? []) {
      const response = responseIn(value);
      if (response === null) continue;
      for (const [at, { toolName }] of callsOf(response).entries())
        if ("isStep" in Object(response.verdicts?.[at])) this.#serverTools.add(toolName);
    }
    return others.filter(({ toolName }) => this.#serverTools.has(toolName));
  }
}
