/**
 * Elsewhere is what other nodes have registered and this one has not: so that a run of it can be started here. The schema of its input
 * is there, too, so the input is checked there before anything is written.
 */
import type { CallBounds } from "../api/service.ts";
import { withValidated } from "../api/standard-schema.ts";
import {
  ValidationError,
  type ValidationIssue,
  WorkflowNotRegisteredError,
} from "../errors/index.ts";
import { raftwork } from "../gen/raftwork.js";
import type { Failure } from "../model/command.ts";
import { errorOf, failureOf } from "../model/failure.ts";
import { failureFromWire, failureToWire } from "../model/failure-wire.ts";
import { decodePayload, encodePayload } from "../model/payload-codec.ts";
import type { Published } from "../model/published.ts";
import {
  bytes,
  choice,
  decodeWith,
  name,
  someUint64,
  text,
  uint32,
  uint64,
} from "../model/wire.ts";
import type { Transport } from "../transport/transport.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { Registry } from "../workflow/execution/registry.ts";
import type { Catalog } from "./cluster-group.ts";
import type { MemberGroup } from "./membership.ts";
import { METHODS } from "./messages.ts";

/** A version of a workflow. */
export interface WorkflowVersion {
  readonly name: string;
  readonly version: number;
}

/** A start whose input has been checked where the definition is. */
export interface PreparedStart {
  /** What the schema has made of it; an encoded payload. */
  readonly input: Uint8Array;
  readonly runTimeoutMs: number;
  readonly retentionMs: number | null;
  /** Where its runs wait to begin; null when they do not. */
  readonly queue: string | null;
  /** What is left of the call's time, in ms. */
  readonly leftMs: number;
}

/** What other nodes have registered, as far as they have published it. */
export interface RemoteDefinitions {
  versionsOf(name: string): readonly number[];
  /**
   * Lets a node that has the definition check an encoded input.
   *
   * @throws {ValidationError} when it does not fit the schema there.
   * @throws {PayloadTooLargeError} @throws {UnserializableValueError} when what the schema makes of it cannot be kept.
   * @throws {WorkflowNotRegisteredError} when nobody has it any more.
   * @throws {PeerUnreachableError} @throws {CallTimeoutError} when none that has it answers.
   */
  prepare(workflow: WorkflowVersion, input: Uint8Array, bounds: CallBounds): Promise<PreparedStart>;
}

/** What members have published. */
export interface PublishedGroup extends Pick<MemberGroup, "members"> {
  published(nodeId: string): Published | undefined;
}

/** What it stands on. */
export interface RemoteRegistryOptions {
  readonly nodeId: string;
  readonly group: PublishedGroup;
  readonly transport: Transport;
  readonly scheduler: Scheduler;
  /** Whether a node can be reached now. */
  readonly isConnected: (nodeId: string) => boolean;
}

/** The definitions of other members. */
export class RemoteRegistry implements RemoteDefinitions {
  readonly #options: RemoteRegistryOptions;

  constructor(options: RemoteRegistryOptions) {
    this.#options = options;
  }

  versionsOf(name: string): readonly number[] {
    return remoteVersions(name, this.#options);
  }

  async prepare(
    workflow: WorkflowVersion,
    input: Uint8Array,
    { timeoutMs, abortSignal }: CallBounds,
  ): Promise<PreparedStart> {
    const { transport, scheduler } = this.#options;
    const deadline = scheduler.now() + timeoutMs;
    const payload = encodePrepare({ ...workflow, input });
    let failure: unknown = new WorkflowNotRegisteredError(workflow);
    const asked = this.#others().filter((nodeId) =>
      versionsAt(nodeId, workflow.name, this.#options.group).includes(workflow.version),
    );
    for (const [at, nodeId] of asked.entries()) {
      // One that does not answer leaves time for those behind it.
      const shareMs = Math.max(1, (deadline - scheduler.now()) / (asked.length - at));
      try {
        const call = { payload, timeoutMs: shareMs, abortSignal };
        const answer = decodePrepareAnswer(await transport.call(nodeId, METHODS.prepare, call));
        const leftMs = Math.max(0, deadline - scheduler.now());
        if (answer.type === "prepared") return { ...answer, leftMs };
        if (answer.type === "invalid") failure = new ValidationError({ ...answer, field: "input" });
        // Another one may have larger limits.
        if (answer.type === "refused") failure = errorOf(answer.failure);
      } catch (error) {
        if (abortSignal?.aborted === true) throw error;
        failure = error;
      }
      if (failure instanceof ValidationError) break;
    }
    throw failure;
  }

  /** Those first that can be reached. */
  #others(): string[] {
    const { isConnected } = this.#options;
    return othersOf(this.#options).sort(
      (one, other) => Number(isConnected(other)) - Number(isConnected(one)),
    );
  }
}

/** Versions of a workflow that other members than `nodeId` have published. */
export function remoteVersions(
  name: string,
  from: { readonly nodeId: string; readonly group: PublishedGroup },
): readonly number[] {
  return othersOf(from).flatMap((nodeId) => versionsAt(nodeId, name, from.group));
}

function othersOf(from: { readonly nodeId: string; readonly group: PublishedGroup }): string[] {
  const members = from.group.members().members.map(({ nodeId }) => nodeId);
  return members.filter((nodeId) => nodeId !== from.nodeId);
}

function versionsAt(nodeId: string, name: string, group: PublishedGroup): readonly number[] {
  const { workflows = [] } = group.published(nodeId) ?? {};
  return workflows.find((one) => one.name === name)?.versions ?? [];
}

/** What this node can run, of values up to so many bytes. */
export function localCatalog(options: {
  readonly registry: Registry;
  readonly payloadBytesMax: number;
}): Catalog {
  return {
    published: () => options.registry.published(),
    prepare: async (request) => takePrepare(request, options),
  };
}

