/**
 * `inbox`: starts, signals and cancels as rows in the caller's transaction. Each call is one
 * statement with one text parameter, and reads nothing, so it works through any library and needs
 * only the privilege to insert.
 *
 * Invariant: a call hands its statement to the transaction before it returns, as a plain query
 * does, because a statement that follows a rollback commits by itself. So an asynchronous schema
 * answers after the insert. The leader validates every row again.
 */
import { type BulkStart, checkedItem, checkedStarts } from "../../api/clients/bulk-start.ts";
import type { KnownName, Named } from "../../api/clients/client.ts";
import { type SignalInput, signalRequest } from "../../api/clients/message-requests.ts";
import type {
  SignalOfStart,
  SignalOptions,
  StartArgs,
  StartOptions,
} from "../../api/clients/run.ts";
import type { SignalRequest } from "../../api/clients/service.ts";
import {
  type StartableWorkflow,
  type StartInput,
  startChoices,
  startOptions,
  startRequest,
} from "../../api/clients/start-request.ts";
import { describeValue, optionsObject } from "../../api/options.ts";
import {
  type AnyWorkflow,
  definitionDetails,
  type InputOf,
  type SignalsOf,
} from "../../api/workflows/definition.ts";
import {
  checkInterceptors,
  collectMetadata,
  type Interceptor,
} from "../../api/workflows/interceptors.ts";
import { decodeMetadata } from "../../api/workflows/metadata.ts";
import { activeTracing } from "../../engine/execution/base/tracing.ts";
import { InvalidArgumentError, PayloadTooLargeError } from "../../errors/index.ts";
import type { ExactValue } from "../../http-api/answers.ts";
import { exactOf } from "../../http-api/values.ts";
import { PAYLOAD_BYTES_MAX } from "../../model/base/limits.ts";
import { assertWellFormed, CANCEL_NAME } from "../../model/base/names.ts";
import { encodeChecked } from "../../model/values/payload-codec.ts";
import { silentLogger } from "../../util/base/logger.ts";
import { isThenable } from "../../util/base/thenable.ts";
import { type ByteSize, bytesOf } from "../../util/text/byte-text.ts";
import { checkSchema, checkUrlSchema, quoted, urlOfPool } from "../database/schema.ts";
import { checkKeys } from "../postgres-log.ts";
import { generateId } from "./generated-ids.ts";

/** Options of `inbox`. */
export interface InboxOptions {
  /**
   * The `schema` that the nodes pass to `postgresLog`. It is required for a pool whose URL selects
   * a schema.
   * @defaultValue "raftwork"
   */
  schema?: string | undefined;
  /**
   * Interceptors whose `metadata` functions are called for each start. The nodes do not call their
   * own for a start from the inbox.
   * @defaultValue none
   */
  interceptors?: readonly Interceptor[] | undefined;
  /**
   * Maximum size of an input or a payload. Set it to the `payloadBytesMax` of the nodes.
   * @defaultValue 1 MiB
   */
  payloadBytesMax?: ByteSize | undefined;
}

/**
 * The transaction or pool through which the inbox inserts its rows. It is an object with a method
 * `query`, as in `pg` and TypeORM, or a template tag that executes its statement.
 * docs/guide/inbox.md shows one for each library.
 */
export type InboxTransaction =
  | { query(text: string, values: string[]): PromiseLike<unknown> }
  | ((strings: TemplateStringsArray, value: string) => PromiseLike<unknown>);

/** A start that was inserted. */
export interface InboxStart {
  /**
   * Workflow id of the run. It is empty for a start that is debounced by its `queueKey`, because
   * that run is not known yet.
   */
  readonly workflowId: string;
}

type OptionsOf<W extends AnyWorkflow> = StartOptions & SignalOfStart<SignalsOf<W>>;

/**
 * Inserts starts, signals and cancellations as rows in your own transaction. After the commit, the
 * leader delivers each row exactly once. Every call passes on the errors of the database unchanged,
 * and rejects with InvalidArgumentError if `tx` is not an `InboxTransaction`.
 */
