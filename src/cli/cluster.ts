/** `raftwork cluster info` and `raftwork workflows`: who is there, and what they run. */

import type { ClusterAnswer, MemberAnswer, WorkflowsAnswer } from "../server/cluster-answers.ts";
import { byteText } from "../util/byte-text.ts";
import { hasBrokenLink } from "../view/cluster.ts";
import { lengthText } from "../view/words.ts";
import { ApiClient, type ServerFlags } from "./api-client.ts";
import type { OutputFlags } from "./output-flags.ts";
import { jsonLines, Screen, writeIds } from "./screen.ts";
import { type Cell, tableLines } from "./table.ts";

/** A server of an older version sends no `brokenLinks`. */
type AnyClusterAnswer = Omit<ClusterAnswer, "brokenLinks"> &
  Partial<Pick<ClusterAnswer, "brokenLinks">>;

const MEMBER_HEADINGS = [
  { name: "NODE" },
  { name: "ADDRESS" },
  { name: "ROLE" },
  { name: "LEADS" },
  { name: "BEHIND" },
  { name: "VERSION" },
  { name: "DISK" },
  { name: "MEMORY" },
  { name: "SINCE" },
];
const WORKFLOW_HEADINGS = [
  { name: "WORKFLOW" },
  { name: "RUNNING", isFigure: true },
  { name: "FAILED", isFigure: true },
  { name: "MEDIAN" },
  { name: "95 %" },
  { name: "NODES" },
  { name: "SIGNALS" },
  { name: "QUERIES" },
  { name: "UPDATES" },
] as const;

/** Prints the members of the cluster. @throws {CommandError} */
export async function clusterInfo(flags: ServerFlags & OutputFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  if (flags.quiet) {
    const { members } = await client.ask<ClusterAnswer>("/cluster");
    writeIds(
      members.map(({ nodeId }) => nodeId),
      false,
    );
    return;
  }
  const screen = new Screen();
  await screen.show(async () => {
    const cluster = await client.ask<ClusterAnswer>("/cluster");
    if (flags.json) return { lines: jsonLines([cluster]) };
    const rows = cluster.members.map((member) => memberRow(member, cluster));
    return { lines: tableLines(MEMBER_HEADINGS, rows, screen), notes: [cluster.standing] };
  }, flags.watch);
}

/** Prints each version of each workflow. @throws {CommandError} */
export async function workflows(flags: ServerFlags & OutputFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  if (flags.quiet) {
    const found = await client.ask<WorkflowsAnswer>("/workflows");
    writeIds(
      found.workflows.map(({ name }) => name),
      false,
    );
    return;
  }
  const screen = new Screen();
  await screen.show(async () => {
    const found = await client.ask<WorkflowsAnswer>("/workflows");
    if (flags.json) return { lines: jsonLines(found.workflows) };
    const rows = found.workflows.flatMap(({ name, versions }) =>
      versions.map(({ version, activeRuns, ended, nodeIds, messages }): Cell[] => [
        `${name}@${version}`,
        `${activeRuns}`,
        { text: `${ended.failed}`, style: ended.failed > 0 ? "bad" : "plain" },
        ended.medianMs === null ? "" : lengthText(ended.medianMs),
        ended.highMs === null ? "" : lengthText(ended.highMs),
        nodeIds.length === 0 ? { text: "none", style: "bad" } : nodeIds.join(","),
        ...[messages?.signals, messages?.queries, messages?.updates].map(
          (names) => names?.join(",") ?? "",
        ),
      ]),
    );
    if (rows.length === 0) return { lines: [], notes: ["No node has a workflow."] };
    return { lines: tableLines(WORKFLOW_HEADINGS, rows, screen) };
  }, flags.watch);
}

function memberRow(member: MemberAnswer, cluster: AnyClusterAnswer): Cell[] {
  const { asOf, brokenLinks = [] } = cluster;
  const { nodeId, address, role, isLeader, isConnected, behind, version } = member;
  const { diskBytes, memoryBytes, openedAt } = member;
  const absence = hasBrokenLink(brokenLinks, nodeId) ? "unreachable" : "gone";
  return [
    nodeId,
    address,
    role,
    isLeader ? "yes" : "no",
    isConnected ? `${behind ?? ""}` : { text: absence, style: "bad" },
    version ?? "",
    diskBytes === null ? "" : byteText(diskBytes),
    memoryBytes === null ? "" : byteText(memoryBytes),
    openedAt === null ? "" : lengthText(asOf.time - openedAt),
  ];
}
