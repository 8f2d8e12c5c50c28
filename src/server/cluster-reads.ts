/** Routes that tell of the cluster: its members, and which workflows they have. */
import { COMMAND_NAME } from "../builtin/command-run.ts";
import { SCHEDULE_WORKFLOW } from "../model/names.ts";
import { quorumText } from "../view/cluster.ts";
import { clusterAnswer, figuresAnswer, workflowsAnswer } from "./answer-schemas.ts";
import type { ClusterAnswer, WorkflowAnswer, WorkflowVersionAnswer } from "./cluster-answers.ts";
import { type Route, route } from "./route.ts";
import type { ServedNode } from "./served-node.ts";
import type { WorkflowFigures } from "./workflow-figures.ts";

/** Every node has these of itself, and nobody starts them. */
const BUILT_IN: ReadonlySet<string> = new Set([COMMAND_NAME, SCHEDULE_WORKFLOW]);

/** The routes. */
export const clusterReads: readonly Route[] = [
  route({
    method: "GET",
    path: "/workflows",
    role: "read",
    summary: "Workflows that nodes have or runs need, with their versions",
    answers: { 200: workflowsAnswer },
    handle: async ({ node, figures }) => {
      const known = await figures.workflows(node.asOf().time);
      const workflows = workflowsOf(node, known);
      return { status: 200, body: { asOf: node.asOf(), workflows, since: known.since } };
    },
  }),
  route({
    method: "GET",
    path: "/cluster",
    role: "read",
    summary: "The members of the cluster and how they stand",
    answers: { 200: clusterAnswer },
    handle: async ({ node }) => ({ status: 200, body: await clusterOf(node) }),
  }),
  route({
    method: "GET",
    path: "/cluster/figures",
    role: "read",
    summary: "How the cluster went in the last 15 minutes, as this node has seen it",
    answers: { 200: figuresAnswer },
    handle: ({ figures }) => ({ status: 200, body: figures.cluster.answer() }),
  }),
];

/** One version of a workflow, while it is put together. */
interface FoundVersion {
  readonly nodeIds: Set<string>;
  activeRuns: number;
}

function workflowsOf(node: ServedNode, figures: WorkflowFigures): WorkflowAnswer[] {
  const { group, registry, nodeId } = node.core;
  const found = new Map<string, Map<number, FoundVersion>>();
  const versionOf = (name: string, version: number): FoundVersion => {
    const versions = found.get(name) ?? new Map<number, FoundVersion>();
    found.set(name, versions);
    const one = versions.get(version) ?? { nodeIds: new Set<string>(), activeRuns: 0 };
    versions.set(version, one);
    return one;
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
      if (BUILT_IN.has(name)) continue;
      for (const version of versions) versionOf(name, version).nodeIds.add(at);
    }
  }
  for (const { name, version, runs } of group.workflowsInUse()) {
    if (!BUILT_IN.has(name)) versionOf(name, version).activeRuns = runs;
  }
  return [...found.keys()].toSorted().map((name) => {
    const versions = [...(found.get(name) ?? [])]
      .toSorted(([one], [other]) => other - one)
      .map(([version, { nodeIds, activeRuns }]): WorkflowVersionAnswer => {
        const messages = messagesOf(node, name, version);
        const ended = figures.runsOf(name, version);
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
  return { signals: Object.keys(signals ?? {}), queries, updates };
}

async function clusterOf(node: ServedNode): Promise<ClusterAnswer> {
  const { nodeId: _asked, ...stats } = await node.runtime.cluster.stats();
  return { asOf: node.asOf(), ...stats, standing: quorumText(stats) };
}