export interface Inbox {
  /**
   * Inserts the start of a run, and returns its workflow id. If you pass a definition, the input is
   * validated before the insert, or after it if the schema is asynchronous. If you pass a name,
   * only the leader validates it, at the delivery.
   *
   * @throws {ValidationError} if the input or a signal's payload does not match the definition's
   * schema.
   * @throws {UnserializableValueError} if the input cannot be stored.
   * @throws {PayloadTooLargeError} if the input exceeds `payloadBytesMax`.
   * @throws {InvalidArgumentError} for an unknown option or a value out of range.
   * @example
   * ```ts
   * const tx = await pool.connect();
   * try {
   *   await tx.query("begin");
   *   await tx.query("insert into orders (id) values ($1)", [order.id]);
   *   await inbox().startWorkflow(tx, processOrder, order, { workflowId: order.id });
   *   await tx.query("commit");
   * } catch (error) {
   *   await tx.query("rollback");
   *   throw error;
   * } finally {
   *   tx.release();
   * }
   * ```
   */
  startWorkflow<W extends AnyWorkflow | KnownName>(
    tx: InboxTransaction,
    workflow: W,
    ...args: StartArgs<InputOf<Named<W>>, OptionsOf<Named<W>>>
  ): Promise<InboxStart>;
  /**
   * Inserts many starts with one statement, and returns their workflow ids in the same order. If
   * one start is invalid, none is inserted, unless an asynchronous schema finds that: then roll
   * back, or the valid ones start.
   *
   * @throws the errors of `inbox.startWorkflow`, with the position of the invalid start in the
   * field `index`.
   * @throws {PayloadTooLargeError} if the starts together exceed 256 MiB.
   * @example
   * ```ts
   * const starts = [{ input: order, workflowId: order.id }];
   * await inbox().startWorkflows(pool, processOrder, starts);
   * ```
   */
  startWorkflows<W extends AnyWorkflow | KnownName>(
    tx: InboxTransaction,
    workflow: W,
    starts: readonly BulkStart<InputOf<Named<W>>, OptionsOf<Named<W>>>[],
  ): Promise<InboxStart[]>;
  /**
   * Inserts a signal. It goes to the run that has the workflow id when the row is delivered. If no
   * such run is active then, the leader refuses the row, which stays in the table with its error.
   *
   * @throws {UnserializableValueError} if the payload cannot be stored.
   * @throws {PayloadTooLargeError} if the payload exceeds `payloadBytesMax`.
   * @throws {InvalidArgumentError} for a malformed workflow id or name, or an unknown option.
   * @example
   * ```ts
   * await inbox().signal(pool, order.id, "paid", { cents: order.cents });
   * ```
   */
  signal(
    tx: InboxTransaction,
    workflowId: string,
    ...signal: [name: string, payload?: unknown, options?: SignalOptions]
  ): Promise<void>;
  /**
   * Inserts a cancellation. It goes to the run that has the workflow id when the row is delivered,
   * and does nothing if that run has ended. If there is no such run, the leader refuses the row,
   * which stays in the table with its error.
   *
   * @throws {InvalidArgumentError} for a malformed workflow id or reason, or an unknown option.
   * @example
   * ```ts
   * await inbox().cancel(pool, order.id, { reason: "the customer changed their mind" });
   * ```
   */
  cancel(
    tx: InboxTransaction,
    workflowId: string,
    options?: { reason?: string | undefined },
  ): Promise<void>;
}

interface Settings {
  readonly schema: string;
  readonly interceptors: readonly Interceptor[];
  readonly limitBytes: number;
}

/** A row. Neither column has a tab or a line break, so those separate them in the parameter. */
interface Row extends InboxStart {
  readonly body: string;
  /** Throws if the call is invalid. Returns a promise only if a schema is asynchronous. */
  readonly validate?: () => unknown;
}

/** Limit on the bodies of one call. A string cannot be much longer. */
const STATEMENT_BYTES_MAX = 256 * 1024 * 1024;
/** Stands in for a definition that only the nodes have. */
const UNKNOWN = { input: undefined, queue: { name: "" } };

/**
 * Returns the inbox of a cluster whose log is in PostgreSQL. With it, you start, signal or cancel a
 * run in the same transaction as your own writes. It opens no connection of its own, and also works
 * while no node is running, once the first node has created the tables.
 *
 * @throws {InvalidArgumentError} for an unknown option or a value out of range.
 * @example
 * ```ts
 * const { workflowId } = await inbox().startWorkflow(pool, processOrder, order);
 * ```
 */
