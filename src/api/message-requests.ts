/** Makes requests of signals: those that a handle sends, and those that come with a start. */

import { InvalidArgumentError } from "../errors/index.ts";
import { assertWellFormed } from "../model/names.ts";
import { encodeChecked } from "../model/payload-codec.ts";
import type { DefinitionDetails } from "./definition.ts";
import { type Signals, signalSchema } from "./messages.ts";
import type { SignalRequest } from "./service.ts";
import { type StandardSchemaV1, withValidated } from "./standard-schema.ts";

/** A signal as its sender gives it. */
export interface GivenSignal {
  readonly name: string;
  readonly payload?: unknown;
  readonly signalId?: string | undefined;
}

/** What a signal is checked by. */
interface SignalChecks {
  /** The call, as messages name it. */
  readonly call: string;
  /** Name of the workflow, and what it declares, as far as that is known. */
  readonly workflowName: string;
  readonly definition: Pick<DefinitionDetails, "signals"> | undefined;
  readonly limitBytes: number;
}

/**
 * Checks a signal and encodes its payload. A promise only for an asynchronous schema.
 *
 * @throws {InvalidArgumentError} when the workflow declares its signals, and this is none of them.
 * @throws {ValidationError} when the payload does not fit its schema.
 */
export function signalRequest(
  { name, payload, signalId }: GivenSignal,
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

// Checks what a caller gives to a query or an update, and encodes it.

/**
 * Returns the encoded input of a query or an update.
 *
 * @throws {InvalidArgumentError} when the name is none, or when there is more than one input.
 * @throws {UnserializableValueError} or {PayloadTooLargeError} when the input cannot be sent.
 */
export function messageInput(
  call: "query" | "update",
  name: string,
  { given, limitBytes }: { readonly given: readonly unknown[]; readonly limitBytes: number },
): Uint8Array {
  assertWellFormed(name, `${call}: name`);
  const field = `input of ${call} ${JSON.stringify(name)}`;
  if (given.length > 1) {
    const expected = "one value at most; put several into an object";
    throw new InvalidArgumentError({ field, expected, found: `${given.length} values` });
  }
  return encodeChecked(given[0], { field, limitBytes }).payload;
}

/**
 * Returns the schema that a workflow declares for a signal; undefined when there is none.
 *
 * @throws {InvalidArgumentError} when the workflow declares its signals, and this is none of them.
 */
export function declaredSchema(
  signalName: string,
  { workflowName, signals }: { readonly workflowName: string; readonly signals: Signals | null },
): StandardSchemaV1 | undefined {
  const names = Object.keys(signals ?? {});
  if (signals === null || names.length === 0) return undefined;
  const declaration = Object.hasOwn(signals, signalName) ? signals[signalName] : undefined;
  if (declaration !== undefined) return signalSchema(declaration);
  throw new InvalidArgumentError({
    field: "signal: name",
    expected: `a signal that workflow ${JSON.stringify(workflowName)} declares: ${names.join(", ")}`,
    found: JSON.stringify(signalName),
  });
}
