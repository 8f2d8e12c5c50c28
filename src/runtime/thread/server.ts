/**
 * ThreadServer serves a Raft host to the main thread, in the thread where the host runs: it hands the events of the log over, takes
 * proposals and saves, and answers what is asked of the cluster.
 *
 * Invariant: it never waits for the main thread in a way that would keep the log from going on.
 */

import type { ClusterGroup } from "../../cluster/cluster-group.ts";
import type { HostWatch } from "../../cluster/host-watch.ts";
import { errorOf } from "../../model/failure.ts";
import type { LogEvent, LogSink } from "../../model/replicated-log.ts";
import { invariant } from "../../util/assert.ts";
import type { NodeHost } from "../host/node-host.ts";
import type { ThreadCells } from "./cells.ts";
import type { CallHandlers, PostHandlers, ThreadChannel } from "./channel.ts";
import type { ThreadGroup } from "./group.ts";
import {
  type ClusterView,
  type OpenedHost,
  packEvents,
  type SeenMember,
  type ToHost,
  type ToMain,
  unpackProposals,
  unpackSave,
} from "./records.ts";

/** What it serves, and to whom. */
interface ThreadServerOptions {
  readonly host: NodeHost;
  readonly group: ThreadGroup;
  readonly line: ThreadChannel<ToMain, ToHost>;
  readonly cells: ThreadCells;
  /** Null on a node that is alone: nobody could lead in its place. */
  readonly watch: HostWatch | null;
}

/** Everything the main thread may ask once the host is open. */
export class ThreadServer implements LogSink {
  readonly posts: Omit<PostHandlers<ToHost>, "candidates">;
  readonly calls: Omit<CallHandlers<ToHost>, "open">;
  readonly #options: ThreadServerOptions;
  readonly #show: ThreadMirror;
  /** Generation of the state that the main thread reads. */
  #readGeneration: number;
  #isStopped = false;

  constructor(options: ThreadServerOptions) {
    this.#options = options;
    this.#show = new ThreadMirror(options);
    const { ranges, generation } = options.host.groupStore;
    this.#readGeneration = generation;
    ranges.isFormerRead = () => this.#readGeneration !== options.host.groupStore.generation;
    this.posts = this.#makePosts();
    this.calls = this.#makeCalls();
  }

  /** What the main thread has to know before it can begin. */
  opened(): OpenedHost {
    const { host } = this.#options;
    const { limits, log, groupStore, cluster } = host;
    const { replicaId } = groupStore;
    return { position: log.position, limits, replicaId, isCluster: cluster !== null };
  }

  /** Events of the log go over. */
  onEvents(events: readonly LogEvent[]): void {
    const { line, group, host } = this.#options;
    group.told(events);
    for (const event of events) {
      if (event.type !== "leaderKnown") continue;
      const replicaId = event.leaderReplicaId;
      const nodeId = host.nodeIdOf(replicaId);
      if (nodeId !== null) line.post("leaderNamed", { replicaId, nodeId });
    }
    // What it reads of time and contact is not older than what it is told.
    this.refresh();
    const packed = packEvents(events);
    line.post("events", packed, [packed.bytes.buffer, packed.lengths.buffer]);
    // Behind the event: what is told of it here is not older.
    if (events.some(({ type }) => type === "leaderKnown")) this.#show.now();
  }

