/** What the API is given and answers about the cluster: its members, the workflows that they have, and how both have fared. */
import type { AsOf } from "./answers.ts";

/** How runs have gone that ended since `since` of the answer. */
export interface RunFigures {
  readonly completed: number;
  /** Failed, or ran out of time. */
  readonly failed: number;
  /** From start to end, in ms: half of the newest completed runs took no longer. Null when there are none. */
  readonly medianMs: number | null;
  /** The same for 95 of 100. */
  readonly highMs: number | null;
  /** Time of these runs in a start delay, a debounce or a queue. */
  readonly waitMs: Percentiles;
  /** Time from the end of that wait to the end of the run. */
  readonly executionMs: Percentiles;
}

/** The median and the 95th percentile of a time; null when there are no runs. */
export interface Percentiles {
  readonly medianMs: number | null;
  readonly highMs: number | null;
}

/** How attempts of a step have gone. */
export interface StepFigures {
  readonly name: string;
  readonly attempts: number;
  readonly failed: number;
  /** Time that all attempts took together, in ms. */
  readonly totalMs: number;
}

/** One version of a workflow. */
export interface WorkflowVersionAnswer {
  readonly version: number;
  /** Nodes that have it, in order. */
  readonly nodeIds: readonly string[];
  readonly activeRuns: number;
  readonly ended: RunFigures;
  /** Messages that it declares; null when this node does not have it. */
  readonly messages: {
    readonly signals: readonly string[];
    readonly queries: readonly string[];
    readonly updates: readonly string[];
  } | null;
}

/** One workflow with its versions, the newest first. */
export interface WorkflowAnswer {
  readonly name: string;
  readonly activeRuns: number;
  readonly versions: readonly WorkflowVersionAnswer[];
  /** At most 30, those that took most time first. */
  readonly steps: readonly StepFigures[];
}

/** `GET /workflows`, by name. */
export interface WorkflowsAnswer {
  readonly asOf: AsOf;
  readonly workflows: readonly WorkflowAnswer[];
  /** Time since which runs and steps that ended are in the figures: at most a day ago. */
  readonly since: number;
}

/** One member of the cluster. What only the node itself can tell is null when it does not answer. */
export interface MemberAnswer {
  readonly nodeId: string;
  readonly address: string;
  readonly role: "voter" | "learner" | "joining";
  readonly isLeader: boolean;
  readonly isConnected: boolean;
  /** Version of Raftwork. */
  readonly version: string | null;
  /** Log entries that another node has applied and this one has not. */
  readonly behind: number | null;
  readonly appliedIndex: number | null;
  /** The last log entry that it knows to be committed. */
  readonly commitIndex: number | null;
  /** Bytes of its data directory. */
  readonly diskBytes: number | null;
  /** Memory of its process (resident set size). */
  readonly memoryBytes: number | null;
  /** When its process opened the node, by its own clock. */
  readonly openedAt: number | null;
}

/** Two running nodes, by id: `from` cannot connect to `to`. */
export interface BrokenLinkAnswer {
  readonly from: string;
  readonly to: string;
}

/** `GET /cluster`. */
export interface ClusterAnswer {
  readonly asOf: AsOf;
  readonly clusterId: string;
  /** Null when this node knows of no leader. */
  readonly leaderNodeId: string | null;
  readonly term: number;
  readonly members: readonly MemberAnswer[];
  readonly brokenLinks: readonly BrokenLinkAnswer[];
  /** "2 of 3 voters answer: the cluster works, and stops when one more is lost." */
  readonly standing: string;
}

/** `POST /cluster/transfer`: leadership goes to `to`, or to the voter that is furthest. */
export interface TransferBody {
  readonly to?: string | undefined;
  /** Time that steps of the leader get to end before, such as "10s". */
  readonly drain?: string | number | undefined;
}

/** Its answer: who leads then. */
export interface TransferredAnswer {
  readonly leaderNodeId: string;
}

/** `POST /cluster/leave`: the node that is asked leaves. */
export interface LeaveBody {
  /** Time that its steps get to end before, such as "10s". */
  readonly drain?: string | number | undefined;
}

/** Its answer: which node that was. */
export interface LeftAnswer {
  readonly nodeId: string;
}

/**
 * `GET /cluster/figures`: how the cluster went in the last 15 minutes, as the node has seen it. Each
 * list has one figure for each of `times`, the oldest first; null where it is not known.
 */
export interface FiguresAnswer {
  readonly asOf: AsOf;
  readonly times: readonly number[];
  /** Events of runs that were committed, by second. */
  readonly commits: readonly number[];
  /** How long a commit took, in ms, while this node led: half of them took no longer. */
  readonly commitMedianMs: readonly (number | null)[];
  /** The same for 95 of 100. */
  readonly commitHighMs: readonly (number | null)[];
  /** Log entries that another node had applied and this one had not. */
  readonly behind: readonly {
    readonly nodeId: string;
    readonly entries: readonly (number | null)[];
  }[];
}
