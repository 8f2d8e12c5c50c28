/** Goal: only a newline ends a line, wherever the chunks of a stream end. */
import { Readable } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { linesOf } from "../../src/cli/base/lines.ts";
import { yamlText } from "../../src/util/text/file-text.ts";

test("a stream gives the lines that were written, with or without a last newline", async () => {
  const unit = fc.constantFrom("a", "ö", "😀", "\r", "\u0085", "\u2028", "\u2029");
  const written = fc.array(fc.string({ unit, minLength: 1 }), { minLength: 1 });
  await fc.assert(
    fc.property(written, fc.constantFrom("", "\n"), fc.nat(60), async (lines, end, cut) => {
      const bytes = Buffer.from(lines.join("\n") + end);
      const chunks = [bytes.subarray(0, cut), bytes.subarray(cut)];
      const read: string[] = [];
      for await (const line of linesOf(Readable.from(chunks, { objectMode: false })))
        read.push(line);
      expect(read).toEqual(lines);
    }),
  );
});

test("text after U+2028 in a YAML value is not taken for a key", () => {
  const text = 'token: "a\u2028b:\u00a0c"\n';
  expect(yamlText(Buffer.from(text), "a.yaml")).toBe(text);
});
