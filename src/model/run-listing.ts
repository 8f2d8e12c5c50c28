/**
 * A search for runs, newest first. It does no I/O: it says what to scan and is given the places of the rows.
 *
 * ```ts
 * const listing = listRuns(query, source);
 * let next = listing.next();
 * while (next.done !== true) next = listing.next((await rowsOf(next.value)).map(next.value.placeOf));
 * next.value.runs;
 * ```
 *
 * Several indexes have runs in the order of their starts: that of statuses, and one for each value of an attribute. One of those that the
 * query names is gone through, and each run in it looked at: the first that has little more than a page, or else the narrowest. Where only
 * a few runs have a workflow id, or a value, within a range, they are gathered from there, and put in order here. Little is read at first,
 * and then as much as the page needs if runs go on to fit as often as they did.
 *
 * Invariants: a run that ends while it goes on is found once: the rows of running runs are read before those of ended ones over the same
 * span of starts, and what is told is what `find` says last. Order is by start, then by the UTF-8 bytes of the workflow id, then by run
 * number, all downwards. A filter that few runs fit may give a page that is short, even empty, and has a cursor all the same: no page
 * looks at more than LIST_EXAMINED_MAX runs.
 */

import { InvalidArgumentError } from "../errors/index.ts";
import { invariant } from "../util/assert.ts";
import { compareUtf8 } from "../util/utf8-order.ts";
import { type Attribute, parseAttributeKey, runsBetween, runsWithValue } from "./attribute.ts";
import { RUN_STATUSES } from "./command-choices.ts";
import type { RunStatusWord } from "./history-event.ts";
import { END_OF_ID } from "./key-parts.ts";
import { LIST_EXAMINED_MAX } from "./limits.ts";
import {
  type AttributeCondition,
  isWanted,
  isWantedId,
  isWithin,
  type ListedRun,
  type RunConditions,
  recordsWith,
  runAt,
  textOfConditions,
} from "./run-query.ts";
import { decodeRunRecord } from "./run-record.ts";
import { type PlaceSpan, parseRunKey, placeOf, placesWithin, type RunName } from "./state-keys.ts";
import type { KeyRange, StateRow } from "./state-reader.ts";

/** Which runs, and which page of them. */
export interface RunQuery extends RunConditions {
  /** Most runs on the page. */
  readonly limit: number;
  /** `nextCursor` of the page before; null for the first one. */
  readonly cursor: string | null;
}

/** Where runs are looked at. */
export interface ListingSource<Run> {
  /** A run as it is now, undefined when it is gone. */
  readonly find: (name: RunName) => Run | undefined;
  readonly attributesOf: (run: Run) => readonly Attribute[];
}

/** A scan to make, last key first. */
export interface ListingScan {
  /** Of all runs in the range; null when they are not gone through by their status. */
  readonly status: RunStatusWord | null;
  readonly range: KeyRange;
  /** Starts in the range, where it has them in order. */
  readonly span: PlaceSpan;
  readonly limit: number;
  /** The run's place in the order of starts. @throws {MalformedBytesError} when the row is of none. */
  readonly placeOf: (row: StateRow) => string;
}

/** One page of runs. */
interface ListedPage<Run> {
  readonly runs: readonly Run[];
  readonly nextCursor: string | null;
}

/** Gives scans, takes the places of their rows, and returns something in the end. */
export type Search<T> = Generator<ListingScan, T, readonly string[]>;

/** Rows of one scan when each must be looked at. */
const SCANNED_ROWS = { min: 50, firstMax: 250, max: 1_000 } as const;
/** Rows that are read for each one that is likely to be needed. */
const SPARE_RATIO = 1.25;
/** Rows that are gathered and put in order where no more of them can fit, after as many as the first scan reads; each is tried once. */
const GATHERED_ROWS = [1_000, LIST_EXAMINED_MAX] as const;

/** Finds one page of runs. @throws {InvalidArgumentError} when the cursor is none, or of another filter. */
export function listRuns<Run extends ListedRun>(
  query: RunQuery,
  source: ListingSource<Run>,
): Search<ListedPage<Run>> {
  const { limit, cursor } = query;
  invariant(limit > 0, `a page of ${limit} runs`);
  const filter = textOfConditions(query);
  const above = cursor === null ? null : decodeCursor(cursor, filter);
  return pageBelow(above, { query, source, filter });
}

function* pageBelow<Run extends ListedRun>(
  above: string | null,
  { query, source, filter }: { query: RunQuery; source: ListingSource<Run>; filter: string },
): Search<ListedPage<Run>> {
  const { limit } = query;
  const found: { readonly place: string; readonly run: Run }[] = [];
  const take = (run: Run, place: string): boolean => {
    found.push({ place, run });
    // One more than fits says that there is another page.
    return found.length > limit;
  };
  const search = { wanted: query, source, take, rowsMax: limit + 1 };
  const end = yield* searchRuns(above, search);
  const runs = found.slice(0, limit);
  const last = found.length > limit ? (runs.at(-1)?.place ?? null) : end;
  const nextCursor = last === null ? null : encodeCursor(last, filter);
  return { runs: runs.map(({ run }) => run), nextCursor };
}

