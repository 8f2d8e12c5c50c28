/**
 * Durable promises, which are settled from outside the function: creating them, settling them from
 * a run, and their ids.
 *
 * An id that has been handed out, as in an approval email, is a "link". A fork can inherit the
 * links of its source, so that they settle the fork's promises.
 */

import { createHash, timingSafeEqual } from "node:crypto";
import { describeValue, optionsObject } from "../../../api/options.ts";
import { checkSchema, type StandardSchemaV1 } from "../../../api/values/standard-schema.ts";
import type { DurablePromise } from "../../../api/workflows/promise.ts";
import {
  InvalidArgumentError,
  PromiseNotFoundError,
  PromiseSettledError,
} from "../../../errors/index.ts";
import { assertWellFormed } from "../../../model/base/names.ts";
import { isPromiseKey, parseOperationKey } from "../../../model/base/operation-key.ts";
import { STUB_CODEC } from "../../../model/commands/archive-commands.ts";
import {
  type ChildEnded,
  type Command,
  ID_BYTES,
  type Outcome,
  type PromiseSettled,
  type Sent,
} from "../../../model/commands/command.ts";
import { failureOf } from "../../../model/failures/failure.ts";
import { decodeHead, decodeRunEvent, decodeRunRecord } from "../../../model/runs/run-record.ts";
import { headKey, historyKey, type RunName, runKey } from "../../../model/state/state-keys.ts";
import { type RowSource, readValue } from "../../../model/state/state-rows.ts";
import { decodePayload } from "../../../model/values/payload-codec.ts";
import type { Duration } from "../../../util/text/duration.ts";
import { NEVER, type Operation, type SendOrigin } from "../operations/operation.ts";
import type { Operations } from "../operations/operation-table.ts";
import { countedAs } from "../operations/scope.ts";
import { checkSent, encodedNow } from "./other-runs.ts";
import { type ScopeOperations, waitWork } from "./scope-operations.ts";
import { sendIds } from "./send-ids.ts";
import { waitEnded } from "./wait-times.ts";

/** Options of `ctx.promise`. */
export interface PromiseOptions {
  readonly timeout?: Duration | undefined;
  readonly schema?: StandardSchemaV1 | undefined;
}

/**
 * The schemas that `promiseSchemasOf` returns, by the run's operation table. A run without such a
 * promise has no entry.
 */
const schemas = new WeakMap<Operations, Map<string, StandardSchemaV1>>();

/**
 * Returns the schemas of the promises that no caller has settled, by key. A value is validated
 * against its schema before it is proposed.
 */
export function promiseSchemasOf(
  operations: Operations,
): ReadonlyMap<string, StandardSchemaV1> | undefined {
  return schemas.get(operations);
}

/** Implements `ctx.promise`: creates a wait, and the id with which others settle it. */
export function makePromise<T>(
  calls: ScopeOperations,
  name: string,
  options: PromiseOptions | undefined,
): DurablePromise<T> {
  assertWellFormed(name, "ctx.promise: name");
  const field = "ctx.promise: options";
  const { timeout, ...rest } = optionsObject(field, options, { known: ["timeout", "schema"] });
  const schema = checkSchema(rest.schema, `${field}.schema`);
  const work = waitWork(
    calls.executor,
    "ctx.promise",
    timeout === undefined ? undefined : { timeout },
  );
  const { operations, run } = calls.executor;
  // Drop the schema once a caller has settled the promise. After a timeout or a cancellation it is
  // still needed, because the promise's id may yet settle a fork of this run.
  const forget = (value?: unknown): unknown => {
    schemas.get(operations)?.delete(key);
    return value;
  };
  const settled = (wait: Operation): void => waitEnded(calls.executor, wait);
  const hooks = { settled, ...(schema && { map: forget, failed: forget }) };
  const { key, promise }: Operation = calls.create(countedAs("promise", name), {
    name,
    work,
    hooks,
  });
  operations.promised(key);
  if (schema !== undefined)
    schemas.set(
      operations,
      (schemas.get(operations) ?? new Map<string, StandardSchemaV1>()).set(key, schema),
    );
  const id = promiseId(run, key, schema !== undefined);
  return Object.freeze({
    id,
    get value(): Promise<T> {
      const isSpinning = calls.scope.cancelledBy !== null && !calls.executor.mayRefuse();
      return isSpinning ? NEVER : (promise as Promise<T>);
    },
  });
}

/**
 * Implements `ctx.resolvePromise`. The value is encoded at the call, so later changes to it are not
 * sent.
 */
export function resolveOther(calls: ScopeOperations, id: string, value: unknown): Promise<void> {
  const field = "ctx.resolvePromise: value";
  const { payloadBytesMax: limitBytes } = calls.executor.settings;
  const encoded = encodedNow(value, { field, limitBytes });
  return settle(calls, id, () => {
    const payload = encoded();
    // A value that cannot be decoded again must not reach the log.
    decodePayload(payload, field);
    return { type: "value", payload };
  });
}

/** Implements `ctx.rejectPromise`: sends the error to the run that made the promise. */
export function rejectOther(calls: ScopeOperations, id: string, error: unknown): Promise<void> {
  const outcome: Outcome = { type: "failure", failure: failureOf(error) };
  return settle(calls, id, () => outcome);
}