  /** Tells the main thread the time, and for how long it may count on a majority. */
  refresh(): void {
    const { host, group, cells } = this.#options;
    if (this.#isStopped) return;
    const { replica } = host;
    const contactLeftMs = group.isLeader ? replica.contactLeftMs : -1;
    cells.tellMain({ machineTime: replica.machineTimeNow(), contactLeftMs });
  }

  #makePosts(): Omit<PostHandlers<ToHost>, "candidates"> {
    const { host, group } = this.#options;
    return {
      propose: (packed) => {
        for (const proposal of unpackProposals(packed)) host.log.propose(proposal);
      },
      applied: (position) => {
        if (this.#isStopped) return;
        group.applied(position.appliedIndex);
        this.#guarded(() => {
          host.log.applied(position);
        });
      },
      save: (packed) => {
        if (this.#isStopped) return;
        this.#guarded(() => {
          host.log.save(unpackSave(packed));
        });
      },
      switched: (generation) => {
        this.#readGeneration = generation;
      },
      openLog: (loaded) => {
        this.#guarded(() => {
          host.log.open(this, loaded);
        });
      },
      view: (view) => {
        group.show(view);
        host.membersChanged(view.members);
        this.#show.now();
      },
      publish: () => {
        host.publish();
      },
      closing: () => {
        host.closing();
      },
      fail: (failure) => {
        host.fail(errorOf(failure));
      },
    };
  }

  #makeCalls(): Omit<CallHandlers<ToHost>, "open"> {
    const { host, group, watch } = this.#options;
    const { admin, log } = host;
    return {
      start: async (view) => {
        group.show(view);
        await host.start(group);
        watch?.start();
        return this.#show.start();
      },
      readIndex: () => log.readIndex(),
      flushed: async () => {
        await log.flushed();
        return null;
      },
      forward: ({ leaderReplicaId, command }, abortSignal) =>
        host.link?.forward(leaderReplicaId, command, abortSignal) ?? { type: "refused" },
      askAboutSteps: ({ replicaId, method, payload }) =>
        host.stepLink?.ask(replicaId, method, payload) ?? { type: "unreached" },
      ask: ({ nodeId, question, timeoutMs }) => {
        const { link } = host;
        invariant(link !== null, "a node that is alone has nobody to ask");
        return link.ask(nodeId, question, timeoutMs);
      },
      prepare: ({ workflow, input, timeoutMs }, abortSignal) => {
        const { elsewhere } = host;
        invariant(elsewhere !== null, "a node that is alone has nobody to prepare a start");
        return elsewhere.prepare(workflow, input, { timeoutMs, abortSignal });
      },
      remove: async ({ nodeId, options }) => {
        await admin.remove(nodeId, options);
        return null;
      },
      transfer: (options) => admin.transfer(options),
      leave: async (options) => {
        await admin.leave(options);
        return null;
      },
      figures: () => host.figures(),
      transferToVoter: async (to) => {
        await host.transferToVoter(to);
        return null;
      },
      stop: async () => {
        watch?.stop();
        this.#show.stop();
        await host.stop();
        this.#isStopped = true;
        return null;
      },
      end: async () => {
        await host.end();
        return null;
      },
    };
  }

  /** What throws here is a broken invariant: the node stops. */
  #guarded(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#options.host.fail(error);
    }
  }
}

// ThreadMirror keeps the main thread informed of what the thread of the Raft host knows of the cluster: see thread-cluster.ts.

/** What it shows, and to whom. */
interface ThreadMirrorOptions {
  readonly host: Pick<NodeHost, "admin" | "cluster" | "replica">;
  readonly group: Pick<ClusterGroup, "members">;
  readonly line: ThreadChannel<ToMain, ToHost>;
}

/** What changes without a word (configuration, connections, addresses) is looked at this often, in ms. */
const CHECK_INTERVAL_MS = 50;

/** Shows one cluster. */
class ThreadMirror {
  readonly #options: ThreadMirrorOptions;
  #timer: NodeJS.Timeout | null = null;
  #isStarted = false;
  #shown = "";

  constructor(options: ThreadMirrorOptions) {
    this.#options = options;
  }

  /** The host has been started. What there is to be seen then; what is new is shown from now on. */
  start(): ClusterView {
    this.#isStarted = true;
    const view = this.#view();
    this.#shown = JSON.stringify(view);
    // A node that is alone has nothing that changes without an event.
    if (this.#options.host.cluster !== null) {
      this.#timer = setInterval(() => {
        this.now();
      }, CHECK_INTERVAL_MS);
      this.#timer.unref();
    }
    return view;
  }

  /** Shows what is new at once. */
  now(): void {
    if (!this.#isStarted) return;
    const view = this.#view();
    const text = JSON.stringify(view);
    if (text === this.#shown) return;
    this.#shown = text;
    this.#options.line.post("cluster", view);
  }

  /** The host is about to stop. Idempotent. */
  stop(): void {
    this.#isStarted = false;
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }

  #view(): ClusterView {
    const { host, group } = this.#options;
    const info = host.admin.info();
    const stated = new Map(group.members().members.map((member) => [member.nodeId, member]));
    const members = info.members.map(
      ({ nodeId, address, role, isConnected }): SeenMember => ({
        nodeId,
        address,
        role,
        isConnected,
        replicaId: stated.get(nodeId)?.replicaId ?? 0,
        statedAddress: stated.get(nodeId)?.address ?? "",
      }),
    );
    const { leader: leaderReplicaId = 0, term = info.term } = host.replica.status() ?? {};
    const { clusterId, brokenLinks } = info;
    return { clusterId, leaderReplicaId, term, members, brokenLinks };
  }
}
