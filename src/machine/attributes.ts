/**
 * Attributes of runs, and the keys by which a run is found with them. They stay when it ends, and go with its record.
 *
 * Invariant: each value that the row of a run has is one key among `attribute/`, and nothing else is there.
 */
import {
  type Attribute,
  attributesKey,
  decodeAttributes,
  encodeAttributes,
  keysOfAttribute,
} from "../model/attribute.ts";
import type { AttributesSet } from "../model/command.ts";
import { RUN_FLAGS } from "../model/run-record.ts";
import type { RunName } from "../model/state-keys.ts";
import { type RowSource, readValue } from "../model/state-rows.ts";
import type { MachineRun } from "./active-runs.ts";
import { APPLIED, type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import type { CommandResult } from "./effects.ts";
import { appendEvent, type Entry, putRunRecord } from "./run-events.ts";

/** A run, as its attributes know it. */
type AttributedRun = RunName & { readonly startedAt: number; readonly flags: number };

/** The attributes of a run, hidden ones among them. */
export function attributesOf(source: RowSource, run: AttributedRun): readonly Attribute[] {
  if ((run.flags & RUN_FLAGS.hasAttributes) === 0) return [];
  return readValue(source, attributesKey(run), decodeAttributes) ?? [];
}

/** Gives a run that begins its attributes. Its record is written afterwards. */
export function giveAttributes(
  run: MachineRun,
  attributes: readonly Attribute[],
  changes: BatchChanges,
): void {
  if (attributes.length === 0) return;
  run.becomes("hasAttributes");
  putAttributes(run, { before: [], after: attributes }, changes);
}

/** The run has changed its attributes. */
export function setAttributes(
  run: MachineRun,
  entry: Entry<AttributesSet>,
  changes: BatchChanges,
): CommandResult {
  appendEvent(run, entry, changes);
  const hadSome = run.is("hasAttributes");
  changeAttributes(run, entry.command, changes);
  if (!hadSome) putRunRecord(run, changes);
  return APPLIED;
}

/** Changes the attributes of a run whose record is written afterwards, if it had none. */
export function changeAttributes(
  run: MachineRun,
  { attributes, removed }: Pick<AttributesSet, "attributes" | "removed">,
  changes: BatchChanges,
): void {
  const before = attributesOf(changes, run);
  const gone = new Set([...removed, ...attributes.map(({ name }) => name)]);
  const after = [...before.filter(({ name }) => !gone.has(name)), ...attributes];
  putAttributes(run, { before, after }, changes);
  run.becomes("hasAttributes");
}

/** The run is forgotten. */
export function forgetAttributes(run: AttributedRun, changes: BatchChanges): void {
  if ((run.flags & RUN_FLAGS.hasAttributes) === 0) return;
  for (const key of keysOf(run, attributesOf(changes, run))) changes.remove(key);
  changes.removeReadable(attributesKey(run));
}

function putAttributes(
  run: MachineRun,
  { before, after }: { before: readonly Attribute[]; after: readonly Attribute[] },
  changes: BatchChanges,
): void {
  const wanted = keysOf(run, after);
  const known = keysOf(run, before);
  for (const key of known) if (!wanted.has(key)) changes.remove(key);
  for (const key of wanted) if (!known.has(key)) changes.put(key, NO_VALUE);
  changes.putReadable(attributesKey(run), encodeAttributes(after));
  changes.runs.troubled.attributesChanged(run, after);
}

function keysOf(run: AttributedRun, attributes: readonly Attribute[]): Set<string> {
  return new Set(attributes.flatMap((attribute) => keysOfAttribute(run, attribute)));
}
