/** The warning in the top bar while the cluster is not healthy. */
import type { BrokenLinkAnswer, MemberAnswer } from "../../src/http/answers.ts";
import { hasBrokenLink } from "../../src/view/cluster.ts";
import { lengthText } from "../../src/view/format.ts";
import { follow, linkTo } from "../app/address.ts";
import { hasQuorum } from "../app/api.ts";
import { cluster } from "./cluster-state.ts";

/** Returns the state of a member. An `unreachable` one is running, but its link is broken. */
export function memberState(
  { nodeId, isConnected }: MemberAnswer,
  brokenLinks: readonly BrokenLinkAnswer[],
): "up" | "down" | "unreachable" {
  if (isConnected) return "up";
  return hasBrokenLink(brokenLinks, nodeId) ? "unreachable" : "down";
}

/** Says why there is no quorum. */
export function noQuorumText(): string {
  const database = cluster.value?.database;
  if (database === undefined) return "No quorum";
  return database.isReachable ? "No leader" : "Database unreachable";
}

/** Names all troubles, the worst first, and links to the cluster page. */
export function Trouble() {
  const { members = [], brokenLinks = [], held, stalled, deletedAfterMs } = cluster.value ?? {};
  const down = members.filter((member) => memberState(member, brokenLinks) === "down");
  const troubles = [
    !hasQuorum.value && noQuorumText(),
    stalled !== undefined && `Stalled: ${stalled.description}`,
    held !== undefined && "Cluster held",
    down.length === 1 && `${down[0]?.nodeId} is down`,
    down.length > 1 && `${down.length} nodes are down`,
    brokenLinks.length > 0 && "Broken links",
    deletedAfterMs !== undefined && `retention.runs frees ids after ${lengthText(deletedAfterMs)}`,
  ].filter((text) => text !== false);
  return (
    <span class="trouble" aria-live="assertive">
      {troubles.length > 0 && (
        <a href={linkTo({ page: "cluster" })} onClick={follow({ page: "cluster" })}>
          {troubles.join(" · ")}
        </a>
      )}
    </span>
  );
}