/** What is searched, and who takes it. */
interface RunSearch<Run> {
  readonly wanted: RunConditions;
  readonly source: ListingSource<Run>;
  /** True when that is enough. */
  readonly take: (run: Run, place: string) => boolean;
  /** Rows of one scan when none of them must be looked at. */
  readonly rowsMax: number;
  /** Most runs that are looked at. @defaultValue LIST_EXAMINED_MAX */
  readonly examinedMax?: number | undefined;
}

/** Finds runs below a place, newest first. Returns the place through which it has come; null for the end. */
export function* searchRuns<Run extends ListedRun>(
  from: string | null,
  { wanted, source, take, rowsMax, examinedMax = LIST_EXAMINED_MAX }: RunSearch<Run>,
): Search<string | null> {
  const firstRows = Math.min(SCANNED_ROWS.firstMax, rowsFor(rowsMax));
  const { index, round: first } = yield* narrowest(wanted, { below: from, limit: firstRows });
  // Whoever is in the index has the value: that need not be read again.
  const rest: RunConditions = {
    ...wanted,
    attributes: wanted.attributes?.filter((one) => one !== index.value),
  };
  const attempts = [firstRows, ...GATHERED_ROWS];
  // Where runs are counted, all of them are needed.
  const needed = examinedMax === Infinity ? Infinity : rowsMax;
  let above = from;
  let round = first;
  let limit = index.isEnough ? rowsMax : firstRows;
  let [examined, taken, expected] = [0, 0, Infinity];
  for (;;) {
    let asked = rest;
    const gatheredMax = attempts[0] ?? Infinity;
    if (round?.floor !== null && expected > gatheredMax) {
      attempts.shift();
      const all = yield* gathered(wanted, above, gatheredMax);
      if (all !== null) [round, asked] = [all, wanted];
    }
    round ??= yield* readRound(index, { ...spanOf(wanted), below: above }, limit);
    const { places, floor } = round;
    for (const place of places) {
      const name = nameAt(place);
      const run = isWantedId(name.workflowId, wanted.workflowId) ? source.find(name) : undefined;
      if (run === undefined || !isWanted(run, asked, () => source.attributesOf(run))) continue;
      taken += 1;
      if (take(run, place)) return place;
    }
    examined += places.length;
    if (floor === null || examined >= examinedMax) return floor;
    above = floor;
    round = null;
    if (index.isEnough) continue;
    expected = (Math.max(1, needed - taken) * examined) / Math.max(1, taken);
    const rows = Math.min(SCANNED_ROWS.max, Math.max(limit, rowsFor(expected)));
    limit = Math.min(rows, examinedMax - examined);
  }
}

/** Rows to read where so many are likely to be needed. */
function rowsFor(expected: number): number {
  return Math.max(SCANNED_ROWS.min, Math.ceil(expected * SPARE_RATIO));
}

/** Runs side by side in the order of their starts, the newest first. */
interface Round {
  readonly places: readonly string[];
  /** Everything from here on upwards is among them; null for the end. */
  readonly floor: string | null;
}

/** Keys that end with places, and of which each run has one. */
interface Index {
  readonly parts: readonly { readonly prefix: string; readonly status: RunStatusWord | null }[];
  /** What holds of each run in it; null when that is its status. */
  readonly value: AttributeCondition | null;
  /** Nothing else is asked of a run in it. */
  readonly isEnough: boolean;
}

function spanOf({
  startedFrom,
  startedBefore,
}: RunConditions): Pick<RunConditions, "startedFrom" | "startedBefore"> {
  return { startedFrom, startedBefore };
}

/** An index in which few runs are, and what has been read of it. */
function* narrowest(
  wanted: RunConditions,
  { below, limit }: { readonly below: string | null; readonly limit: number },
): Search<{ index: Index; round: Round | null }> {
  const [first, ...others] = indexesOf(wanted);
  invariant(first !== undefined, "a query names no index");
  if (others.length === 0) return { index: first, round: null };
  let best: { index: Index; round: Round } | null = null;
  for (const index of [first, ...others]) {
    const round = yield* readRound(index, { ...spanOf(wanted), below }, limit);
    // To look at all of its runs costs no more than to read another index.
    if (round.floor === null) return { index, round };
    if (best === null || isNarrower(round, best.round)) best = { index, round };
  }
  return best ?? { index: first, round: null };
}

/** The same number of rows goes further back where there are fewer of them. */
function isNarrower(one: Round, other: Round): boolean {
  if (one.floor === null && other.floor === null) return one.places.length < other.places.length;
  if (one.floor === null || other.floor === null) return one.floor === null;
  return compareUtf8(one.floor, other.floor) < 0;
}

