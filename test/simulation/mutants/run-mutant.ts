/** Plants one bug and sees what becomes of it, in a process of its own: it may never end. */
import { execFile } from "node:child_process";
import { buildPatched, ROOT } from "./build.ts";
import type { Mutant } from "./mutant.ts";

/** How long and how to look for it. */
export interface Effort {
  readonly seconds: number;
  readonly events: number;
  readonly from: number;
  /** Seeds that are tried first, by the mutant's name. */
  readonly knownSeeds?: Readonly<Record<string, number>>;
}

/** How a mutant fared. */
export interface Fate {
  readonly isCaught: boolean;
  /** Seeds it took, or that were run in vain; 0 for scenarios. */
  readonly seeds: number;
  /** The seed that saw it. */
  readonly seed?: number;
  /** What caught it, or what went wrong instead. */
  readonly by: string;
}

/** What a process that has ended leaves. */
interface Ended {
  /** Null when it was ended by a signal, as one is that takes too long. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Longer than any seed takes. */
const TIMEOUT_MS = 20_000;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

/** Rejects when it cannot be planted. */
export async function fateOf(mutant: Mutant, effort: Effort): Promise<Fate> {
  return mutant.scenario === undefined
    ? simulate(mutant, effort)
    : playScenario(mutant, mutant.scenario);
}

/** Runs the seed that is known to see the bug, and when it does not any more, all from the first on. */
async function simulate(mutant: Mutant, effort: Effort): Promise<Fate> {
  const { name, patches, simulator = "core" } = mutant;
  const entry =
    simulator === "programs" ? "test/programs/main.ts" : `test/simulation/${simulator}-main.ts`;
  const script = buildPatched({ name: folderOf(name), entry, patches });
  const options = { core: ["--events", String(effort.events)], host: [], programs: ["--brief"] }[
    simulator
  ];
  const known = effort.knownSeeds?.[name];
  if (known !== undefined) {
    const args = ["--seed", String(known), ...options];
    const fate = fateBy(await run(script, args, effort.seconds * 1000 + TIMEOUT_MS), known);
    if (fate.isCaught) return fate;
  }
  const { seconds, from } = effort;
  const args = ["--seconds", String(seconds), "--from", String(from), ...options];
  return fateBy(await run(script, args, seconds * 1000 + TIMEOUT_MS), from);
}

function fateBy({ code, stdout, stderr }: Ended, from: number): Fate {
  const failed = /^seed (\d+) failed: (?:Violation: )?([^\n]*)/m.exec(stderr);
  if (failed?.[1] !== undefined) {
    const seed = Number(failed[1]);
    return { isCaught: true, seeds: seed - from + 1, seed, by: (failed[2] ?? "").slice(0, 90) };
  }
  if (code === null) return { isCaught: true, seeds: 0, by: "it does not end" };
  const ran = /^(\d+) seeds/m.exec(stdout);
  return { isCaught: false, seeds: Number(ran?.[1] ?? 0), by: stderr.slice(0, 300) };
}

async function playScenario(mutant: Mutant, scenario: string): Promise<Fate> {
  const { name, patches, simulator } = mutant;
  const folder = simulator === "host" ? "host/scenarios" : "scenarios";
  const entry = `test/simulation/${folder}/main.ts`;
  const script = buildPatched({ name: `${folderOf(name)}-scenario`, entry, patches });
  const { code, stderr } = await run(script, [scenario], TIMEOUT_MS);
  const isCaught = code === 1 && stderr.includes("scenario failed:");
  return { isCaught, seeds: 0, by: isCaught ? `"${scenario}"` : stderr.slice(0, 300) };
}

function run(script: string, args: readonly string[], timeout: number): Promise<Ended> {
  const options = { cwd: ROOT, timeout, maxBuffer: OUTPUT_BYTES_MAX } as const;
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [script, ...args],
      options,
      (_error, stdout, stderr) => {
        resolve({ code: child.exitCode, stdout, stderr });
      },
    );
  });
}

function folderOf(name: string): string {
  return name.replaceAll(/[^a-z0-9]+/g, "-");
}