/** Settles a promise of this run or another. The leader calls `outcomeOf`. */
function settle(calls: ScopeOperations, id: string, outcomeOf: () => Outcome): Promise<void> {
  const promise = parsePromiseId(id, "the id of the promise");
  const { workflowId, runNumber, key: promiseKey } = promise;
  const prepare = async ({ run, key, owner }: SendOrigin): Promise<PromiseSettled> => {
    // A missing run is not just late: the id reached this function through the log, so the start of
    // the run that made it is applied.
    if (!isPromiseRetained(promise, owner.state)) throw new PromiseNotFoundError();
    const { requestId } = sendIds(run.runId, key);
    const settled = { type: "PromiseSettled", workflowId, runNumber, requestId } as const;
    const outcome = promise.hasSchema
      ? await owner.checkSettlement(promise, outcomeOf())
      : outcomeOf();
    return { ...settled, key: promiseKey, outcome };
  };
  const answered = (event: Sent | ChildEnded): void => {
    if (event.type === "Sent" && event.outcome === "repeated") {
      throw new PromiseSettledError({ workflowId, key: promiseKey });
    }
    const { historyLimits } = calls.executor.call;
    const call = `settlement of ${promiseKey}`;
    checkSent(event, { workflowId, runNumber, workflow: null, call, historyLimits });
  };
  const name = parseOperationKey(promiseKey).name ?? "";
  const work = { type: "send", child: null, prepare, retries: promise.hasSchema } as const;
  const operation = calls.create(countedAs("send", name), { name, work, hooks: { answered } });
  return operation.promise as Promise<void>;
}

// A promise id is safe to put in a URL. It names the run and the promise's key, and has a token
// that proves that the run made it.
//
// Invariant: the id of one promise does not allow forging another. The token is derived from the
// run id, which no promise id reveals. The token also covers the mark of a schema, so a caller
// cannot skip the check by removing it.

/** A parsed promise id. */
export interface NamedPromise extends RunName {
  readonly key: string;
  readonly token: Uint8Array;
  /**
   * True if a value must be checked against a schema, which only the run's function has. Releases
   * without that check refuse the id.
   */
  readonly hasSchema: boolean;
}

const PREFIX = "rwp_";
const FORM = /^rwp_[\w-]+$/;
/**
 * Separates the parts of an id. It needs no escaping, because it cannot occur in a name or a
 * workflow id.
 */
const SEPARATOR = "\u0000";
const SCHEMA_MARK = "s";

/** Builds the id of a run's promise. */
export function promiseId(
  run: RunName & { readonly runId: Uint8Array },
  key: string,
  hasSchema: boolean,
): string {
  const name = [run.runNumber, key, run.workflowId, ...(hasSchema ? [SCHEMA_MARK] : [])].join(
    SEPARATOR,
  );
  const bytes = Buffer.concat([tokenOf(run.runId, key, hasSchema), Buffer.from(name)]);
  return PREFIX + bytes.toString("base64url");
}

/**
 * Parses a promise id.
 * @throws {InvalidArgumentError} when `promiseId` did not produce it.
 */
export function parsePromiseId(id: string, field: string): NamedPromise {
  const input: unknown = id;
  if (typeof input === "string" && FORM.test(input)) {
    const bytes = Buffer.from(input.slice(PREFIX.length), "base64url");
    const parts = bytes.toString("utf8", ID_BYTES).split(SEPARATOR);
    const [number = "", key = "", workflowId = ""] = parts;
    const runNumber = Number(number);
    const hasSchema = parts[3] === SCHEMA_MARK;
    if (parts.length === (hasSchema ? 4 : 3) && Number.isSafeInteger(runNumber) && runNumber > 0) {
      const token = bytes.subarray(0, ID_BYTES);
      if (isPromiseKey(key) && workflowId !== "")
        return { workflowId, runNumber, key, token, hasSchema };
    }
  }
  throw new InvalidArgumentError({
    field,
    expected: "the whole id of a promise, as ctx.promise gives it",
    // Omit the text: a reader of the logs could reconstruct the id from it.
    found:
      typeof input === "string" ? `a text of ${input.length} characters` : describeValue(input),
  });
}

/**
 * True if the id's token is genuine, and its run is still stored or has a fork that inherited its
 * links.
 */
export function isPromiseRetained(promise: NamedPromise, state: RowSource): boolean {
  const { key, token, hasSchema } = promise;
  const record = readValue(state, runKey(promise), decodeRunRecord);
  const runId = record?.runId ?? linkedRunId(promise, state);
  return runId !== undefined && timingSafeEqual(tokenOf(runId, key, hasSchema), token);
}

/**
 * Returns the run id of a deleted run, to check a token with. It is known only if the newest run is
 * a fork that inherited its links.
 */
function linkedRunId({ workflowId, runNumber }: RunName, state: RowSource): Uint8Array | undefined {
  const head = readValue(state, headKey(workflowId), decodeHead);
  const decode = (row: Uint8Array): Command =>
    decodeRunEvent(0, row, { group: 0, index: 0 }).command;
  if (head === undefined) return undefined;
  const newest = { workflowId, runNumber: head.runNumber };
  const stub = readValue(state, runKey(newest), decodeRunRecord)?.stub;
  const start = stub ? STUB_CODEC.decode(stub) : readValue(state, historyKey(newest, 0), decode);
  const inherited = start && "forkedFrom" in start ? start.forkedFrom?.inherited : undefined;
  return inherited?.linkedIds[inherited.linkedRuns.indexOf(runNumber)];
}

function tokenOf(runId: Uint8Array, key: string, hasSchema: boolean): Uint8Array {
  const signed = hasSchema ? key + SEPARATOR + SCHEMA_MARK : key;
  return createHash("sha256").update(runId).update(signed).digest().subarray(0, ID_BYTES);
}
