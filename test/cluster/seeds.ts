/** Seeds for tests of whole clusters. */
import { IS_FULL, IS_SLOW, testSeed } from "../support/suite.ts";

const FULL_SEEDS = Number(process.env["SEEDS"] ?? 5);

/**
 * The quick suite gets seeds 1 to `count`. The full suite gets the `fullCount` seeds after those and a new one; the gate gets the first
 * two fifths of the `fullCount`.
 */
export function seeds(count: number, fullCount: number = FULL_SEEDS): number[] {
  if (!IS_SLOW) return Array.from({ length: count }, (_, at) => at + 1);
  const length = IS_FULL ? fullCount : Math.ceil((2 * fullCount) / 5);
  const fixed = Array.from({ length }, (_, at) => count + at + 1);
  return IS_FULL ? [...new Set([...fixed, testSeed()])] : fixed;
}
