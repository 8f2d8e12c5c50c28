/** The run list. It is virtualized: only lines in or near the viewport are rendered. */
import { computed, type Signal, useSignal } from "@preact/signals";
import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { RunRow } from "../../src/server/answers.ts";
import { address, follow, isOpen, linkTo, type Show } from "../app/address.ts";
import { Loading } from "../parts/icons.tsx";
import { rowKey } from "./feed.ts";
import { EmptyState, Filters } from "./filters.tsx";
import { OpenApprovals } from "./questions.tsx";
import { RunLink } from "./run-link.tsx";
import {
  heldRuns,
  isAtTop,
  isEmpty,
  isLoaded,
  type Line,
  lines,
  listError,
  loadMore,
  mayFindMore,
  showHeld,
} from "./run-list.ts";
import { failures, selected, toggle } from "./selection.ts";
import { SelectionBar } from "./selection-bar.tsx";

const ROW = 58;
const HEADING = 40;
/** Number of extra lines rendered above and below the viewport. */
const OVERSCAN = 6;
/** The next page is loaded when fewer than this many lines remain below. */
const AHEAD = 40;

/** Search, filters and the list. */
export function RunList() {
  return (
    <section class="list" aria-label="Runs">
      <h1 class="visually-hidden">Runs</h1>
      <Filters />
      {address.value.q === "" && <OpenApprovals />}
      {listError.value === null ? (
        <Lines />
      ) : (
        <p class="problem" role="alert">
          {listError}
        </p>
      )}
      <SelectionBar />
    </section>
  );
}

/** Top offset of each line, followed by the total height. */
const offsets = computed(() => offsetsOf(lines.value));

/** The visible part of the list, in px. */
interface Viewport {
  readonly top: number;
  readonly height: number;
  /** False if the whole page scrolls instead of the list, as on a phone. */
  readonly isOwn: boolean;
}

/** Tracks the viewport. When lines are added or removed above it, scrolls so that the visible lines stay in place. */
function useViewport(ref: RefObject<HTMLDivElement | null>): Signal<Viewport> {
  const viewport = useSignal<Viewport>({ top: 0, height: 900, isOwn: true });
  const anchor = useRef<{ readonly key: string; readonly offset: number } | null>(null);
  useLayoutEffect(() => {
    const element = ref.current;
    if (element === null) return undefined;
    const measure = (): void => {
      const isOwn = getComputedStyle(element).overflowY === "auto";
      const top = isOwn ? element.scrollTop : Math.max(0, -element.getBoundingClientRect().top);
      viewport.value = { top, height: isOwn ? element.clientHeight : innerHeight, isOwn };
      isAtTop.value = top < ROW;
      const at = lineAt(offsets.peek(), top);
      const line = lines.peek()[at];
      anchor.current =
        line === undefined ? null : { key: lineKey(line), offset: offsets.peek()[at] ?? 0 };
      if (isAtTop.value && heldRuns.peek() > 0) showHeld();
    };
    measure();
    element.addEventListener("scroll", measure, { passive: true });
    addEventListener("scroll", measure, { passive: true });
    addEventListener("resize", measure);
    return () => {
      removeEventListener("scroll", measure);
      removeEventListener("resize", measure);
    };
  }, [ref, viewport]);
  const all = lines.value;
  useLayoutEffect(() => {
    const known = anchor.current;
    const { top, isOwn } = viewport.peek();
    if (known === null || top < ROW) return;
    const at = all.findIndex((line) => lineKey(line) === known.key);
    const moved = (offsets.peek()[at] ?? known.offset) - known.offset;
    if (at >= 0 && moved !== 0) (isOwn ? ref.current : globalThis)?.scrollBy(0, moved);
  }, [all, ref, viewport]);
  return viewport;
}

/** Scrolls the open run into view after navigation by a key or a link. */
function useOpenRun(ref: RefObject<HTMLDivElement | null>): void {
  const { run, number } = address.value;
  useLayoutEffect(() => {
    const element = ref.current;
    if (element === null || run === null) return;
    const at = lines.peek().findIndex((line) => line.type === "run" && isOpen(line.row));
    if (at < 0 || getComputedStyle(element).overflowY !== "auto") return;
    const top = offsets.peek()[at] ?? 0;
    const { scrollTop, clientHeight } = element;
    if (top < scrollTop) element.scrollTop = top - HEADING;
    else if (top + ROW > scrollTop + clientHeight) element.scrollTop = top + 2 * ROW - clientHeight;
  }, [run, number, ref]);
}

function Lines() {
  const ref = useRef<HTMLDivElement>(null);
  const { top, height } = useViewport(ref).value;
  useOpenRun(ref);
  const toTop = (): void => {
    ref.current?.scrollTo(0, 0);
    scrollTo(0, 0);
  };
  const all = lines.value;
  const tops = offsets.value;
  const total = tops[all.length] ?? 0;
  const first = Math.max(0, lineAt(tops, top) - OVERSCAN);
  const last = Math.min(all.length, lineAt(tops, top + height) + OVERSCAN);
  useLayoutEffect(() => {
    if (last > all.length - AHEAD) loadMore();
  }, [last, all.length]);

  return (
    <div class="lines" ref={ref}>
      {heldRuns.value > 0 && (
        <button type="button" class="held" onClick={toTop}>
          {heldRuns.value === 1 ? "1 new run" : `${heldRuns.value} new runs`}
        </button>
      )}
      {isEmpty.value && !mayFindMore.value && <EmptyState />}
      {!isLoaded.value && all.length === 0 && <Loading />}
      <ul style={{ height: `${total}px` }}>
        {all.slice(first, last).map((line, at) => (
          <li key={lineKey(line)} class={line.type} style={{ top: `${tops[first + at]}px` }}>
            {line.type === "run" ? <Row row={line.row} /> : <Heading {...line} />}
          </li>
        ))}
      </ul>
      {mayFindMore.value && (
        <p class="empty">
          {all.length === 0 ? "No recent runs match. " : "Older runs may also match. "}
          <button type="button" class="plain" onClick={loadMore}>
            Search older runs
          </button>
        </p>
      )}
    </div>
  );
}

function Heading({ text, show }: { readonly text: string; readonly show: Show | null }) {
  return (
    <h2>
      {text}
      {show !== null && (
        <a href={linkTo({ show })} onClick={follow({ show })}>
          Show all
        </a>
      )}
    </h2>
  );
}

function Row({ row }: { readonly row: RunRow }) {
  const key = rowKey(row);
  return (
    <>
      <RunLink row={row} refusal={failures.value.get(key)} />
      {/* The checkbox covers the run's status icon. Keyboard users press `x` instead. */}
      <input
        type="checkbox"
        class="pick"
        tabIndex={-1}
        aria-label={`Select ${row.workflowId}`}
        checked={selected.value.has(key)}
        onClick={(event) => toggle(row, event.shiftKey)}
      />
    </>
  );
}

function lineKey(line: Line): string {
  return line.type === "run" ? rowKey(line.row) : line.text;
}

function offsetsOf(all: readonly Line[]): Float64Array {
  const offsets = new Float64Array(all.length + 1);
  for (const [at, { type }] of all.entries()) {
    offsets[at + 1] = (offsets[at] ?? 0) + (type === "run" ? ROW : HEADING);
  }
  return offsets;
}

/** Returns the index of the line at a vertical offset. */
function lineAt(offsets: Float64Array, height: number): number {
  let low = 0;
  let high = offsets.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((offsets[middle + 1] ?? Infinity) <= height) low = middle + 1;
    else high = middle;
  }
  return low;
}
