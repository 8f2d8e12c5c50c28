// Goal: JSON from users is read exactly, or refused with the cause. Method: tables.
import { expect, onTestFinished, test, vi } from "vitest";
import { attributesIn } from "../../src/server/routes/runs/run-lists.ts";
import { parseJson } from "../../src/util/text/json-text.ts";
import { jsonField } from "../../ui/parts/fields.ts";

test.each([
  ['{"payment":9007199254740993}', "9007199254740993, which"],
  ["[1,\n -12345678901234567890]", "-12345678901234567890, which"],
  ['["\\\\",9007199254740993]', "would become 9007199254740992"],
  ['["a 9007199254740995 b",\t9007199254740993\r\n]', "9007199254740993, which"],
  [`${"[".repeat(100_000)}9007199254740993${"]".repeat(100_000)}`, "9007199254740993, which"],
  ["9".repeat(400), "would become Infinity"],
])("an integer that would be rounded is refused (%#)", (text, found) => {
  expect(parseJson(text)).toMatchObject({ type: "rounded", found: expect.stringContaining(found) });
});

test.each([
  "9007199254740992",
  "100000000000000000000",
  "-0",
  '"[9007199254740993]"',
  "0.12345678901234567890123",
  "9007199254740993.5",
  "9007199254740993E-3",
  '{"9007199254740993":"\\" 9007199254740993"}',
])("%s is read as JSON.parse reads it", (text) => {
  expect(parseJson(text)).toEqual({ type: "value", value: JSON.parse(text) });
});

test("long decimals, exact integers and ids in strings are parsed without a reviver", () => {
  const parse = vi.spyOn(JSON, "parse");
  onTestFinished(() => parse.mockRestore());
  const text = '[0.12345678901234567890, 1893456000000000, "9007199254740993"]';
  parseJson(text);
  expect(parse.mock.calls).toEqual([[text]]);
});

test.each([
  ['{"a":1,}', /property name .*line 1 column 8/],
  ["[\r\n  1,\r\n]", /Unexpected token '\]'$/],
  ['"C:\\data"', /escaped character .*line 1 column 5/],
  ["[\u00a01]", /Unexpected token 'U\+00A0'$/],
  ["[😀]", /Unexpected token 'U\+D83D'$/],
  ["[", /Unexpected end/],
])("the error in %j is %s", (text, found) => {
  expect(parseJson(text)).toMatchObject({ type: "syntax", found: expect.stringMatching(found) });
});

test.each([
  "rw_secret",
  '{"token":rw_secret}',
  '{"a long name before the":"secret",\n"b":x,"secret":"and a long text after it"}',
  '["secret",]',
])("the error in %j does not quote the text", (text) => {
  expect(parseJson(text)).toMatchObject({
    found: expect.stringMatching(/^a syntax error: Unexpected token '.'$/),
  });
});

test.each([
  ['{"payment":9007199254740993}', 'write it as a string: "9007199254740993"'],
  ["[1,]", "Unexpected token ']'"],
  ["Ada", 'A string needs quotes: "Ada"'],
])("a field of the page refuses %s", (text, message) => {
  const form = new FormData();
  form.set("input", text);
  expect(() => jsonField(form, "input")).toThrow(message);
});

test("a search for a long id does not find the rounded number", () => {
  expect(attributesIn(["payment=9007199254740993"])).toEqual({ payment: ["9007199254740993"] });
});
