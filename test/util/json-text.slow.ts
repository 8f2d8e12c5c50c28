// Goal: JSON from users is read exactly, or refused with a position. Method: tables, and JSON.parse
// as the oracle for damaged texts.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { attributesIn } from "../../src/server/routes/runs/run-lists.ts";
import { strictText } from "../../src/util/text/file-text.ts";
import { parseJson } from "../../src/util/text/json-text.ts";
import { jsonField } from "../../ui/parts/fields.ts";
import { testSeed } from "../support/suite.ts";

const seed = testSeed();

test.each([
  ['{"payment":9007199254740993}', "9007199254740993 at line 1, column 12"],
  ["[1,\n -12345678901234567890]", "-12345678901234567890 at line 2, column 2"],
  ['["\\\\",9007199254740993]', "would become 9007199254740992"],
  ["9".repeat(400), "would become Infinity"],
])("an integer that would be rounded is refused (%#)", (text, found) => {
  expect(parseJson(text)).toMatchObject({ type: "rounded", found: expect.stringContaining(found) });
});

test.each([
  "9007199254740992",
  "100000000000000000000",
  "-0",
  "0.12345678901234567890123",
  "9007199254740993.5",
  "9007199254740993E-3",
  '{"9007199254740993":"\\" 9007199254740993"}',
])("%s is read as JSON.parse reads it", (text) => {
  expect(parseJson(text)).toEqual({ type: "value", value: JSON.parse(text) });
});

test.each([
  ['{"a":1,}', "a trailing comma at line 1, column 7"],
  ["[\r\n  1,\r\n]", "a trailing comma at line 2, column 4"],
  ["{a:1}", "an unexpected a at line 1, column 2"],
  ["{'a':1}", "an unexpected ' at line 1, column 2"],
  ['{"a" 1}', "an unexpected 1 at line 1, column 6"],
  ['{"a":}', "an unexpected } at line 1, column 6"],
  ["[{}, [] 2]", "an unexpected 2 at line 1, column 9"],
  ["007", "an unexpected 0 at line 1, column 2"],
  ['"C:\\data"', "an unexpected \\ at line 1, column 4"],
  ['"a\nb"', "an unexpected U+000A at line 1, column 3"],
  ["[\u00a01]", "an unexpected U+00A0 at line 1, column 2"],
  ['{"a":[1', "an unexpected end at line 1, column 8"],
])("the error in %j is %s", (text, found) => {
  expect(parseJson(text)).toMatchObject({ type: "syntax", found });
});

test(`an error after valid JSON is found exactly there (SEED=${seed})`, async () => {
  const property = fc.property(fc.json({ stringUnit: "binary" }), (text) => {
    const found = `an unexpected # at line 1, column ${text.length + 2}`;
    expect(parseJson(`[${text}#]`)).toMatchObject({ found });
  });
  await fc.assert(property, { seed });
});

test.each([
  [
    Buffer.from('{\n"name":"M\xfcller"}', "latin1"),
    "UTF-8, got the byte 0xfc at line 2, column 10",
  ],
  [Buffer.from([...Buffer.from("\ufeffé\ufffd"), 0xef, 0xbf]), "0xef at line 1, column 3"],
  [Buffer.from("\ufeff\ufffd\ud800x", "utf16le"), "UTF-16, got the byte 0x00 at line 1, column 2"],
])("invalid bytes are refused with their position (%#)", (bytes, message) => {
  expect(() => strictText(bytes, "input")).toThrow(message);
});

test("a replacement character that is properly encoded is kept", () => {
  expect(strictText(Buffer.from("\ufeffé\ufffd😀\ufffd"), "input")).toBe("é\ufffd😀\ufffd");
  expect(strictText(Buffer.from("\ufeff\ufffd", "utf16le").swap16(), "input")).toBe("\ufffd");
});

test.each([
  ['{"payment":9007199254740993}', 'write it as a string: "9007199254740993"'],
  ["[1,]", "a trailing comma at line 1, column 3"],
  ["Ada", 'A string needs quotes: "Ada"'],
])("a field of the page refuses %s", (text, message) => {
  const form = new FormData();
  form.set("input", text);
  expect(() => jsonField(form, "input")).toThrow(message);
});

test("a search for a long id does not find the rounded number", () => {
  expect(attributesIn(["payment=9007199254740993"])).toEqual({ payment: ["9007199254740993"] });
});
