/**
 * ThreadHost is a Raft host in a thread of its own, seen from the main thread: while a user's function keeps the main thread busy,
 * the log goes on, and so does this node's part in the elections.
 *
 * Order at the end: the log stops, the host gives the database back, the thread ends, the database is closed here, the directory is given
 * back. Here it is opened before the thread has it, too (see `openShared`).
 */
import type { HostAdmin } from "../../api/cluster.ts";
import type { ClusterGroup } from "../../cluster/cluster-group.ts";
import type { Discoveries } from "../../cluster/discovery/discoveries.ts";
import { ONLY_GROUP } from "../../cluster/form.ts";
import { leaveBounds, removalTimeout, transferBounds } from "../../cluster/member-admin.ts";
import { type RemoteDefinitions, remoteVersions } from "../../cluster/remote-definitions.ts";
import { RuntimeClosedError } from "../../errors/index.ts";
import { failureOf } from "../../model/failure.ts";
import type { Members } from "../../model/members.ts";
import type { HostFigures } from "../../replica/host-figures.ts";
import type { Limits } from "../../replica/options.ts";
import type { DataDir } from "../../storage/base/data-dir.ts";
import { openShared } from "../../storage/level-backend.ts";
import type { KeyValueStore } from "../../storage/table/key-value-store.ts";
import { BusyPoll } from "../../util/busy-poll.ts";
import type { Logger } from "../../util/logger.ts";
import { systemScheduler } from "../../util/scheduler.ts";
import type { LeaderLink } from "../../workflow/calls/leader-link.ts";
import type { StepLink } from "../../workflow/dispatch/step-link.ts";
import type { HostDependencies, LeaderTold, RaftHost } from "../host/raft-host.ts";
import type { ThreadChannel } from "./channel.ts";
import { ThreadCluster } from "./cluster.ts";
import { GroupMirror, HostThread, type ThreadData } from "./host-thread.ts";
import { ThreadLog } from "./log.ts";
import type { OpenedHost, ToHost, ToMain } from "./records.ts";

/** What a thread host is made of. */
export interface ThreadHostOptions extends Omit<ThreadData, "cells" | "rings" | "dataDir"> {
  /** Held by this process; given back at the end. */
  readonly directory: DataDir;
  /** How long another process may have the database open, in ms. */
  readonly lockTimeoutMs: number;
  readonly logger: Logger;
  /** Where other nodes may be; begun by the thread, once it listens. */
  readonly discoveries: Discoveries | undefined;
}

/** The main thread says that it is alive so often, in ms. */
const ALIVE_MS = 100;

/** What is there once the host is open. */
interface OpenParts {
  readonly thread: HostThread;
  readonly log: ThreadLog;
  /** Only read here: the thread writes. */
  readonly database: KeyValueStore;
  readonly opened: OpenedHost;
}

/** A Raft host in a thread of its own. */
export class ThreadHost implements RaftHost {
  readonly log: ThreadLog;
  readonly limits: Limits;
  readonly link: LeaderLink | null;
  readonly stepLink: StepLink | null;
  readonly admin: HostAdmin;
  readonly #options: ThreadHostOptions & HostDependencies;
  readonly #parts: OpenParts;
  readonly #beat: NodeJS.Timeout;
  readonly #cluster: ThreadCluster;
  #show: GroupMirror | null = null;
  #elsewhere: RemoteDefinitions | null = null;
  #stopping: Promise<void> | null = null;

