/**
 * `npm run sim:mutants`: plants each bug in a copy of the sources and runs the simulator, or the named
 * scenario, until it is caught. As many at a time as there are processors. Exit code 1 when one survives.
 */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { KNOWN_EVENTS, KNOWN_SEEDS } from "./known-seeds.ts";
import type { Mutant } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { type Effort, type Fate, fateOf } from "./run-mutant.ts";

const { values } = parseArgs({
  options: {
    only: { type: "string" },
    // Seeds are the same each time; how long it takes to come to the one that sees a bug is up to the machine.
    seconds: { type: "string", default: "600" },
    events: { type: "string", default: String(KNOWN_EVENTS) },
    from: { type: "string", default: "1" },
    // Runs the simulator also where a scenario is known to catch the bug.
    simulate: { type: "boolean", default: false },
    // Mutants at a time.
    jobs: { type: "string", default: String(availableParallelism()) },
    // Searches from the first seed on, also where one is known.
    search: { type: "boolean", default: false },
    // Prints the seeds that caught something, as known-seeds.ts has them.
    seeds: { type: "boolean", default: false },
  },
});
const effort: Effort = {
  seconds: Number(values.seconds),
  events: Number(values.events),
  from: Number(values.from),
  knownSeeds: values.search ? {} : KNOWN_SEEDS,
};
const jobs = Number(values.jobs);
if (!Number.isInteger(jobs) || jobs < 1) {
  throw new Error(`Expected --jobs to be a number from 1 on, got ${values.jobs}`);
}

const chosen = MUTANTS.filter(
  ({ name }) => values.only === undefined || name.includes(values.only),
);
// Those that take longest begin first: searches before known seeds, and these before scenarios.
const rankOf = ({ name, scenario }: Mutant): number => {
  if (scenario !== undefined && !values.simulate) return 2;
  return effort.knownSeeds[name] === undefined ? 0 : 1;
};
const waiting = chosen.toSorted((one, other) => rankOf(one) - rankOf(other));
const fates = new Map<Mutant, Fate>();

async function work(): Promise<void> {
  for (let listed = waiting.shift(); listed !== undefined; listed = waiting.shift()) {
    const { scenario, ...simulated } = listed;
    const startedAt = performance.now();
    const fate = await fateOf(values.simulate ? simulated : listed, effort);
    fates.set(listed, fate);
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    const seeds = scenario === undefined || values.simulate ? `${fate.seeds} seeds` : "scenario";
    const verdict = fate.isCaught ? "caught  " : "SURVIVED";
    console.log(`${verdict} ${listed.name} | ${seeds}, ${seconds} s | ${fate.by}`);
    if (fate.seed !== undefined && fate.seed !== KNOWN_SEEDS[listed.name]) {
      console.log(`         put seed ${fate.seed} into known-seeds.ts, so that the gate runs it`);
    }
  }
}

await Promise.all(Array.from({ length: jobs }, work));
if (values.seeds) {
  for (const { name } of chosen) {
    const seed = [...fates].find(([mutant]) => mutant.name === name)?.[1].seed;
    if (seed !== undefined) console.log(`  ${JSON.stringify(name)}: ${seed},`);
  }
}
const survivors = [...fates.values()].filter(({ isCaught }) => !isCaught).length;
console.log(`${chosen.length} mutants, ${chosen.length - survivors} caught, ${survivors} survived`);
process.exitCode = survivors === 0 && chosen.length > 0 ? 0 : 1;
