// The generated code, with our writer and reader, agrees with protobufjs on every message of
// proto/. Method: protobufjs loads the same files by reflection. Random messages must have the same
// bytes, and damaged bytes must be refused by both or decoded alike.
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import { raftwork } from "../../src/gen/raftwork.js";
import type { MessageClass } from "../../src/model/wire/message-codec.ts";
import { cases } from "../support/suite.ts";

const directory = fileURLToPath(new URL("../../proto/", import.meta.url));
const root = protobuf.loadSync(readdirSync(directory).map((name) => directory + name));
const TYPES = (root.resolveAll().lookup("raftwork") as protobuf.Namespace).nestedArray.filter(
  (type) => type instanceof protobuf.Type,
);

const uint32 = fc.oneof(fc.nat({ max: 300 }), fc.nat({ max: 2 ** 32 - 1 }));
const uint64 = fc.oneof(uint32, fc.maxSafeNat());
const SCALARS: Record<string, fc.Arbitrary<unknown>> = {
  uint32,
  fixed32: uint32,
  uint64,
  fixed64: uint64,
  double: fc.double(),
  bool: fc.boolean(),
  string: fc.oneof(fc.string({ maxLength: 140, size: "max" }), fc.string({ unit: "binary" })),
  bytes: fc.oneof(fc.uint8Array(), fc.nat({ max: 1200 }).map(filled)),
};

function filled(length: number): Uint8Array {
  return new Uint8Array(length).map((_, at) => at + length);
}

function messages(type: protobuf.Type, depth = 0): fc.Arbitrary<object> {
  const fields: Record<string, fc.Arbitrary<unknown>> = {};
  for (const { name, type: scalar, resolvedType, repeated } of type.fieldsArray) {
    const isNested = resolvedType instanceof protobuf.Type;
    if (isNested && depth === 3) continue;
    const one = isNested ? messages(resolvedType, depth + 1) : SCALARS[scalar];
    if (one === undefined) throw new Error(`no values for ${type.name}.${name}`);
    fields[name] = repeated ? fc.array(one, { maxLength: 3 }) : one;
  }
  return fc.record(fields, { requiredKeys: [] });
}

function generated({ name }: protobuf.Type): MessageClass<object> {
  return raftwork[name as "Frame"];
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

function expectSameBytes(type: protobuf.Type, wire: object): void {
  const ours = generated(type).encode(wire as never);
  expect(hex(ours.finish()), type.name).toBe(hex(type.encode(wire).finish()));
}

/** Returns the fields as text, with numbers for Longs, or "refused". */
function outcome(decode: () => object): string {
  const plain = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return String(value);
    if (value instanceof Uint8Array) return hex(value);
    if ("toNumber" in value) return `${(value as { toNumber(): number }).toNumber()}`;
    return Object.entries(value)
      .map(([key, field]) => [key, plain(field)] as const)
      .filter(([, field]) => !Array.isArray(field) || field.length > 0);
  };
  try {
    return JSON.stringify(plain(decode()));
  } catch {
    return "refused";
  }
}

test("every message has the bytes that protobufjs writes (SEED=91)", async () => {
  expect(TYPES.length).toBeGreaterThan(100);
  for (const type of TYPES) {
    for (const wire of await fc.sample(messages(type), { seed: 91, numRuns: cases(20) })) {
      expectSameBytes(type, wire);
    }
  }
});

test("whole, changed and cut messages are decoded or refused as by protobufjs (SEED=92)", async () => {
  const damage = fc.tuple(fc.nat(), fc.constantFrom(0, 1, 0x7f, 0x80, 0xff), fc.nat({ max: 255 }));
  let refused = 0;
  for (const type of TYPES) {
    const samples = await fc.sample(fc.tuple(messages(type), damage), {
      seed: 92,
      numRuns: cases(10),
    });
    for (const [wire, [position, edge, byte]] of samples) {
      const whole = new Uint8Array(type.encode(wire).finish());
      if (whole.length === 0) continue;
      const at = position % whole.length;
      const changed = [whole.with(at, edge), whole.with(at % 20, byte), whole.subarray(0, at)];
      const overlong = whole.slice().fill(0xff, at % 20, (at % 20) + (byte % 11));
      for (const bytes of [whole, overlong, ...changed]) {
        const ours = outcome(() => generated(type).decode(bytes));
        expect(ours, `${type.name} ${hex(bytes)}`).toBe(outcome(() => type.decode(bytes)));
        if (ours === "refused") refused += 1;
      }
    }
  }
  expect(refused).toBeGreaterThan(100);
});

test("no byte is lost, whichever field crosses the end of the buffer or a size of length", () => {
  const type = root.lookupType("raftwork.Frame");
  const small = Array.from({ length: 8 }, () => ({ data: filled(440) }));
  const sizes = Array.from({ length: 520 }, (_, size) => size);
  for (const size of [...sizes, 12_790, 16_383, 16_384, 2_100_000]) {
    const entries = [...small, { data: filled(size) }, { term: Number.MAX_SAFE_INTEGER }];
    expectSameBytes(type, { messages: [{ entries, context: filled(600) }, { group: 1 }] });
  }
  for (const size of sizes) {
    const place = { queue: "q".repeat(127), key: "é".repeat(10), priority: 0.5 };
    const searchable = Array.from({ length: 30 }, () => ({ name: "n".repeat(115) }));
    const runStart = { input: filled(size), searchable, place };
    expectSameBytes(root.lookupType("raftwork.Command"), { runStart });
  }
});

test("a message may be encoded while another is unfinished", () => {
  const first = raftwork.RaftEntry.encode({ term: 1 });
  const second = raftwork.RaftEntry.encode({ index: 2 });
  expect([hex(first.finish()), hex(second.finish())]).toEqual(["0801", "1002"]);
});
