/** Slow files start first, so that two workers finish at about the same time. */
import { relative } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Approximate seconds of the files that take more than ten. Only their order matters. */
const SECONDS: Readonly<Record<string, number>> = {
  "cli/changes.slow.ts": 34,
  "cli/reads.slow.ts": 26,
  "cluster/ancestors-takeover.slow.ts": 50,
  "cluster/ancestors.slow.ts": 32,
  "cluster/far-apart.test.ts": 30,
  "cluster/forming.test.ts": 17,
  "cluster/leader-changes.slow.ts": 18,
  "cluster/leaving.test.ts": 17,
  "cluster/peers-file.slow.ts": 40,
  "cluster/random-calls.slow.ts": 11,
  "cluster/runs.test.ts": 31,
  "cluster/scenarios-failover.test.ts": 24,
  "cluster/scenarios-network.test.ts": 80,
  "cluster/versions.test.ts": 33,
  "crash/crash.slow.ts": 31,
  "endurance/endurance.full.ts": 43,
  "endurance/long-run.full.ts": 60,
  "examples/certificates.slow.ts": 21,
  "examples/cluster.slow.ts": 17,
  "examples/small.slow.ts": 15,
  "fuzz/bytes.test.ts": 254,
  "fuzz/calls.test.ts": 49,
  "fuzz/messages.test.ts": 17,
  "fuzz/options.test.ts": 82,
  "fuzz/storage.test.ts": 25,
  "machine/machine-properties.test.ts": 33,
  "packages/bundlers.full.ts": 42,
  "packages/dockerfile.full.ts": 25,
  "packages/runners.full.ts": 105,
  "packages/runtimes.full.ts": 55,
  "page/many.full.ts": 39,
  "page/page.slow.ts": 54,
  "page/several.full.ts": 40,
  "postgres/kills.slow.ts": 60,
  "postgres/log.slow.ts": 50,
  "postgres/replicated-log.slow.ts": 20,
  "postgres/transactions.slow.ts": 30,
  "processes/busy.slow.ts": 22,
  "processes/cut-off.slow.ts": 48,
  "processes/discovery-networks.full.ts": 60,
  "processes/discovery.full.ts": 74,
  "processes/endings.slow.ts": 45,
  "processes/far-apart.full.ts": 61,
  "processes/graphs.slow.ts": 25,
  "processes/kubernetes-real.full.ts": 75,
  "processes/kubernetes.full.ts": 27,
  "processes/members.slow.ts": 45,
  "processes/outliving.slow.ts": 26,
  "processes/overload.slow.ts": 20,
  "processes/scenarios.slow.ts": 45,
  "processes/schedules.slow.ts": 28,
  "processes/soak.full.ts": 74,
  "processes/stops.slow.ts": 22,
  "processes/streams.slow.ts": 18,
  "replica/snapshots.test.ts": 33,
  "runtime/crash.slow.ts": 16,
  "runtime/many-runs.full.ts": 90,
  "runtime/sleeping-runs.slow.ts": 18,
  "runtime/stuck.slow.ts": 19,
  "runtime/waiting-starts.slow.ts": 30,
  "scenarios/continuing.test.ts": 67,
  "scenarios/determinism.test.ts": 19,
  "scenarios/graphs.test.ts": 21,
  "scenarios/messages.test.ts": 78,
  "scenarios/other-runs.test.ts": 57,
  "scenarios/pausing.test.ts": 14,
  "scenarios/promises.test.ts": 23,
  "scenarios/queries.test.ts": 17,
  "scenarios/queues.test.ts": 60,
  "scenarios/sagas.test.ts": 14,
  "scenarios/schedules.slow.ts": 60,
  "scenarios/starts.test.ts": 55,
  "scenarios/steps.test.ts": 62,
  "scenarios/updates.test.ts": 34,
  "simulation/fixed-seeds.slow.ts": 50,
  "simulation/host.test.ts": 26,
  "simulation/mutants.test.ts": 17,
  "simulation/one-node.test.ts": 13,
  "storage/level-files.slow.ts": 14,
  "workflow/two-crashes.slow.ts": 27,
};

export default class LongestFirst extends BaseSequencer {
  /** Projects stay together, in the order of their names: workers that serve several files do so for one project only. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { root } = this.ctx.config;
    const secondsOf = ({ moduleId }: TestSpecification): number =>
      SECONDS[relative(`${root}/test`, moduleId)] ?? 0;
    const byProject = new Map<string, TestSpecification[]>();
    for (const file of await super.sort(files)) {
      const { name } = file.project;
      byProject.set(name, [...(byProject.get(name) ?? []), file]);
    }
    return [...byProject.values()].flatMap((own) =>
      own.toSorted((one, other) => secondsOf(other) - secondsOf(one)),
    );
  }
}
