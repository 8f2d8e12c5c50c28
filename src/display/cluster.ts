/** The state of a cluster in sentences, for the health probe, the command line and the page. */
import { rowsText } from "./inbox.ts";

interface Member {
  readonly nodeId: string;
  readonly address: string;
  readonly role: string;
  readonly isConnected: boolean;
}

interface Link {
  readonly from: string;
  readonly to: string;
}

interface Stall {
  readonly description: string;
  readonly workflowId?: string | undefined;
  readonly label?: string | undefined;
}

/** What `ClusterInfo` and `ClusterAnswer` have in common. The page cannot import the former. */
interface Cluster {
  readonly leaderNodeId: string | null;
  readonly members: readonly Member[];
  readonly brokenLinks: readonly Link[];
  readonly database?: { readonly isReachable: boolean } | undefined;
  readonly votersMax?: number | undefined;
}

/** Explains why nothing runs in a held cluster. */
export const HELD_TEXT =
  "The cluster was restored from a backup, or copied from another environment, and is held: no step starts and no timer fires until it is released";

/** The warning that goes with a release; `backupTime` is formatted. */
export function releaseWarning(
  backupTime: string,
  dueHandlers: number,
  inboxRows: number | null = 0,
): string {
  const runs = dueHandlers === 1 ? "1 ended run" : `${dueHandlers} ended runs`;
  const rows = inboxRows === null ? "an unknown number of rows" : rowsText(inboxRows, "waiting");
  return [
    `Steps that the old cluster ran after the backup (${backupTime}) may run again, even those with atMostOnce.`,
    dueHandlers !== 0 &&
      `The release starts the onFailure workflow of ${runs}; see raftwork cluster handlers.`,
    inboxRows !== 0 && `The release delivers ${rows} of the inbox; see raftwork inbox list.`,
  ]
    .filter(Boolean)
    .join(" ");
}

/**
 * Describes a stall: `Stalled: no node with the label "gpu" can run a step; video-7 is waiting`.
 */
export function stallText({ description, workflowId, label }: Stall): string {
  const why =
    label === undefined
      ? description
      : `no node with the label ${JSON.stringify(label)} can run a step`;
  return `Stalled: ${why}${workflowId === undefined ? "" : `; ${workflowId} is waiting`}`;
}

/**
 * Describes whether the cluster works, how many more nodes it can lose, and which links are broken.
 */
export function quorumText(info: Cluster): string {
  if (info.database !== undefined) return `${databaseText(info)}.`;
  const { members, leaderNodeId, brokenLinks } = info;
  const voters = members.filter(({ role }) => role === "voter");
  if (brokenLinks.length > 0) return `${partitionText(voters, info)} ${brokenLinksText(info)}.`;
  if (voters.length <= 1) return "Single node: the cluster is available while this process runs.";
  const answering = voters.filter(({ isConnected }) => isConnected).length;
  const spare = answering - majorityOf(voters);
  const known = `${answering} of ${voters.length} voters${learnersText(info)} are reachable`;
  if (spare < 0) return `${known}: no quorum, so nothing can be committed.`;
  if (leaderNodeId === null) return `${known}, but no leader is known.`;
  const failures = spare === 1 ? "1 more failure" : `${spare || "no"} more failures`;
  return `${known}: the cluster is available and tolerates ${failures}.`;
}

/** Describes a cluster whose log is in a database. */
export function databaseText({ database, leaderNodeId }: Cluster): string {
  if (database?.isReachable !== true) {
    return "The database is unreachable from this node, or refuses writes. Check the database and the network";
  }
  return leaderNodeId === null
    ? "No leader is known: a node takes over when the last leader's lease has expired"
    : "The log is in PostgreSQL: the cluster is available while the database and any one node are running";
}

/** Counts the learners, where `votersMax` makes them permanent. */
function learnersText({ members, votersMax }: Cluster): string {
  const learners = members.filter(({ role }) => role === "learner");
  if (votersMax === undefined || learners.length === 0) return "";
  const answering = learners.filter(({ isConnected }) => isConnected).length;
  return ` and ${answering} of ${learners.length} learners`;
}

/**
 * Describes broken links: "amber and birch cannot reach each other; amber cannot reach cedar at
 * 10.0.0.3:7400".
 */
export function brokenLinksText({ members, brokenLinks }: Cluster): string {
  const parts = brokenLinks.flatMap(({ from, to }) => {
    if (isBroken(brokenLinks, to, from)) {
      return from < to ? [`${from} and ${to} cannot reach each other`] : [];
    }
    const address = members.find(({ nodeId }) => nodeId === to)?.address;
    return [`${from} cannot reach ${to}${address === undefined ? "" : ` at ${address}`}`];
  });
  return `Broken ${parts.length === 1 ? "link" : "links"}: ${parts.join("; ")}`;
}

/** Returns true if a node is one end of a broken link, which implies that it is running. */
export function hasBrokenLink(links: readonly Link[], nodeId: string): boolean {
  return links.some(({ from, to }) => from === nodeId || to === nodeId);
}

/** Returns true if this node receives messages from a majority of the voters. */
export function hasMajority(members: readonly Member[]): boolean {
  const voters = members.filter(({ role }) => role === "voter");
  return voters.filter(({ isConnected }) => isConnected).length >= majorityOf(voters);
}

/** Makes no claim about further losses: with broken links, that depends on which node is lost. */
function partitionText(
  voters: readonly Member[],
  { leaderNodeId: leader, brokenLinks }: Cluster,
): string {
  if (leader === null) return "No leader is known.";
  const answering = voters.filter(
    ({ nodeId, isConnected }) =>
      (isConnected || hasBrokenLink(brokenLinks, nodeId)) &&
      !isBroken(brokenLinks, leader, nodeId) &&
      !isBroken(brokenLinks, nodeId, leader),
  ).length;
  const state =
    answering < majorityOf(voters) ? "nothing can be committed" : "the cluster is available";
  return `${answering} of ${voters.length} voters are connected to the leader: ${state}.`;
}

function isBroken(links: readonly Link[], from: string, to: string): boolean {
  return links.some((link) => link.from === from && link.to === to);
}

function majorityOf(voters: readonly Member[]): number {
  return Math.floor(voters.length / 2) + 1;
}