  private constructor(options: ThreadHostOptions & HostDependencies, parts: OpenParts) {
    const { thread, opened, log } = parts;
    const { line, cells } = thread;
    this.#options = options;
    this.#parts = parts;
    this.log = log;
    this.limits = opened.limits;
    this.link = opened.isCluster ? linkOver(line) : null;
    this.stepLink = opened.isCluster ? stepLinkOver(line) : null;
    this.#cluster = new ThreadCluster({
      nodeId: options.nodeId,
      nodeIdOf: (replicaId) => this.nodeIdOf(replicaId),
    });
    thread.cluster = this.#cluster;
    this.admin = {
      ...adminOver(line),
      info: () => {
        if (this.#stopping !== null || thread.isGone) throw new RuntimeClosedError();
        return this.#cluster.info();
      },
    };
    this.#beat = setInterval(() => {
      cells.alive();
    }, ALIVE_MS);
    this.#beat.unref();
  }

  /**
   * Starts the thread and opens the host in it, or nothing. The directory is given back when that fails.
   *
   * @throws {PackageIncompleteError} when there is no file to start a thread from, as after bundling.
   */
  static async open(options: ThreadHostOptions & HostDependencies): Promise<ThreadHost> {
    const { directory, releasing } = options;
    let thread: HostThread | null = null;
    let database: KeyValueStore | null = null;
    try {
      // It loads its files while the database is checked and opened here.
      thread = new HostThread(options);
      database = await openShared(directory, options);
      const opened = await thread.line.call("open", null);
      const log = new ThreadLog({
        line: thread.line,
        cells: thread.cells,
        group: ONLY_GROUP,
        opened,
        reader: database,
        location: directory.path,
        scheduler: systemScheduler,
        poll: options.busyPoll ? BusyPoll.ofThread({ watch: thread.watch }) : undefined,
        onFatal: options.onFatal,
      });
      thread.log = log;
      return new ThreadHost(options, { thread, log, database, opened });
    } catch (error) {
      await thread?.end();
      await database?.close();
      await releasing();
      await directory.close();
      throw error;
    }
  }

  get elsewhere(): RemoteDefinitions | null {
    return this.#elsewhere;
  }

  nodeIdOf(replicaId: number): string | null {
    const { nodeId } = this.#options;
    return replicaId === this.#parts.opened.replicaId
      ? nodeId
      : this.#parts.thread.map.nodeIdOf(replicaId);
  }

  async start(group: ClusterGroup): Promise<void> {
    const { thread, opened } = this.#parts;
    const { catalog, nodeId } = this.#options;
    const { line } = thread;
    thread.map.update(group.members());
    const show = new GroupMirror({ group, catalog, line });
    this.#show = show;
    thread.group = group;
    thread.show = show;
    if (opened.isCluster) this.#cluster.membersChanged(group.members());
    this.#cluster.take(await line.call("start", show.view()));
    if (!opened.isCluster) return;
    show.start();
    this.#elsewhere = {
      versionsOf: (name) => remoteVersions(name, { nodeId, group }),
      prepare: (workflow, input, { timeoutMs, abortSignal }) =>
        line.call("prepare", { workflow, input, timeoutMs }, abortSignal),
    };
  }

  membersChanged(members: Members): void {
    const { thread, opened } = this.#parts;
    thread.map.update(members);
    if (opened.isCluster) this.#cluster.membersChanged(members);
    this.#show?.now();
  }

  leaderChanged(told: LeaderTold, tell: () => void): void {
    this.#cluster.leaderChanged(told, tell);
  }

  publish(): void {
    this.#show?.now();
    this.#parts.thread.line.post("publish", null);
  }

  closing(): void {
    this.#parts.thread.line.post("closing", null);
  }

  figures(): Promise<HostFigures> {
    return this.#parts.thread.line.call("figures", null);
  }

  async transferToVoter(to?: string): Promise<void> {
    const { thread, opened } = this.#parts;
    if (opened.isCluster) await thread.unlessGone(thread.line.call("transferToVoter", to));
  }

  fail(error: unknown): void {
    this.#parts.thread.line.post("fail", failureOf(error));
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async end(): Promise<void> {
    const { thread, database } = this.#parts;
    try {
      await thread.unlessGone(thread.line.call("end", null));
    } finally {
      await thread.end();
      await database.close();
      await this.#options.directory.close();
    }
  }

  abandon(): void {
    this.#silence();
    this.end().catch((error: unknown) => {
      this.#options.logger.debug({ err: error }, "an abandoned node did not stop in order");
    });
  }

  async #stop(): Promise<void> {
    const { thread } = this.#parts;
    // Else the host would stop without the last state, and the next opening would apply all of that again.
    this.log.hurry();
    try {
      await thread.unlessGone(thread.line.call("stop", null));
    } finally {
      this.#silence();
    }
  }

  #silence(): void {
    this.log.close();
    this.#show?.stop();
    clearInterval(this.#beat);
  }
}

/** Calls to leaders elsewhere, by way of the host's thread. */
function linkOver(line: ThreadChannel<ToHost, ToMain>): LeaderLink {
  return {
    forward: async (leaderReplicaId, command, abortSignal) => {
      try {
        // A copy: a view would take along everything around it.
        const call = { leaderReplicaId, command: command.slice() };
        return await line.call("forward", call, abortSignal);
      } catch {
        // The caller waits no more, or the thread has ended.
        return { type: "unknown" };
      }
    },
    ask: (nodeId, question, timeoutMs) =>
      line.call("ask", { nodeId, question: question.slice(), timeoutMs }),
  };
}

/** Messages about steps, by way of the host's thread. */
function stepLinkOver(line: ThreadChannel<ToHost, ToMain>): StepLink {
  return {
    ask: async (replicaId, method, payload) => {
      try {
        return await line.call("askAboutSteps", { replicaId, method, payload: payload.slice() });
      } catch {
        // The thread has ended.
        return { type: "unclear" };
      }
    },
  };
}

function adminOver(line: ThreadChannel<ToHost, ToMain>): Omit<HostAdmin, "info"> {
  return {
    // Checked here already: only plain values can cross.
    remove: async (nodeId, options) => {
      const callTimeout = removalTimeout(nodeId, options);
      await line.call("remove", { nodeId, options: { callTimeout } });
    },
    transfer: async (options) => {
      const { nodeId, drainMs, timeoutMs } = transferBounds(options);
      const to = nodeId === "" ? undefined : nodeId;
      return line.call("transfer", { to, drain: drainMs, callTimeout: timeoutMs });
    },
    leave: async (options) => {
      const { drainMs, timeoutMs } = leaveBounds(options);
      await line.call("leave", { drain: drainMs, callTimeout: timeoutMs });
    },
  };
}
