/** Goal: typed periods mean what people expect. Method: a fixed present in the local zone. */
import { expect, test } from "vitest";
import { parsePeriod } from "../../src/display/period.ts";

const at = (day: number, hour: number, minute = 0): number =>
  new Date(2030, 0, day, hour, minute).getTime();
const NOW = at(15, 2, 30);

test.each([
  { typed: ["", ""], from: undefined, to: undefined },
  { typed: ["2", "3"], from: at(15, 2), to: at(15, 3) },
  { typed: ["2pm", "3 PM"], from: at(14, 14), to: at(14, 15) },
  { typed: ["23:30", "12am"], from: at(14, 23, 30), to: at(15, 0) },
  { typed: ["", "14:00"], from: undefined, to: at(14, 14) },
  { typed: ["2h", "30 min"], from: at(15, 0, 30), to: at(15, 2) },
  { typed: ["2030-01-10", "6:00"], from: at(10, 0), to: at(10, 6) },
  { typed: ["2030-01-10T00:00:00Z", ""], from: Date.UTC(2030, 0, 10), to: undefined },
  { typed: ["2030-02-31", "2030-04-31 06:00"], from: Number.NaN, to: Number.NaN },
  { typed: ["25:00", "soon"], from: Number.NaN, to: Number.NaN },
])("the period $typed", ({ typed: [from = "", to = ""], ...expected }) => {
  expect(parsePeriod(from, to, NOW)).toEqual({ from: expected.from, to: expected.to });
});
