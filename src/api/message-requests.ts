/** Validates and encodes signals, including those sent with a start, and the input of queries and updates. */

import { InvalidArgumentError } from "../errors/index.ts";
import { assertWellFormed } from "../model/base/names.ts";
import { encodeChecked } from "../model/values/payload-codec.ts";
import type { DefinitionDetails } from "./definition.ts";
import { messageSchema, type Signals } from "./messages.ts";
import type { SignalRequest } from "./service.ts";
import { type StandardSchemaV1, withValidated } from "./standard-schema.ts";

/** A signal as the caller passes it. */
export interface SignalInput {
  readonly name: string;
  readonly payload?: unknown;
  readonly signalId?: string | undefined;
}

/** Context for validating a signal. */
interface SignalChecks {
  /** Name of the call, for error messages. */
  readonly call: string;
  /** Name of the workflow and its declared signals, if known. */
  readonly workflowName: string;
  readonly definition: Pick<DefinitionDetails, "signals"> | undefined;
  readonly limitBytes: number;
}

/**
 * Validates a signal and encodes its payload. Returns a promise only for an asynchronous schema.
 * @throws {InvalidArgumentError} if the workflow declares signals, but not this one.
 * @throws {ValidationError} if the payload does not match its schema.
 */
export function signalRequest(
  { name, payload, signalId }: SignalInput,
  checks: SignalChecks,
): SignalRequest | Promise<SignalRequest> {
  assertWellFormed(name, `${checks.call}: name`);
  if (signalId !== undefined) assertWellFormed(signalId, `${checks.call}.signalId`);
  const field = `signal ${JSON.stringify(name)}`;
  const { limitBytes } = checks;
  const { workflowName, definition } = checks;
  const signals = definition?.signals ?? null;
  const schema = declaredSchema(name, { workflowName, signals });
  return withValidated({ schema, field }, payload ?? null, (checked) => {
    // A value that cannot be decoded again must not reach the log.
    const encoded = encodeChecked(checked ?? null, { field, limitBytes });
    return { name, payload: encoded.payload, signalId: signalId ?? null };
  });
}

/**
 * Returns the encoded input of a query or an update.
 * @throws {InvalidArgumentError} if the name is invalid or there is more than one input.
 * @throws {UnserializableValueError} or {PayloadTooLargeError} if the input cannot be sent.
 */
export function messageInput(
  call: "query" | "update",
  name: string,
  { args, limitBytes }: { readonly args: readonly unknown[]; readonly limitBytes: number },
): Uint8Array {
  assertWellFormed(name, `${call}: name`);
  const field = `input of ${call} ${JSON.stringify(name)}`;
  if (args.length > 1) {
    const expected = "one value at most; put several into an object";
    throw new InvalidArgumentError({ field, expected, found: `${args.length} values` });
  }
  return encodeChecked(args[0], { field, limitBytes }).payload;
}

/**
 * Returns the schema that a workflow declares for a signal; undefined if there is none.
 * @throws {InvalidArgumentError} if the workflow declares signals, but not this one.
 */
export function declaredSchema(
  signalName: string,
  { workflowName, signals }: { readonly workflowName: string; readonly signals: Signals | null },
): StandardSchemaV1 | undefined {
  const names = Object.keys(signals ?? {});
  if (signals === null || names.length === 0) return undefined;
  const declaration = Object.hasOwn(signals, signalName) ? signals[signalName] : undefined;
  if (declaration !== undefined) return messageSchema(declaration);
  throw new InvalidArgumentError({
    field: "signal: name",
    expected: `a signal that workflow ${JSON.stringify(workflowName)} declares: ${names.join(", ")}`,
    found: JSON.stringify(signalName),
  });
}
