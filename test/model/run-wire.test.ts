// Whatever the handwritten decoders accept, the generated code decodes to the same command.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { raftwork } from "../../src/gen/raftwork.js";
import { CALL_FORMS } from "../../src/model/commands/call-commands.ts";
import { RUN_FORMS } from "../../src/model/commands/run-commands.ts";
import { decodeUsual } from "../../src/model/commands/run-wire.ts";
import { bytes16 } from "./support/commands.ts";

const name = fc.string({ minLength: 1, maxLength: 200, size: "max" });
const payload = fc.uint8Array({ minLength: 1, maxLength: 200 });
const positive = fc.integer({ min: 1, max: 2 ** 28 - 1 });

const start = fc
  .record({
    workflowId: name,
    runId: bytes16,
    requestId: bytes16,
    workflowName: name,
    workflowVersion: fc.nat({ max: 300 }),
    input: payload,
    ifRunning: fc.nat({ max: 2 }),
    ifClosed: fc.nat({ max: 3 }),
    historyEventsMax: positive,
    historyBytesMax: positive,
    rules: fc.integer({ min: 1, max: 3 }),
  })
  .map((runStart) => raftwork.Command.encode({ runStart }).finish());

const complete = fc
  .record({
    workflowId: name,
    runId: bytes16,
    value: payload,
    consumedThrough: fc.nat({ max: 2 ** 28 - 1 }),
    allSeen: fc.constant(true),
  })
  .map((runComplete) => raftwork.Command.encode({ runComplete }).finish());

/** One byte is changed, counted from the start or from the end, or the end is cut off or extended. */
function damaged(valid: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> {
  const place = fc.oneof(fc.nat(), fc.integer({ min: -20, max: -1 }));
  return fc.oneof(
    fc
      .tuple(valid, place, fc.nat({ max: 255 }))
      .map(([bytes, at, byte]) => new Uint8Array(bytes).with(at % bytes.length, byte)),
    fc.tuple(valid, place).map(([bytes, at]) => bytes.subarray(0, at % bytes.length)),
    fc.tuple(valid, fc.uint8Array({ maxLength: 4 })).map((parts) => Buffer.concat(parts)),
  );
}

/** The bytes after the command look like more of its fields. */
function decodeInRecord(bytes: Uint8Array): unknown {
  const record = new Uint8Array([0, ...bytes, 0x01, 0x28, 0x01, 0x80, 0x01, 0x01]);
  return decodeUsual(record, 1, 1 + bytes.length);
}

test.each([
  { type: "RunStart", valid: start, form: CALL_FORMS.RunStart },
  { type: "RunComplete", valid: complete, form: RUN_FORMS.RunComplete },
])("$type is decoded as by the generated code (SEED=93)", ({ valid, form }) => {
  const generated = (bytes: Uint8Array): unknown => form.pick(raftwork.Command.decode(bytes));
  const same = fc.property(valid, (bytes) => {
    expect(decodeInRecord(bytes)).toStrictEqual(generated(bytes));
  });
  fc.assert(same, { seed: 93, numRuns: 100 });
  const sameOrNone = fc.property(damaged(valid), (bytes) => {
    const command = decodeInRecord(bytes);
    if (command !== null) expect(command).toStrictEqual(generated(bytes));
  });
  fc.assert(sameOrNone, { seed: 93, numRuns: 1000 });
});
