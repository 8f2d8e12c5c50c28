// Our writer produces the same bytes as that of protobufjs.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { raftwork } from "../../src/gen/raftwork.js";
import { encodeCommand } from "../../src/model/commands/command.ts";
import { encodeMessage } from "../../src/model/wire/message-writer.ts";
import { cases } from "../support/suite.ts";
import { anyNumber, command } from "./support/commands.ts";

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

function expectSameBytes(wire: raftwork.Command.$Properties): void {
  expect(hex(encodeMessage(raftwork.Command, wire))).toBe(
    hex(raftwork.Command.encode(wire).finish()),
  );
}

test("encodes every command like protobufjs", () => {
  fc.assert(
    fc.property(command, (input) => {
      // A step's value has an encoder of its own, which wire-formats.test.ts covers.
      fc.pre(input.type !== "Checkpoint" || input.outcome.type !== "value");
      const encoded = encodeCommand(input);
      expect(hex(encoded)).toBe(
        hex(raftwork.Command.encode(raftwork.Command.decode(encoded)).finish()),
      );
    }),
    { seed: 91, numRuns: cases(200) },
  );
});

test("encodes numbers and strings like protobufjs", () => {
  const text = fc.oneof(fc.string({ maxLength: 200, size: "max" }), fc.string({ unit: "binary" }));
  fc.assert(
    fc.property(anyNumber, text, fc.double({ noNaN: true }), (retentionMs, queue, priority) => {
      expectSameBytes({ runStart: { retentionMs, place: { queue, priority } } });
    }),
    { seed: 92, numRuns: cases(200) },
  );
});

test("loses no byte, whichever field crosses the end of its buffer", () => {
  const sizes = Array.from({ length: 240 }, (_, more) => 3870 + more);
  for (const size of [...sizes, 16_383, 16_384, 300_000]) {
    expectSameBytes({
      runStart: {
        input: new Uint8Array(size).fill(size % 251),
        retentionMs: Number.MAX_SAFE_INTEGER,
        place: { queue: "q".repeat(127), key: "é".repeat(10), priority: 0.5 },
        debounceKey: "k".repeat(30),
      },
    });
  }
});
