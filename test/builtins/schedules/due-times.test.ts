// Goal: the right times get a run. Method: a one-second schedule, advanced manually. A time is late
// after an outage, and overlapped if the run of an earlier time was in progress.
import { expect, test } from "vitest";
import type { OverlapPolicy } from "../../../src/api/descriptions/description.ts";
import { DueTimes } from "../../../src/stored/due-times.ts";

/**
 * Starts a run whenever one may start, up to `until`; each takes `lastsMs`. Returns the times and
 * starts.
 */
function played(
  overlap: OverlapPolicy,
  { lastsMs, from, until, windowMs = 86_400_000 }: PlayedOptions,
): [time: number, startedAt: number][] {
  const times = new DueTimes({ known: [], knownThrough: 0, busy: null, buffered: null });
  const starts: [number, number][] = [];
  let now = from;
  while (now <= until) {
    const due = times.next(now, { overlap, windowMs, jitterMs: 0 });
    if (due === undefined) {
      const first = Math.floor(times.state.knownThrough / 1000) + 1;
      times.add(
        Array.from({ length: 5 }, (_, at) => ({
          time: (first + at) * 1000,
          dueAt: (first + at) * 1000,
        })),
      );
      continue;
    }
    if (due === null) break;
    now = Math.max(now, due.dueAt);
    if (now > until) break;
    starts.push([due.time, now]);
    times.started(now);
    times.done(due);
    now += lastsMs;
    times.ended(now);
  }
  return starts;
}

interface PlayedOptions {
  readonly lastsMs: number;
  readonly from: number;
  readonly until: number;
  readonly windowMs?: number;
}

test.each([
  {
    overlap: "skip",
    starts: [
      [1000, 1000],
      [4000, 4000],
      [7000, 7000],
    ],
  },
  {
    overlap: "bufferOne",
    starts: [
      [1000, 1000],
      [2000, 3500],
      [4000, 6000],
    ],
  },
  {
    overlap: "bufferAll",
    starts: [
      [1000, 1000],
      [2000, 3500],
      [3000, 6000],
    ],
  },
] as const)("$overlap, with runs of 2.5 s", ({ overlap, starts }) => {
  expect(played(overlap, { lastsMs: 2500, from: 0, until: 8000 })).toEqual(starts);
});

test.each(["skip", "bufferOne", "bufferAll"] as const)(
  "%s: each time missed in an outage gets its run, in sequence",
  (overlap) => {
    const starts = played(overlap, { lastsMs: 10, from: 20_500, until: 21_500 });
    expect(starts.map(([time]) => time / 1000)).toEqual(
      Array.from({ length: 21 }, (_, at) => at + 1),
    );
    expect(starts[19]).toEqual([20_000, 20_690]);
  },
);

test("times older than the catch-up window get no run, however many there are", () => {
  const [from, windowMs] = [604_800_500, 3000];
  const starts = played("skip", { lastsMs: 10, from, until: from + 1000, windowMs });
  expect(starts.map(([time]) => time)).toEqual([
    604_798_000, 604_799_000, 604_800_000, 604_801_000,
  ]);
});

test("the time that bufferOne holds gets its run, however long the previous run takes", () => {
  const starts = played("bufferOne", { lastsMs: 60_500, from: 0, until: 70_000, windowMs: 10_000 });
  expect(starts).toEqual([
    [1000, 1000],
    [2000, 61_500],
  ]);
});
