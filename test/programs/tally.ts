/** Counts what a series of programs was allowed: exemptions, and forks that were refused or blocked. */
import type { Verdict } from "./check.ts";
import { ENTITY_EXEMPTIONS } from "./entity-oracle.ts";
import type { Ledger } from "./ledger.ts";
import { hasRepeatedName } from "./mix-ups.ts";
import { EXEMPTIONS as TREE_EXEMPTIONS } from "./oracle.ts";

const EXEMPTIONS = [...TREE_EXEMPTIONS, ...ENTITY_EXEMPTIONS];
const SEEDS_SHOWN = 6;
const FORKS = [
  "refused",
  "refused without a repeated name",
  "blocked",
  "blocked without a repeated name",
] as const;

export class Tally {
  #programs = 0;
  #excused = 0;
  #forksAsked = 0;
  #forksMade = 0;
  /** The seed of each case. */
  readonly #seeds = new Map<string, number[]>([...EXEMPTIONS, ...FORKS].map((name) => [name, []]));

  add(seed: number, ledger: Ledger, { exemptions }: Verdict): void {
    this.#programs += 1;
    if (exemptions.size > 0) this.#excused += 1;
    for (const exemption of exemptions) this.#note(exemption, seed, 1);
    // Resumed children are forks too.
    const made = ledger.runs.filter(({ forkedFrom }) => forkedFrom !== null).length;
    this.#forksMade += made;
    this.#forksAsked += made + ledger.refusedForks;
    const stopped = { refused: ledger.refusedForks, blocked: ledger.blockedForks.size };
    for (const [how, count] of Object.entries(stopped)) {
      this.#note(how, seed, count);
      if (!hasRepeatedName(ledger)) this.#note(`${how} without a repeated name`, seed, count);
    }
  }

  toString(): string {
    return [
      `${this.#excused} of ${this.#programs} programs (${percent(this.#excused, this.#programs)}) used an exemption:`,
      ...EXEMPTIONS.map((name) => this.#line(name, this.#programs)),
      `${this.#forksMade} of ${this.#forksAsked} forks were made:`,
      ...FORKS.map((name) => this.#line(name, this.#forksAsked)),
    ].join("\n");
  }

  #note(name: string, seed: number, count: number): void {
    for (let left = count; left > 0; left -= 1) this.#seeds.get(name)?.push(seed);
  }

  #line(name: string, total: number): string {
    const seeds = this.#seeds.get(name) ?? [];
    const examples = [...new Set(seeds)].slice(0, SEEDS_SHOWN).join(" ");
    const share = percent(seeds.length, total).padStart(7);
    return `${String(seeds.length).padStart(6)} ${share}  ${name}${examples && `: seeds ${examples}`}`;
  }
}

function percent(part: number, total: number): string {
  return `${((100 * part) / Math.max(total, 1)).toFixed(1)} %`;
}
