// Goal: virtual time stands still while a snapshot is compressed. That relies on how Node.js does
// it, so a version that does it otherwise must fail here, and not at random in other tests.
import { brotliCompress, brotliDecompress } from "node:zlib";
import { expect, test } from "vitest";
import { holdWhileCompressing } from "./postgres-nodes.ts";

test("the pump is held until a compression or a decompression has its result", async () => {
  const held: Promise<unknown>[] = [];
  holdWhileCompressing({ hold: (work) => void held.push(work) });
  let bytes: Uint8Array = new TextEncoder().encode("rows");
  for (const convert of [brotliCompress, brotliDecompress]) {
    const before = bytes;
    convert(before, (_error, result) => (bytes = result));
    expect(held).toHaveLength(1);
    await held.pop();
    expect(bytes).not.toBe(before);
  }
  expect(String(bytes)).toBe("rows");
});
