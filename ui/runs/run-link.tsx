/** A run in a list: its mark, its id, where it stands, and the strip of its work. */
import type { RunRow } from "../../src/server/answers.ts";
import { briefOf, standingOf } from "../../src/view/standing.ts";
import { lengthText } from "../../src/view/words.ts";
import { follow, isOpen, linkTo, runAddress } from "../app/address.ts";
import { now } from "../app/clock.ts";
import { RunMark } from "../parts/marks.tsx";
import { Strip } from "./strip.tsx";

interface RunLinkProps {
  readonly row: RunRow;
  /** Why something could not be done to it; it stands in the place of how it stands. */
  readonly refusal?: string | undefined;
}

/** Leads to the run. */
export function RunLink({ row, refusal }: RunLinkProps) {
  const { workflowId, startedAt } = row;
  const standing = standingOf(row, now.value);
  const { mark } = standing;
  const target = runAddress(row);
  return (
    <a
      class="row"
      href={linkTo(target)}
      aria-current={isOpen(row) ? "true" : undefined}
      onClick={follow(target)}
    >
      <RunMark mark={mark} />
      <span class="id">{workflowId}</span>
      <span class="age">{lengthText(now.value - startedAt)}</span>
      {refusal === undefined ? (
        <span class={`says ${mark}`}>{briefOf(standing)}</span>
      ) : (
        <span class="says failed" title={refusal}>
          {refusal}
        </span>
      )}
      <Strip row={row} />
    </a>
  );
}
