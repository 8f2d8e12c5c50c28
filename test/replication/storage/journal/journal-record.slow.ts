// Journal frames: a frame can be read back from its own file and position, and from nowhere else.
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  formOf,
  prepareFrame,
  readFrame,
} from "../../../../src/replication/storage/journal/journal-record.ts";
import { journalAppend } from "../../../generated/fuzz/targets.ts";
import { cases } from "../../../support/suite.ts";
import { frameOf } from "./journals.ts";

const SEED = 20261122;
const fileNumber = fc.nat({ max: 300 });
const place = fc.nat({ max: 20 }).map((count) => count * 8);

describe(`a frame (SEED=${SEED})`, () => {
  test("is read back as it was written, with the positions of its data", async () => {
    const property = fc.property(journalAppend, fileNumber, place, (append, file, at) => {
      const frame = prepareFrame(append, file);
      const bytes = Buffer.alloc(at + frame.bytes + 8, 0xff);
      frame.write(bytes.subarray(at, at + frame.bytes));
      const found = readFrame(bytes, { file, at });
      if (found === null) throw new Error("no frame");
      const { parts, end, ...rest } = found;
      const { parts: written, ...expected } = append;
      expect(rest).toEqual(expected);
      expect(end).toBe(at + frame.bytes);
      expect(end % 8).toBe(0);
      const places = frame.positions(at);
      const read = parts.map(({ entries, ...part }, number) => ({
        ...part,
        entries: entries.map(({ index, term, position: { file: of, ...found } }, count) => {
          expect(of).toBe(file);
          expect({ file: of, ...found }).toEqual(places[number]?.[count]);
          const data = new Uint8Array(bytes.subarray(found.at, found.at + found.length));
          return { index, term, type: found.type, data };
        }),
      }));
      expect(read).toEqual(written);
    });
    await fc.assert(property, { seed: SEED, numRuns: cases(1000) });
  });

  test("is invalid in another file, at another position, or without its last byte", async () => {
    const property = fc.property(journalAppend, fileNumber, (append, file) => {
      const bytes = frameOf(append, file);
      expect(readFrame(bytes, { file, at: 0 })).not.toBeNull();
      expect(readFrame(bytes, { file: file + 1, at: 0 })).toBeNull();
      expect(readFrame(bytes, { file, at: 8 })).toBeNull();
      const length = 16 + bytes.readUInt32LE(4) + bytes.readUInt32LE(8);
      expect(readFrame(bytes.subarray(0, length - 1), { file, at: 0 })).toBeNull();
    });
    await fc.assert(property, { seed: SEED, numRuns: cases(500) });
  });

  test("is invalid when any bit is flipped", async () => {
    const property = fc.property(journalAppend, fc.nat(), (append, where) => {
      const bytes = frameOf(append, 1);
      const length = 16 + bytes.readUInt32LE(4) + bytes.readUInt32LE(8);
      const at = where % length;
      bytes[at] = (bytes[at] ?? 0) ^ (1 << (where % 8));
      expect(readFrame(bytes, { file: 1, at: 0 })).toBeNull();
    });
    await fc.assert(property, { seed: SEED, numRuns: cases(2000) });
  });
});

test("entry data is valid only for its own group, entry, term and type", () => {
  const data = Uint8Array.of(1, 2, 3);
  const hardState = { term: 2, vote: 0, commit: 1 };
  const entries = [{ index: 7, term: 2, type: "normal" as const, data }];
  const parts = [{ group: 1, hardState, notifiedIndex: 1, origin: null, entries }];
  const frame = prepareFrame({ number: 1, saved: 1, base: null, parts }, 1);
  const [[position] = []] = frame.positions(0);
  if (position === undefined) throw new Error("no position");
  const found = { group: 1, index: 7, term: 2, position };
  expect(formOf(data, found)).toBe("plaintext");
  expect(formOf(data, { ...found, group: 2 })).toBe("corrupt");
  expect(formOf(data, { ...found, index: 8 })).toBe("corrupt");
  expect(formOf(data, { ...found, term: 3 })).toBe("corrupt");
  expect(formOf(data, { ...found, position: { ...position, type: "confChange" } })).toBe("corrupt");
  expect(formOf(data.subarray(1), found)).toBe("corrupt");
  expect(formOf(new Uint8Array(), found)).toBe("corrupt");
});
