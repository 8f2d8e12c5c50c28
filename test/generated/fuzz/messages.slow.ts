// Goal: a node answers or refuses any request from another node, and keeps running. Method: whole
// nodes on virtual time and an in-memory network; an unknown node calls every method of each with
// arbitrary bytes, most of them almost valid. No node stops or logs an internal error, and a run
// that is started afterwards completes on all of them. The seed is in the test name.
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { encodeGroupCall, METHODS, PUBLISH_CODEC } from "../../../src/cluster/links/messages.ts";
import { PREPARE_CODEC } from "../../../src/cluster/members/remote-definitions.ts";
import { MalformedBytesError, RaftworkError } from "../../../src/errors/index.ts";
import { type Command, encodeCommand } from "../../../src/model/commands/command.ts";
import { encodePayload } from "../../../src/model/values/payload-codec.ts";
import type { Transport } from "../../../src/replication/transport/base/transport.ts";
import { command } from "../../model/support/commands.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import type { LogLine } from "../../support/recording-logger.ts";

import { FUZZ_TEST_MS, fuzzing, fuzzSeeds, hostile } from "./fuzz.ts";
import { STEP_TARGETS } from "./step-targets.ts";
import { MESSAGE_TARGETS } from "./targets.ts";

const NODES = ["n1", "n2", "n3"];
const INPUTS = 300;

const work = defineWorkflow({ name: "work", version: 1 }, async (ctx, input: unknown) => {
  const signal = ctx.waitForSignal("go");
  const timer = ctx.sleep(1000);
  await Promise.race([signal, timer]);
  return ctx.step("echo", () => input ?? null);
});

function target(name: string): fc.Arbitrary<Uint8Array> {
  const found = [...MESSAGE_TARGETS, ...STEP_TARGETS].find((one) => one.name === name);
  if (found === undefined) throw new Error(`no target ${name}`);
  return found.valid;
}

const LIMITS = { field: "input", limitBytes: 4096 };
/**
 * Calls that are well-formed and come from no client: starts of a workflow that there is, with any
 * numbers and any bytes as input.
 */
const call = command.map((one): Command => {
  return one.type === "RunStart" ? { ...one, workflowName: "work", workflowVersion: 1 } : one;
});
const calls = fc
  .oneof(
    call,
    call.filter((one) => "requestId" in one),
  )
  .map((one) => {
    return encodeGroupCall({ group: 1, command: encodeCommand(one) });
  });
const prepares = fc.jsonValue().map((value) => {
  return PREPARE_CODEC.encode({ name: "work", version: 1, input: encodePayload(value, LIMITS) });
});

/** A node publishes for itself alone. */
const publishes = fc.integer({ min: 0, max: 9 }).map((commandLevel) => {
  return PUBLISH_CODEC.encode({ nodeId: "stranger", incarnation: 1, commandLevel, workflows: [] });
});

/** Each method with messages that are right. */
const RIGHT = [
  [METHODS.hello, target("hello")],
  [METHODS.join, target("join")],
  [METHODS.leave, target("leave")],
  [METHODS.transfer, target("transfer")],
  [METHODS.publish, fc.oneof(target("publish"), publishes)],
  [METHODS.prepare, fc.oneof(target("prepare"), prepares)],
  [METHODS.call, calls],
  [METHODS.steps, target("steps")],
  [METHODS.stepReports, target("step reports")],
  [METHODS.ask, target("question")],
  ["raftwork.snapshot", fc.uint8Array()],
  ["none", fc.uint8Array()],
] as ReadonlyArray<readonly [method: string, valid: fc.Arbitrary<Uint8Array>]>;

/** Each method with what it is asked; some of it is right. */
const questions = fc.oneof(
  ...RIGHT.map(([method, valid]) => fc.tuple(fc.constant(method), fc.oneof(valid, hostile(valid)))),
);

function strangerIn(cluster: NodeCluster): Transport {
  const transport = cluster.network.transport({ nodeId: "stranger" });
  transport.identify({ clusterId: cluster.clusterId("n1"), incarnation: 1 });
  return transport;
}

type Question = readonly [nodeId: string, question: readonly [method: string, payload: Uint8Array]];

/** Asks, and gives back the method when there was an answer. */
async function ask(
  cluster: NodeCluster,
  stranger: Transport,
  [nodeId, [method, payload]]: Question,
): Promise<string | null> {
  const target = { address: `${nodeId}:${7000 + Number(nodeId.slice(1))}` };
  try {
    await cluster.wait(stranger.call(target, method, { payload, timeoutMs: 2000 }));
    return method;
  } catch (error) {
    expect(error).toBeInstanceOf(RaftworkError);
    return null;
  }
}

/**
 * Runs that strangers start may fail. One whose input or signal is no payload is blocked, and
 * nothing else is.
 */
function isOfItsRun({ message, fields }: LogLine): boolean {
  if (message === "a run timed out" || message === "a run failed") return true;
  return message === "run blocked on this node" && fields["err"] instanceof MalformedBytesError;
}

/** Runs go on, on every node. */
async function expectAlive(cluster: NodeCluster, workflowId: string): Promise<void> {
  const options = { workflowId };
  expect(cluster.living).toEqual(NODES);
  // A well-formed EnvironmentSet holds the cluster, as it is meant to.
  await cluster.wait(cluster.node("n1").cluster.release());
  const started = await cluster.wait(cluster.node("n1").startWorkflow(work, "value", options));
  expect(await cluster.wait(started.waitForCompletion())).toBe("value");
  for (const nodeId of NODES) {
    const run = cluster.node(nodeId).getRun(workflowId);
    expect(await cluster.wait(run.waitForCompletion())).toBe("value");
  }
  await cluster.converge();
}

describe.each(fuzzSeeds())("calls between nodes (SEED=%d)", (seed) => {
  test(
    "any request from an unknown node is answered or refused, and the nodes keep running",
    async () => {
      const cluster = await NodeCluster.open({
        nodes: NODES,
        seed,
        workflows: [work],
        // Strangers would be taken in, or the members removed, which is what they may ask for in an
        // open cluster.
        policy: "restricted",
      });
      const stranger = strangerIn(cluster);
      const answered = new Set<string | null>();
      let requested = 0;
      // However few inputs there is time for, each method is asked something that is right.
      for (const [method, valid] of RIGHT) {
        for (const payload of await fc.sample(valid, { seed, numRuns: 10 })) {
          answered.add(await ask(cluster, stranger, ["n1", [method, payload]]));
        }
      }
      const property = fc.property(
        fc.array(fc.tuple(fc.constantFrom(...NODES), questions), { minLength: 1, maxLength: 5 }),
        async (all) => {
          const answers = await Promise.all(all.map((one) => ask(cluster, stranger, one)));
          for (const method of answers) answered.add(method);
          requested += 1;
          if (requested % 25 === 0) await expectAlive(cluster, `alive-${requested}`);
        },
      );
      await fc.assert(property, fuzzing(seed, INPUTS, 4));
      await expectAlive(cluster, "alive");
      expect([...answered]).toEqual(expect.arrayContaining([...Object.values(METHODS), null]));
      expect(cluster.events.filter((event) => /fatal|stopped/.test(event))).toEqual([]);
      const errors = cluster.lines.filter((line) => line.level === "error" && !isOfItsRun(line));
      expect(errors.map(({ message, fields }) => [message, fields["err"]])).toEqual([]);
      await cluster.wait(stranger.close());
      await cluster.close();
    },
    FUZZ_TEST_MS,
  );
});
