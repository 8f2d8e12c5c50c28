/**
 * Cluster routes: read the members and their workflows, remove members, transfer leadership, and
 * end a hold.
 */
import * as v from "valibot";
import { quorumText } from "../../../display/cluster.ts";
import { heldHandlers } from "../../../engine/calls/delete-calls.ts";
import type {
  ClusterAnswer,
  LeaveBody,
  TransferBody,
  WorkflowAnswer,
  WorkflowVersionAnswer,
} from "../../../http-api/answers.ts";
import { isBuiltIn } from "../../../model/base/names.ts";
import type { Duration } from "../../../util/text/duration.ts";
import { consistency } from "../../base/query-schemas.ts";
import type { ServedNode } from "../../base/served-node.ts";
import { countEnded, type EndedCounts } from "../../stats/ended-counts.ts";
import type { WorkflowFigures } from "../../stats/workflow-figures.ts";
import { type Route, route } from "../base/route.ts";

/** Routes that read the cluster. */
export const clusterReads: readonly Route[] = [
  route({
    method: "GET",
    path: "/workflows",
    role: "read",
    summary: "Lists the workflows that are registered or used by runs, with their versions",
    query: { consistency },
    answers: { 200: "Workflows" },
    handle: async ({ node, figures }) => {
      const known = await figures.workflows(node);
      const counts = await countEnded(node);
      const workflows = workflowsOf(node, known, counts);
      return { status: 200, body: { asOf: node.asOf(), workflows, since: counts.since } };
    },
  }),
  route({
    method: "GET",
    path: "/cluster",
    role: "read",
    summary: "Lists the cluster's members and their status",
    answers: { 200: "Cluster" },
    handle: async ({ node }) => ({ status: 200, body: await clusterOf(node) }),
  }),
  route({
    method: "GET",
    path: "/cluster/handlers",
    role: "read",
    summary: "Lists the runs whose onFailure workflow starts when the hold ends",
    answers: { 200: "DueHandlers" },
    handle: async ({ node }) => ({
      status: 200,
      body: { handlers: await node.runtime.cluster.dueHandlers() },
    }),
  }),
  route({
    method: "GET",
    path: "/cluster/figures",
    role: "read",
    summary: "Returns cluster statistics for the last 15 minutes, as observed by this node",
    answers: { 200: "Figures" },
    handle: ({ figures }) => ({ status: 200, body: figures.cluster.answer() }),
  }),
];

/** Accumulator for one version of a workflow. */
interface FoundVersion {
  readonly nodeIds: Set<string>;
  activeRuns: number;
}

function workflowsOf(
  node: ServedNode,
  figures: WorkflowFigures,
  { byVersion }: EndedCounts,
): WorkflowAnswer[] {
  const { group, registry, nodeId } = node.core;
  const found = new Map<string, Map<number, FoundVersion>>();
  const versionOf = (name: string, version: number): FoundVersion => {
    const versions = found.getOrInsertComputed(name, () => new Map());
    return versions.getOrInsertComputed(version, () => ({
      nodeIds: new Set<string>(),
      activeRuns: 0,
    }));
  };
  const others = group.members().members.filter((member) => member.nodeId !== nodeId);
  const published = [
    { at: nodeId, workflows: registry.published() },
    ...others.map((member) => ({
      at: member.nodeId,
      workflows: group.published(member.nodeId)?.workflows ?? [],
    })),
  ];
  for (const { at, workflows } of published) {
    for (const { name, versions } of workflows) {
      if (isBuiltIn(name)) continue;
      for (const version of versions) versionOf(name, version).nodeIds.add(at);
    }
  }
  for (const { name, version, runs } of group.workflowsInUse()) {
    if (!isBuiltIn(name)) versionOf(name, version).activeRuns = runs;
  }
  return [...found.keys()].toSorted().map((name) => {
    const versions = [...(found.get(name) ?? [])]
      .toSorted(([one], [other]) => other - one)
      .map(([version, { nodeIds, activeRuns }]): WorkflowVersionAnswer => {
        const messages = messagesOf(node, name, version);
        const counts = byVersion.get(`${name}@${version}`) ?? { completed: 0, failed: 0 };
        const ended = { ...counts, ...figures.runsOf(name, version) };
        return { version, nodeIds: [...nodeIds].toSorted(), activeRuns, ended, messages };
      });
    const activeRuns = versions.reduce((sum, version) => sum + version.activeRuns, 0);
    return { name, activeRuns, versions, steps: figures.stepsOf(name) };
  });
}

