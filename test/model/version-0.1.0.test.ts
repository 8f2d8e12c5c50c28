// Data written by version 0.1.0 is decoded and re-encoded to the same bytes, so a node that
// applies it again gets the state that it had.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { decodeCommand, encodeCommand } from "../../src/model/commands/command.ts";
import * as records from "../../src/model/runs/run-record.ts";

type Family = "commands" | "run" | "operation" | "request" | "head" | "machine";
const WRITTEN = JSON.parse(
  readFileSync(new URL("testdata/version-0.1.0.json", import.meta.url), "utf8"),
) as Record<Family, readonly string[]>;

const again: Readonly<Record<Family, (bytes: Uint8Array) => Uint8Array>> = {
  commands: (bytes) => encodeCommand(decodeCommand(bytes, { group: 1, index: 1 })),
  run: (bytes) => records.encodeRunRecord(records.decodeRunRecord(bytes)),
  operation: (bytes) => records.encodeOperationRecord(records.decodeOperationRecord(bytes)),
  request: (bytes) => records.encodeRequestRecord(records.decodeRequestRecord(bytes)),
  head: (bytes) => records.encodeHead(records.decodeHead(bytes)),
  machine: (bytes) => records.encodeMachineRecord(records.decodeMachineRecord(bytes)),
};

test.each(Object.keys(again) as Family[])(
  "the bytes of version 0.1.0 are re-encoded unchanged: %s",
  (family) => {
    const written = WRITTEN[family];
    expect(written.length).toBeGreaterThan(10);
    const found = written.map((text) =>
      Buffer.from(again[family](Buffer.from(text, "base64"))).toString("base64"),
    );
    expect(found).toEqual(written);
  },
);
