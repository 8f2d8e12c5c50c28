/**
 * A CommandForm is the log encoding of one command type. Each form is defined next to its command
 * and its validation (call-commands.ts, run-commands.ts, group-commands.ts and others), and
 * command.ts combines them.
 */

import { raftwork } from "../../gen/raftwork.js";
import { type MessageReader, MessageWriter } from "../../util/bytes/protobuf.ts";
import { ID_BYTES } from "../base/limits.ts";
import { type Fields, type MessageClass, messageCodec } from "../wire/message-codec.ts";
import { bytes, id, malformed, text } from "../wire/wire.ts";
import type { Command, Failure, Outcome, RunRef } from "./command.ts";
import { COMMANDS } from "./command-table.ts";
import { failureFromWire, failureToWire } from "./fields/failure-wire.ts";

type Wire = raftwork.Command.$Properties;
type Field = NonNullable<Wire["kind"]>;
type Own<F extends Field> = NonNullable<Wire[F]>;

/** Encoder and decoders of one command type. */
export interface CommandForm<C> {
  /** Writes the command's own message. */
  readonly encode: (command: C, writer: MessageWriter) => void;
  /** Decodes the command's own message. @throws {MalformedBytesError} if a field is invalid. */
  readonly decode: (own: MessageReader) => C;
  /** Extracts the command from a generated Command; null if that has another type. */
  readonly pick: (wire: Wire) => C | null;
}

/** One form for each type of a union of commands. */
export type FormsOf<C extends { readonly type: string }> = {
  readonly [Type in C["type"]]: CommandForm<Extract<C, { readonly type: Type }>>;
};

/** The lowest three bits of the tag of a nested message. */
const WIRE_TYPE_MESSAGE = 2;

/** Returns the tag of a command's field in the Command message. */
export function tagOf(type: Command["type"]): number {
  return COMMANDS[type].number * 8 + WIRE_TYPE_MESSAGE;
}

/** Encodes a Command message that has this one command. */
export function encodeWith<Type extends Command["type"]>(
  forms: Record<NoInfer<Type>, Pick<CommandForm<never>, "encode">>,
  command: { readonly type: Type },
): Uint8Array {
  const writer = MessageWriter.create().fork(tagOf(command.type));
  // The form of the command's type accepts it, which the compiler cannot see.
  forms[command.type].encode(command as never, writer);
  return writer.ldelim().finish();
}

/**
 * Creates a form from the command's field in the Command message, and the conversions
 * to and from its own message.
 */
export function commandForm<F extends Field, C>(
  field: F,
  codec: {
    /** The generated message class. */
    readonly message: MessageClass<Own<F>>;
    readonly toWire: (command: C) => Own<F>;
    readonly fromWire: (wire: Own<F>) => C;
  },
): CommandForm<C> {
  const { message, toWire, fromWire } = codec;
  return {
    encode: (command, writer) => void message.encode(toWire(command) as never, writer),
    decode: (own) => fromWire(message.decode(own)),
    pick: (wire) => {
      const own = wire[field];
      return own === null || own === undefined ? null : fromWire(own);
    },
  };
}

/**
 * Creates a form from the command's type, which is also the name of its message, and a
 * table of its fields.
 */
export function tableForm<
  Type extends Command["type"] & keyof typeof raftwork,
  C extends Extract<Command, { readonly type: Type }>,
>(
  type: Type,
  fields: NoInfer<Fields<Omit<C, "type">, Own<Uncapitalize<Type> & Field>>>,
): CommandForm<C> {
  const field = `${type.charAt(0).toLowerCase()}${type.slice(1)}` as Field;
  const message = raftwork[type] as MessageClass<Own<Field>>;
  const { toWire, fromWire } = messageCodec<object, object>(type, message, fields);
  return commandForm(field, {
    message,
    toWire,
    fromWire: (wire) => Object.assign({ type }, fromWire(wire)) as C,
  });
}

/** The table entries of the run that a run's own command belongs to. */
export const REF_FIELDS: Fields<RunRef, RunRef> = {
  workflowId: (wire, field) => text(wire, field) || malformed(field, "an id", '""'),
  runId: id,
};

/** Decodes the run that a run's own command belongs to. */
export function refFromWire(
  wire: { workflowId?: string | null | undefined; runId?: Uint8Array | null | undefined },
  command: string,
): RunRef {
  // Every step passes here, so the names of the fields are built only for an error.
  const { workflowId, runId } = wire;
  if (!workflowId) return malformed(`${command}.workflowId`, "an id", '""');
  return { workflowId, runId: runId?.length === ID_BYTES ? runId : id(runId, `${command}.runId`) };
}

/** Encodes an outcome as a `value` or `failure` field. */
export function outcomeToWire(
  outcome: Outcome,
): { value: Uint8Array } | { failure: raftwork.Failure.$Properties } {
  return outcome.type === "value"
    ? { value: outcome.payload }
    : { failure: failureToWire(outcome.failure) };
}

/** Decodes an outcome from the `value` and `failure` fields. */
export function outcomeFromWire(wire: OutcomeWire): Outcome {
  return wire.failure
    ? { type: "failure", failure: failureFromWire(wire.failure, 0) }
    : { type: "value", payload: bytes(wire.value, "outcome.value") };
}

interface OutcomeWire {
  value?: Uint8Array | null | undefined;
  failure?: raftwork.Failure.$Properties | null | undefined;
}

/** Decodes an operation key, which is never empty. */
export function keyFromWire(value: unknown, field: string): string {
  const key = text(value, field);
  return key === "" ? malformed(field, "an operation key", '""') : key;
}

/** Decodes a required failure. */
export function someFailure(
  wire: raftwork.Failure.$Properties | null | undefined,
  field: string,
): Failure {
  return wire ? failureFromWire(wire, 0) : malformed(field, "a failure", "none");
}
