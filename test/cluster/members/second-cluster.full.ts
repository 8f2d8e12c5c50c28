// Goal: a node warns if it discovers a second cluster. Method: whole nodes on virtual time.
import { expect, test } from "vitest";
import type { NodeCluster } from "../../support/nodes/cluster.ts";
import { newCluster } from "../support/open.ts";

const discovering = (addresses: string[]) => ({ start: () => {}, addresses: () => addresses });
const warned = (at: NodeCluster, text: string) =>
  at.lines
    .filter(({ level, message }) => level === "warn" && message.includes(text))
    .map(({ fields }) => fields);

test("two complete clusters that discover each other warn once, but not of a record that soon expires", async () => {
  const at = newCluster({ seed: 2, nodes: ["n1", "n2", "n3", "n4"] });
  const [left, right] = [
    ["n1:7001", "n2:7002"],
    ["n3:7003", "n4:7004"],
  ];
  const starts = Object.entries({ n1: left, n2: left, n3: right, n4: right }).map(([id, seen]) =>
    at.start(id, { bootstrapExpect: 2, candidates: discovering(seen) }),
  );
  await at.wait(Promise.all(starts));
  await at.advance(2000);
  const warnings = () => warned(at, "another cluster");
  left.push("n3:7003");
  await at.advance(120_000);
  left.pop();
  await at.advance(31_000);
  expect(warnings()).toEqual([]);

  left.push(...right);
  await at.advance(100_000);
  expect(warnings()).toEqual([]);
  await at.advance(120_000);
  const found = { otherClusterId: at.clusterId("n3") };
  expect(warnings()).toMatchObject([found, found]);
});
