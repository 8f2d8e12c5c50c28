/** Presents the lease as a Raft group in which every member is a voter that has caught up, so that cluster/ can transfer leadership. */
import type { Member } from "../model/members.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { ProgressStatus, Status } from "../raft/status.ts";
import { EMPTY_CONF_STATE } from "../raft/types.ts";
import type { Replica } from "../replica/replica.ts";
import type { Heartbeat } from "./heartbeat.ts";

const NO_POSITIONS = { commit: 0, applied: 0, firstIndex: 0, lastIndex: 0, pendingConfIndex: 0 };
const NO_ELECTION = { vote: 0, leadTransferee: 0, uncommittedBytes: 0 };
const NO_FLOW = { inflightMessages: 0, inflightBytes: 0, isInflightFull: false, isPaused: false };
const CAUGHT_UP = { state: "replicate", match: 0, next: 0, pendingSnapshot: 0 } as const;

/** Returns the part of a replica that transfers use. They only steer it to transfer, because there are no learners to promote. */
export function leadershipOf(
  heartbeat: Heartbeat,
  members: () => readonly Member[],
): Pick<Replica, "status" | "steer"> {
  const progressOf = (id: number): ProgressStatus => {
    const isLive = heartbeat.nodes.some((node) => node.replicaId === id && node.isConnected);
    const activity = { recentlyActive: isLive, wasActive: isLive, hostSilent: null };
    return { ...CAUGHT_UP, ...NO_FLOW, ...activity, id, isLearner: false };
  };
  const node: Pick<RawNode, "transferLeader"> = { transferLeader: (to) => heartbeat.release(to) };
  return {
    steer: (act) => act(node as RawNode),
    status: (): Status => {
      const { replicaId: id, leaderId: leader, term } = heartbeat;
      const voters = members().map(({ replicaId }) => replicaId);
      const role = leader === id ? "leader" : "follower";
      const progress = leader === id ? voters.map(progressOf) : [];
      const confState = { ...EMPTY_CONF_STATE, voters };
      return { ...NO_POSITIONS, ...NO_ELECTION, id, leader, term, role, confState, progress };
    },
  };
}
