/** Figures are what a server counts for its page: how runs of each workflow have gone, and how the cluster went of late. */
import { ClusterFigures } from "./cluster-figures.ts";
import { EarlierRuns } from "./earlier-runs.ts";
import { RunShapes } from "./histories.ts";
import { SeenRuns } from "./seen-runs.ts";
import type { ServedNode } from "./served-node.ts";
import type { WorkflowFigures } from "./workflow-figures.ts";

/** The figures of one node, from now on. */
export class Figures {
  readonly cluster: ClusterFigures;
  readonly shapes: RunShapes;
  readonly #seen: SeenRuns;
  readonly #earlier: EarlierRuns;
  readonly #stopSeeing: () => void;

  constructor(node: ServedNode) {
    const { group } = node.core;
    this.#seen = new SeenRuns(group);
    this.#stopSeeing = group.watchers.add(this.#seen);
    this.#earlier = new EarlierRuns(node, this.#seen.figures);
    this.shapes = new RunShapes(node);
    this.cluster = new ClusterFigures(node, this.#seen);
  }

  /** Those of workflows, also of runs that ended before this node was served. `now` is the time of the cluster. */
  async workflows(now: number): Promise<WorkflowFigures> {
    await this.#earlier.added();
    const { figures } = this.#seen;
    figures.upTo(now);
    return figures;
  }

  /** Counts no more. */
  close(): void {
    this.#stopSeeing();
    this.cluster.close();
  }
}