/**
 * Checks the input of a start for another node.
 *
 * @throws {MalformedBytesError} when the bytes are none.
 */
async function takePrepare(
  encoded: Uint8Array,
  { registry, payloadBytesMax: limitBytes }: { registry: Registry; payloadBytesMax: number },
): Promise<Uint8Array> {
  const { name, version, input } = decodePrepare(encoded);
  const registered = registry.get(name, version);
  if (registered === undefined) return encodePrepareAnswer({ type: "notRegistered" });
  const { runTimeoutMs, retentionMs, queue } = registered;
  let answer: PrepareAnswer;
  try {
    const field = "input";
    const value = await withValidated(
      { schema: registered.input, field },
      decodePayload(input, field),
      (valid) => valid,
    );
    const made = encodePayload(value, { field, limitBytes });
    const rest = { runTimeoutMs, retentionMs, queue: queue?.name ?? null };
    answer = { type: "prepared", input: made, ...rest };
  } catch (error) {
    // Whoever started it is told what is wrong, as where it is registered.
    answer =
      error instanceof ValidationError
        ? { type: "invalid", issues: error.issues }
        : { type: "refused", failure: failureOf(error) };
  }
  return encodePrepareAnswer(answer);
}

// What is asked of a node that has a definition before a run of it is started elsewhere, to bytes and back.

/** An input to be checked. */
export interface PrepareRequest {
  readonly name: string;
  readonly version: number;
  /** An encoded payload. */
  readonly input: Uint8Array;
}

/** What became of it. */
export type PrepareAnswer =
  | {
      readonly type: "prepared";
      /** An encoded payload. */
      readonly input: Uint8Array;
      /** 0 for none. */
      readonly runTimeoutMs: number;
      /** Null for what the leader's options say. */
      readonly retentionMs: number | null;
      /** Where runs of the workflow wait to begin; null when they do not. */
      readonly queue: string | null;
    }
  | { readonly type: "notRegistered" }
  | { readonly type: "invalid"; readonly issues: readonly ValidationIssue[] }
  /** What the schema has made of it cannot be kept, or it threw. */
  | { readonly type: "refused"; readonly failure: Failure };

/** Issues of one input that are told to another node: an answer has to fit a frame. */
const ISSUES_MAX = 256;
/** Characters of the words of one issue, and of its path. */
const WORDS_MAX = 1024;
const HALF = /\p{Surrogate}/gu;
const OUTCOMES: readonly PrepareAnswer["type"][] = [
  "prepared",
  "notRegistered",
  "invalid",
  "refused",
];

/** The bytes of a request. */
export function encodePrepare(request: PrepareRequest): Uint8Array {
  return raftwork.PrepareRequest.encode(request).finish();
}

/** Reads a request; `input` is a view. @throws {MalformedBytesError} */
export function decodePrepare(encoded: Uint8Array): PrepareRequest {
  const wire = decodeWith("PrepareRequest", () => raftwork.PrepareRequest.decode(encoded));
  return {
    name: name(wire.name, "PrepareRequest.name"),
    version: uint32(wire.version, "PrepareRequest.version"),
    input: bytes(wire.input, "PrepareRequest.input"),
  };
}

/** The bytes of an answer. */
export function encodePrepareAnswer(answer: PrepareAnswer): Uint8Array {
  const outcome = OUTCOMES.indexOf(answer.type);
  if (answer.type === "refused") {
    const failure = failureToWire(answer.failure);
    return raftwork.PrepareAnswer.encode({ outcome, failure }).finish();
  }
  const { type: _, ...rest } = answer;
  const issues = "issues" in answer ? issueRecords(answer.issues) : [];
  return raftwork.PrepareAnswer.encode({ outcome, ...rest, issues }).finish();
}

/** As many as are told, and how many there are beside them: an input of a million items may have as many issues. */
function issueRecords(issues: readonly ValidationIssue[]): ValidationIssue[] {
  const told = issues.slice(0, ISSUES_MAX).map(issueRecord);
  const untold = issues.length - told.length;
  return untold === 0 ? told : [...told, { message: `${untold} more issues`, path: "" }];
}

function issueRecord({ message, path }: ValidationIssue): ValidationIssue {
  return { message: told(message), path: told(path) };
}

/** The words of a schema and the keys of an input may have half a character in them, which every decoder would refuse. */
function told(words: string): string {
  const cut = words.length > WORDS_MAX ? `${words.slice(0, WORDS_MAX)}…` : words;
  return cut.replace(HALF, "\ufffd");
}

/** Reads an answer. @throws {MalformedBytesError} */
export function decodePrepareAnswer(encoded: Uint8Array): PrepareAnswer {
  const wire = decodeWith("PrepareAnswer", () => raftwork.PrepareAnswer.decode(encoded));
  const type = choice(OUTCOMES, wire.outcome, "PrepareAnswer.outcome");
  switch (type) {
    case "prepared":
      return {
        type,
        input: bytes(wire.input, "PrepareAnswer.input"),
        runTimeoutMs: uint64(wire.runTimeoutMs, "PrepareAnswer.runTimeoutMs"),
        retentionMs: someUint64(wire.retentionMs, "PrepareAnswer.retentionMs"),
        queue: text(wire.queue, "PrepareAnswer.queue") || null,
      };
    case "invalid":
      return {
        type,
        issues: (wire.issues ?? []).map(({ message, path }) => ({
          message: text(message, "PrepareAnswer.issues.message"),
          path: text(path, "PrepareAnswer.issues.path"),
        })),
      };
    case "refused":
      return { type, failure: failureFromWire(wire.failure ?? {}, 0) };
    default:
      return { type };
  }
}