function indexesOf(wanted: RunConditions): readonly Index[] {
  const { statuses, workflowName, workflowVersion, workflowId, needsLook = false } = wanted;
  const { attributes = [] } = wanted;
  const isOfAll = workflowName === null && workflowVersion === null && workflowId === undefined;
  // Running ones are the first among them: see the invariants.
  const byStatus: Index = {
    parts: RUN_STATUSES.filter((one) => statuses?.includes(one) !== false).map((status) => ({
      prefix: `status/${status}/`,
      status,
    })),
    value: null,
    isEnough: isOfAll && attributes.length === 0 && !needsLook,
  };
  // Few runs need a look, and these are known.
  if (needsLook) return [byStatus];
  const byValue = attributes.flatMap((condition): Index[] => {
    if (!("anyOf" in condition)) return [];
    const { name, anyOf } = condition;
    const parts = anyOf.map((value) => ({ prefix: runsWithValue(name, value), status: null }));
    const isEnough = isOfAll && attributes.length === 1 && statuses === null;
    return [{ parts, value: condition, isEnough }];
  });
  return statuses === null && byValue.length > 0 ? byValue : [byStatus, ...byValue];
}

function* readRound(index: Index, span: PlaceSpan, limit: number): Search<Round> {
  const found = new Set<string>();
  let floor: string | null = null;
  for (const { prefix, status } of index.parts) {
    const placeOfKey = ({ key }: StateRow): string => checkedPlace(key.slice(prefix.length));
    const places = yield {
      status,
      range: placesWithin(prefix, span),
      span,
      limit,
      placeOf: placeOfKey,
    };
    for (const place of places) found.add(place);
    const last = places.at(-1);
    // What lies below the last row has not been read in this part, and may have to stand above others.
    if (last === undefined || places.length < limit) continue;
    if (floor === null || compareUtf8(last, floor) > 0) floor = last;
  }
  const end = floor;
  const places = [...found].filter((place) => end === null || compareUtf8(place, end) >= 0);
  return { places: newestFirst(places), floor };
}

/** All runs that can fit, from a range of keys that are in another order; null when there is none with so few. */
function* gathered(
  wanted: RunConditions,
  below: string | null,
  rowsMax: number,
): Search<Round | null> {
  if (wanted.needsLook === true) return null;
  const span = { ...spanOf(wanted), below };
  for (const range of rangesOf(wanted)) {
    const all = yield { status: null, span, limit: rowsMax + 1, ...range };
    if (all.length > rowsMax) continue;
    const places = new Set(all.filter((place) => isWithin(place, span)));
    return { places: newestFirst([...places]), floor: null };
  }
  return null;
}

function rangesOf({
  workflowId,
  attributes = [],
}: RunConditions): readonly Pick<ListingScan, "range" | "placeOf">[] {
  const byValue = attributes.flatMap((condition) =>
    "within" in condition
      ? [{ range: runsBetween(condition.name, condition.within), placeOf: placeOfValue }]
      : [],
  );
  if (workflowId === undefined) return byValue;
  return [{ range: recordsWith(workflowId), placeOf: placeOfRecord }, ...byValue];
}

function placeOfValue({ key }: StateRow): string {
  return checkedPlace(parseAttributeKey(key).place);
}

/** The run at a place that has been checked: to take all of it apart again would cost as much as to read its row. */
function nameAt(place: string): RunName {
  const end = place.indexOf(END_OF_ID);
  const workflowId = place.slice(place.indexOf("/") + 1, end);
  // Behind the number of its digits.
  return { workflowId, runNumber: Number.parseInt(place.slice(end + 2), 16) };
}

/** @throws {MalformedBytesError} when it is none. */
function checkedPlace(place: string): string {
  runAt(place);
  return place;
}

function placeOfRecord({ key, value }: StateRow): string {
  return placeOf({ ...parseRunKey(key), startedAt: decodeRunRecord(value).startedAt });
}

function newestFirst(places: string[]): readonly string[] {
  return places.sort((one, other) => compareUtf8(other, one));
}

// Cursors of listings: a place between two pages, opaque to whoever holds it.
//
// A run keeps its place for ever (it is made of its start and its name), so that no run is told twice or left out
// however many start or end between two pages. A cursor bears a check over its place and the filter it was made for.

/** The cursor behind the run at `place`, for the filter that `filter` describes. */
export function encodeCursor(place: string, filter: string): string {
  return Buffer.from(`${checkOf(place, filter)}${place}`).toString("base64url");
}

/** The place of a cursor. @throws {InvalidArgumentError} when it is none, or of another filter. */
export function decodeCursor(cursor: string, filter: string): string {
  const text = Buffer.from(cursor, "base64url").toString();
  const place = text.slice(CHECK_DIGITS);
  if (place !== "" && encodeCursor(place, filter) === cursor) return place;
  throw new InvalidArgumentError({
    field: "cursor",
    expected: "the nextCursor of a page with the same filter",
    found: JSON.stringify(cursor.slice(0, 100)),
  });
}

const CHECK_DIGITS = 8;

/** FNV-1a with 32 bits: against mistakes, not against anybody who wants to forge a place. */
function checkOf(place: string, filter: string): string {
  let hash = 0x811c9dc5;
  for (const byte of Buffer.from(`${filter}\u0000${place}`)) {
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return (hash >>> 0).toString(16).padStart(CHECK_DIGITS, "0");
}
