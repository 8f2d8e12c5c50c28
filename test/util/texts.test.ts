// Goal: text in files, URLs and command lines means the same everywhere. Method: the spellings that
// occur.
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { decodePart } from "../../src/server/base/paths.ts";
import { fileText } from "../../src/util/text/file-text.ts";
import { pathPart } from "../../src/util/text/path-part.ts";
import { endOfTime, parseTime } from "../../src/util/text/time-text.ts";
import { IS_POSIX } from "../support/suite.ts";

test.each(["order-7", "~", "~b3JkZXI", "..", ".a", "a/b c", "100%", "日本", `~${"é".repeat(300)}`])(
  "%j survives a round trip through a path",
  (id) => {
    const { pathname } = new URL(`/runs/${pathPart(id)}/history`, "http://a.test");
    const [, , part = ""] = pathname.split("/");
    expect(decodePart(part, "id")).toBe(id);
  },
);

test.each([
  ["2030-01-31", "2030-01-31T00:00:00.000Z"],
  ["2028-02-29", "2028-02-29T00:00:00.000Z"],
  ["2030-01-31T12:00Z", "2030-01-31T12:00:00.000Z"],
  ["2030-01-31t12:00:01.5z", "2030-01-31T12:00:01.500Z"],
  ["2030-01-31T12:00+02:00", "2030-01-31T10:00:00.000Z"],
  ["2030-01-31T12:00 02:00", "2030-01-31T10:00:00.000Z"],
  ["2030-01-31 12:00-0130", "2030-01-31T13:30:00.000Z"],
])("%j is %s", (text, expected) => {
  expect(new Date(parseTime(text)).toISOString()).toBe(expected);
});

test.each(["5", "day 5", "yesterday", "", "12/24/2026", "2030-13-45", "2030-01-31T25:00"])(
  "%j is not a valid time",
  (text) => {
    expect(parseTime(text)).toBeNaN();
  },
);

test.each([
  "2030-02-31",
  "2030-02-29",
  "2030-04-31T12:00Z",
  "2030-02-31T12:00+02:00",
  "2030-02-31 12:00",
])("%j is refused, because that day does not exist", (text) => {
  expect([parseTime(text), endOfTime(text)]).toEqual([Number.NaN, Number.NaN]);
});

test.each([
  ["Europe/Berlin", "2030-07-01T10:00:00.000Z"],
  // Windows has its own rules for these values.
  ...(IS_POSIX
    ? [
        ["JST-9", "2030-07-01T03:00:00.000Z"],
        ["", "2030-07-01T12:00:00.000Z"],
      ]
    : []),
])("a time without a zone is local, with TZ=%j", (zone, expected) => {
  const source = new URL("../../src/util/text/time-text.ts", import.meta.url);
  const code = `import { parseTime } from "${source.href}";
    process.stdout.write(new Date(parseTime("2030-07-01 12:00")).toISOString());`;
  const options = { env: { ...process.env, TZ: zone }, encoding: "utf8" } as const;
  expect(execFileSync(process.execPath, ["--input-type=module", "-e", code], options)).toBe(
    expected,
  );
});

test("endOfTime returns the end of the day for a date, and a time unchanged", () => {
  expect(new Date(endOfTime("2030-01-31")).toISOString()).toBe("2030-01-31T23:59:59.999Z");
  expect(endOfTime("2030-01-31T12:00Z")).toBe(parseTime("2030-01-31T12:00Z"));
});

test.each(["", "\ufeff"])("a file in UTF-8 is read after the mark %j", (mark) => {
  const text = "Müller \ufffd😀\r\n";
  expect(fileText(Buffer.from(mark + text))).toBe(text);
});

test.each([
  ["UTF-16", Buffer.from("\ufeffsecret", "utf16le")],
  ["big-endian UTF-16", Buffer.from("\ufeffsecret", "utf16le").swap16()],
  ["UTF-16 without a mark", Buffer.from("secret", "utf16le")],
  ["Latin-1", Buffer.from("secret M\xfcller", "latin1")],
])("a file in %s is refused with its name and the remedy, but not its content", (_name, bytes) => {
  expect(() => fileText(bytes, "a.yaml")).toThrow(
    expect.objectContaining({
      code: "ERR_INVALID_ARGUMENT",
      message:
        "Expected a.yaml to be UTF-8 text, got other bytes, such as UTF-16 or Latin-1. Save it as UTF-8; in PowerShell, use Set-Content -Encoding utf8 instead of >",
    }),
  );
});