function messagesOf(
  { core }: ServedNode,
  name: string,
  version: number,
): WorkflowVersionAnswer["messages"] {
  const registered = core.registry.get(name, version);
  if (registered === undefined) return null;
  const { signals, queries, updates } = registered;
  return {
    signals: Object.keys(signals ?? {}),
    queries: Object.keys(queries),
    updates: Object.keys(updates),
  };
}

async function clusterOf(node: ServedNode): Promise<ClusterAnswer> {
  const { inboxCounter } = node.core;
  const inbox = inboxCounter && (await inboxCounter.recent());
  const { nodeId: _asked, ...stats } = await node.runtime.cluster.stats();
  // A local read: this route also answers without a quorum.
  const held = stats.held && {
    ...stats.held,
    dueHandlers: (await heldHandlers(node.core.group.reader.state)).length,
    ...(inboxCounter && inbox?.waiting.rows !== 0 && { inboxRows: inbox?.waiting.rows ?? null }),
  };
  return { asOf: node.asOf(), ...stats, held, inbox, standing: quorumText(stats) };
}

const duration = v.union([v.number(), v.string()]);
const transferBody: v.GenericSchema<unknown, TransferBody> = v.strictObject({
  to: v.optional(v.string()),
  drain: v.optional(duration),
});
const leaveBody: v.GenericSchema<unknown, LeaveBody> = v.strictObject({
  drain: v.optional(duration),
});

/** Routes that change the membership, the leader or the hold. */
export const clusterCalls: readonly Route[] = [
  route({
    method: "DELETE",
    path: "/cluster/members/{nodeId}",
    role: "admin",
    summary: "Removes a node from the cluster permanently, whether it is up or down",
    answers: { 204: null },
    handle: async ({ node, path }) => {
      await node.runtime.cluster.remove(path["nodeId"] ?? "");
      return { status: 204 };
    },
  }),
  route({
    method: "POST",
    path: "/cluster/transfer",
    role: "admin",
    summary: "Transfers leadership to the named node, or to any other voter",
    body: transferBody,
    answers: { 200: "Transferred" },
    handle: async ({ node, body: { to, drain } }) => {
      const options = { to, drain: drain as Duration | undefined };
      return { status: 200, body: { leaderNodeId: await node.runtime.cluster.transfer(options) } };
    },
  }),
  route({
    method: "POST",
    path: "/cluster/leave",
    role: "admin",
    summary: "Gracefully removes the serving node from its cluster and closes it",
    body: leaveBody,
    answers: { 200: "Left" },
    handle: async ({ node, body }) => {
      const { nodeId, cluster } = node.runtime;
      await cluster.leave({ drain: body.drain as Duration | undefined });
      return { status: 200, body: { nodeId } };
    },
  }),
  route({
    method: "POST",
    path: "/cluster/handlers/drop",
    role: "admin",
    summary:
      "Drops the onFailure workflows that wait for the end of the hold: those of one workflow id, or all",
    body: v.strictObject({ workflowId: v.optional(v.string()), all: v.optional(v.boolean()) }),
    answers: { 200: "DroppedHandlers" },
    handle: async ({ node, body }) => ({
      status: 200,
      body: { dropped: await node.runtime.cluster.dropHandlers(body) },
    }),
  }),
  route({
    method: "POST",
    path: "/cluster/release",
    role: "admin",
    summary: "Ends the hold of a restored cluster; steps that ran after the backup may run again",
    answers: { 204: null },
    handle: async ({ node }) => {
      await node.runtime.cluster.release();
      return { status: 204 };
    },
  }),
];