export function inbox(options?: InboxOptions): Inbox {
  const known = ["schema", "interceptors", "payloadBytesMax"];
  checkKeys("inbox", options ?? {}, known);
  const { payloadBytesMax = PAYLOAD_BYTES_MAX, ...given } = options ?? {};
  const limitBytes = bytesOf(payloadBytesMax);
  if (!Number.isSafeInteger(limitBytes) || limitBytes < 1) {
    refuse(
      "inbox.payloadBytesMax",
      'bytes, or a size such as "4MiB"',
      describeValue(payloadBytesMax),
    );
  }
  const schema = checkSchema("inbox.schema", given.schema);
  const interceptors = checkInterceptors("inbox.interceptors", given.interceptors);
  const settings = { schema, interceptors, limitBytes };
  const insert = async (tx: InboxTransaction, rows: readonly Row[], validation?: unknown) => {
    // If the insert fails, its error is the one to report.
    const validated = Promise.resolve(validation);
    validated.catch(() => null);
    checkUrlSchema("inbox.schema", given.schema, urlOfPool(tx));
    await insertRows(tx, schema, rows);
    await validated;
  };
  return {
    startWorkflow: async (tx, workflow, ...[input, start]: unknown[]) => {
      const row = startRow(workflow, input, start as StartInput, settings);
      await insert(tx, [row], row.validate?.());
      return { workflowId: row.workflowId };
    },
    startWorkflows: async (tx, workflow, starts) => {
      const rows = startRows(workflow, starts, settings);
      await insert(tx, rows, validateFrom(0, rows));
      return rows.map(({ workflowId }) => ({ workflowId }));
    },
    signal: async (tx, workflowId, ...[name, payload, more]) => {
      assertWellFormed(workflowId, "signal: workflowId");
      const { signalId } = optionsObject("signal", more, { known: ["signalId"] });
      const checks = { call: "signal", workflowName: "", definition: undefined, limitBytes };
      // Without a definition there is no schema, and so no promise.
      const request = signalRequest({ name, payload, signalId }, checks) as SignalRequest;
      const [values, sent] = inOneForm([request.payload]);
      const body = JSON.stringify({ signal: { name, payload: sent, signalId }, values });
      await insert(tx, [{ workflowId, body }]);
    },
    cancel: async (tx, workflowId, more) => {
      assertWellFormed(workflowId, "cancel: workflowId");
      const { reason = "" } = optionsObject("cancel", more, { known: ["reason"] });
      if (reason !== "") assertWellFormed(reason, "cancel.reason");
      const body = JSON.stringify({ workflow: CANCEL_NAME, input: { reason } });
      await insert(tx, [{ workflowId, body }]);
    },
  };
}

async function insertRows(
  tx: InboxTransaction,
  schema: string,
  rows: readonly Row[],
): Promise<void> {
  const expected =
    "an object with query(text, values), or a tag that executes its statement and returns the result (docs/guide/inbox.md in the package has one for each library)";
  // Knex's transactions, and the tags of Drizzle and Kysely, are functions that only build
  // statements.
  if (typeof tx === "function" ? "raw" in tx : typeof tx?.query !== "function")
    refuse("inbox: tx", expected, `another value of type ${typeof tx}`);
  const parts = [
    `insert into ${quoted(schema)}.inbox (workflow_id, body) select nullif(split_part(line, chr(9), 1), ''), split_part(line, chr(9), 2)::json from unnest(string_to_array(`,
    "::text, chr(10))) with ordinality as given(line, place) order by place",
  ];
  if (rows.length === 0) return;
  const lines = rows.map(({ workflowId, body }) => `${workflowId}\t${body}`).join("\n");
  const result: unknown =
    typeof tx === "function"
      ? tx(Object.assign([...parts], { raw: parts }), lines)
      : tx.query(parts.join("$1"), [lines]);
  // A tag that only builds a statement would lose the rows without an error.
  if (!isThenable(result)) refuse("inbox: tx", expected, "one that returns no promise");
  const answer = await result;
  const isBuilder = ["execute", "getSQL"].some((method) => method in Object(answer));
  if (typeof tx === "function" && (answer === undefined || isBuilder))
    refuse("inbox: tx", expected, "one that returns no result");
}

function startRows(workflow: AnyWorkflow | string, given: unknown, settings: Settings): Row[] {
  const field = "startWorkflows: starts";
  let actualBytes = 0;
  return Array.from(checkedStarts(given), (start, index) => {
    let row: Row;
    try {
      const { input, ...options } = checkedItem(start);
      row = startRow(workflow, input, options, settings);
    } catch (error) {
      return failAt(index, error);
    }
    actualBytes += Buffer.byteLength(row.body);
    if (actualBytes <= STATEMENT_BYTES_MAX) return row;
    throw new PayloadTooLargeError({ field, limitBytes: STATEMENT_BYTES_MAX, actualBytes });
  });
}

