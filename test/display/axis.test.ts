import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { axisOf } from "../../src/display/axis.ts";
import { joined } from "../../src/display/lanes.ts";

const size = { width: 700, fold: 54, figure: 90 };

describe("a time axis", () => {
  test("folds ten days of waiting and keeps seconds of work apart", () => {
    const day = 864e5;
    const busy = [
      { from: 0, to: 2000 },
      { from: 10 * day, to: 10 * day + 1000 },
    ];
    const axis = axisOf({ from: 0, to: 10 * day + 1000 }, busy, size);
    expect(axis.segments.map(({ isFolded, width }) => [isFolded, Math.round(width)])).toEqual([
      [false, 431],
      [true, 54],
      [false, 215],
    ]);
    expect(axis.figures.find(({ isLength }) => isLength)?.text).toBe("10 d");
  });

  test("labels a fold at the very start with its length", () => {
    const { figures } = axisOf({ from: 0, to: 54_000 }, [{ from: 53_000, to: 54_000 }], size);
    expect(figures[0]).toMatchObject({ text: "53 s", isLength: true });
  });

  test("does not fold when no step ran, or when the idle periods are short", () => {
    expect(axisOf({ from: 0, to: 1e9 }, [], size).segments).toHaveLength(1);
    const busy = [
      { from: 0, to: 100 },
      { from: 500, to: 600 },
    ];
    expect(axisOf({ from: 0, to: 600 }, busy, size).segments).toHaveLength(1);
  });

  test.each([
    { length: 150_000, texts: "0, 20 s, 40 s, 60 s, 80 s, 1:40, 2:00, 2:20" },
    { length: 3 * 36e5, texts: "0, 30 min, 1 h, 1 h 30 min, 2 h, 2 h 30 min, 3 h" },
    { length: 3 * 864e5, texts: "0, 12 h, 1 d, 1 d 12 h, 2 d, 2 d 12 h, 3 d" },
  ])("does not round the times of $length ms of work", ({ length, texts }) => {
    const whole = { from: 0, to: length };
    const { figures } = axisOf(whole, [whole], size);
    expect(figures.map(({ text }) => text).join(", ")).toBe(texts);
  });

  test.each([
    { idle: 465_000, texts: "0, 8 min, 7:50, 7:55, 8:00, 8:05, 8:10, 8:15" },
    {
      idle: 864e6,
      texts: "0, 10 d, 10 d 0:00:05, 10 d 0:00:10, 10 d 0:00:15, 10 d 0:00:20, 10 d 0:00:25",
    },
  ])("shows distinct labels after a fold of $idle ms", ({ idle, texts }) => {
    const busy = [
      { from: 0, to: 2000 },
      { from: idle, to: idle + 30_000 },
    ];
    const { figures } = axisOf({ from: 0, to: idle + 30_000 }, busy, size);
    expect(figures.map(({ text }) => text).join(", ")).toBe(texts);
  });

  test("has one label for a run of zero duration", () => {
    const axis = axisOf({ from: 5, to: 5 }, [], size);
    expect(axis.figures).toEqual([{ at: 0, text: "0", isLength: false }]);
    expect(axis.positionOf(5)).toBe(0);
  });

  test("maps times to positions in order, and back", async () => {
    const span = fc
      .tuple(fc.nat(1e9), fc.nat(1e6))
      .map(([from, took]) => ({ from, to: from + took }));
    await fc.assert(
      fc.property(fc.array(span, { maxLength: 30 }), fc.array(fc.nat(2e9)), (spans, times) => {
        const busy = joined(spans.sort((one, other) => one.from - other.from));
        const whole = { from: 0, to: 2e9 };
        const axis = axisOf(whole, busy, size);
        const end = axis.segments.at(-1);
        expect((end?.at ?? 0) + (end?.width ?? 0)).toBeCloseTo(size.width, 6);
        const places = times.sort((one, other) => one - other).map((time) => axis.positionOf(time));
        expect(places).toEqual([...places].sort((one, other) => one - other));
        const gaps = axis.figures.map(
          ({ at }, index) => at - (axis.figures[index - 1]?.at ?? -size.figure),
        );
        expect(Math.min(...gaps)).toBeGreaterThanOrEqual(size.figure / 4);
        const labels = axis.figures.filter(({ isLength }) => !isLength).map(({ text }) => text);
        expect(labels).toEqual([...new Set(labels)]);
        for (const time of times) {
          const again = axis.positionOf(axis.timeAt(axis.positionOf(time)));
          expect(again).toBeCloseTo(axis.positionOf(time), 3);
        }
      }),
    );
  });
});
