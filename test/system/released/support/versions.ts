/** Selects releases by their age, so that no test lists the newest ones. */
import { RELEASES } from "./releases.ts";

/** The only release whose nodes and clients work together with those of this version. */
export const PREVIOUS_RELEASE: string = RELEASES.at(-1) ?? "";

/** Returns a release and all later ones. */
export function releasesFrom(commit: string): string[] {
  if (!RELEASES.includes(commit)) throw new Error(`${commit} is not a release`);
  return RELEASES.slice(RELEASES.indexOf(commit));
}