/**
 * Validates the rows from an index on. Returns a promise only if a schema is asynchronous, which
 * checks one start at a time, because it may query a service.
 */
function validateFrom(first: number, rows: readonly Row[]): Promise<void> | undefined {
  for (let index = first; index < rows.length; index += 1) {
    try {
      const result = rows[index]?.validate?.();
      if (!(result instanceof Promise)) continue;
      return result.then(
        () => validateFrom(index + 1, rows),
        (error: unknown) => failAt(index, error),
      );
    } catch (error) {
      failAt(index, error);
    }
  }
  return undefined;
}

function failAt(index: number, error: unknown): never {
  throw Object.assign(Object(error) as Error, { index });
}

/**
 * Checks a start as a node does. The row gets the values as they were passed, so that a schema
 * transforms them only once.
 */
function startRow(
  workflow: AnyWorkflow | string,
  input: unknown,
  given: StartInput | undefined,
  { interceptors, limitBytes }: Settings,
): Row {
  const options = startOptions(given, input);
  const isNamed = typeof workflow === "string";
  for (const key of ["callTimeout", "abortSignal", "version"] as const) {
    if (options[key] === undefined || (key === "version" && isNamed)) continue;
    const expected = key === "version" ? "omitted with a definition" : "omitted in the inbox";
    refuse(`startWorkflow.${key}`, expected, describeValue(options[key]));
  }
  const { name, version } = isNamed
    ? { name: workflow, version: options.version }
    : { ...workflow };
  assertWellFormed(name, "startWorkflow: the workflow");
  const definition = isNamed ? undefined : definitionDetails(workflow);
  const choices = startChoices(options, limitBytes, collectMetadata(interceptors, undefined));
  const { signal, ifRunning, ifClosed, queueKey, priority } = options;
  const { debounce } = choices.timing;
  const [values, sentInput, attributes, memo, payload] = inOneForm([
    encodeChecked(input, { field: "input", limitBytes }).payload,
    choices.attributes,
    choices.memo,
    signal && encodeChecked(signal.payload, { field: "signal.payload", limitBytes }).payload,
  ]);
  const body = JSON.stringify({
    workflow: name,
    version,
    input: sentInput,
    signal: signal && ({ ...signal, payload } satisfies SignalInput),
    ifRunning,
    ifClosed,
    runTimeout: choices.runTimeoutMs,
    startDelay: choices.startDelayMs || undefined,
    queueKey,
    priority,
    debounce: debounce ? { wait: debounce.debounceMs, maxWait: debounce.debounceMaxMs } : undefined,
    attributes,
    memo,
    metadata: choices.metadata && decodeMetadata(choices.metadata),
    values,
    trace: activeTracing(silentLogger)?.activeHeaders(),
  });
  const { input: schema, queue } = definition ?? UNKNOWN;
  const checked: StartableWorkflow = {
    name,
    version: 0,
    input: schema,
    queue,
    runTimeoutMs: 0,
    retentionMs: null,
  };
  const checks = { call: "startWorkflow.signal", workflowName: name, definition, limitBytes };
  const workflowId = choices.workflowId ?? (debounce ? "" : generateId());
  const parts = { choices, payloadBytesMax: limitBytes, uuid: () => workflowId };
  const start = (valid: SignalRequest | undefined) =>
    startRequest(checked, input, { ...parts, signal: valid });
  const validate = (): unknown => {
    const request = signal && signalRequest(signal, checks);
    return request instanceof Promise ? request.then(start) : start(request);
  };
  return { workflowId, body, validate };
}

/**
 * Returns payloads as plain JSON if none of them needs the exact form, after the name of the form.
 */
function inOneForm(
  payloads: readonly (Uint8Array | undefined)[],
): [form: "exact" | undefined, ...values: unknown[]] {
  const values = payloads.map((one) => one && (exactOf(one) as ExactValue | undefined));
  const isPlain = values.every((one) => one === undefined || Object.keys(one).length === 1);
  return isPlain ? [undefined, ...values.map((one) => one?.json)] : ["exact", ...values];
}

function refuse(field: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field, expected, found });
}
