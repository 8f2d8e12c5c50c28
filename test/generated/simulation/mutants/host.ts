/**
 * Planted bugs of the host: what stands around the consensus core. The host simulator catches them.
 */
import { type Mutant, mutant } from "./mutant.ts";

const REPLICA = "src/replication/replica/replica.ts";

function host(name: string, story: string, patches: Mutant["patches"]): Mutant {
  return { name, story, patches, simulator: "host" };
}

function hostPatch(name: string, story: string, patch: Mutant["patches"][number]): Mutant {
  return host(name, story, [patch]);
}

export const HOST_MUTANTS: readonly Mutant[] = [
  hostPatch("host: bad day, closed without a drain", "a planned stop does not wait for its steps", {
    file: "src/runtime/node-core.ts",
    original: "await group?.drain(drainMs, true)",
    replacement: "await group?.drain(0, true)",
  }),
  hostPatch("host: bad day, one voter acknowledges", "calls do not wait for the founding nodes", {
    file: "src/engine/apply/apply-loop.ts",
    original: "    return !this.#isFounded;",
    replacement: "    return false;",
  }),
  hostPatch("host: bad day, a hung leader stays", "a stalled disk is no reason to hand over", {
    file: "src/cluster/watch/host-watch.ts",
    original: "this.#stalledChecks = isStalled ? this.#stalledChecks + 1 : 0;",
    replacement: "this.#stalledChecks = 0;",
  }),
  hostPatch(
    "host: bad day, any clock is followed",
    "the log clock jumps to a clock that is far ahead",
    {
      file: "src/replication/replica/log-clock.ts",
      original: "behind = trustedWallMs(this.#options) - this.#reading;",
      replacement: "behind += 0;",
    },
  ),
  hostPatch(
    "host: acknowledged before synced",
    "a follower's acknowledgement overtakes its write",
    {
      file: REPLICA,
      original: `    this.#work.append(message, snapshot === null`,
      replacement: `    const isEarly = (one: Message): boolean =>
      one.type === "appendResponse" && one.to !== this.#store.replicaId;
    this.#route(message.responses.filter(isEarly));
    const responses = message.responses.filter((one) => !isEarly(one));
    this.#work.append({ ...message, responses }, snapshot === null`,
    },
  ),
  hostPatch(
    "host: snapshot without its applied index",
    "index and rows of a snapshot are read at different moments",
    {
      file: "src/replication/storage/group/store.ts",
      original: `    const view = this.#store.snapshot();
    return new GroupSnapshot(`,
      replacement: `    const store = this.#store;
    const view: ReturnType<typeof store.snapshot> = {
      get: (key) => store.get(key),
      scan: (range, options) => store.scan(range, options),
      close: () => Promise.resolve(),
    };
    return new GroupSnapshot(`,
    },
  ),
  hostPatch(
    "host: steps before the term's first entry",
    "a leader drives before it has applied what earlier leaders have committed",
    {
      file: "src/engine/apply/apply-loop.ts",
      original: `    if (this.#appliedIndex < (this.#firstIndex ?? 0)) return;
`,
      replacement: "",
    },
  ),
  {
    ...host(
      "host: steps without contact",
      "a leader that is cut off goes on leading, and calling steps",
      [
        {
          file: REPLICA,
          original: "    return this.leaseLeftMs >= 0;\n",
          replacement: "    return this.leaseLeftMs >= -Infinity;\n",
        },
        {
          file: "src/replication/raft/step.ts",
          original: "    if (peer.config.checkQuorum) checkQuorum(peer);\n",
          replacement: "    if (peer.config.checkQuorum && peer.id < 0) checkQuorum(peer);\n",
        },
      ],
    ),
    scenario: "a leader that is cut off begins no step",
  },
  hostPatch(
    "host: ends before the last signals",
    "a signal is accepted between the return of a function and the end of its run",
    {
      file: "src/engine/leader/runs/run-ends.ts",
      original: "const allSeen = ending.allSeen === true;",
      replacement: "const allSeen = false;",
    },
  ),
  hostPatch("host: queue popped twice", "a head takes the one behind it along", {
    file: "src/engine/execution/base/checkpoint-queue.ts",
    original: "  take(advancesTime = true): RunEvent {\n",
    replacement: `  take(advancesTime = true): RunEvent {
    const event = this.#takeOne(advancesTime);
    if (this.length > 1) this.#takeOne(false);
    return event;
  }

  #takeOne(advancesTime: boolean): RunEvent {
`,
  }),
  hostPatch("host: state batch split", "state and applied index are two writes", {
    file: "src/replication/storage/node-store.ts",
    original: `    await this.#guarded("a save", () => this.#store.write(rows));
`,
    replacement: `    const isState = rows.keys.map((key) => key.includes("/state/"));
    const part = (state: boolean): BatchRows => ({
      keys: rows.keys.filter((_, at) => isState[at] === state),
      values: rows.values.filter((_, at) => isState[at] === state),
    });
    const write = (half: BatchRows): Promise<void> =>
      this.#guarded("a save", () => this.#store.write(half));
    if (isState.includes(true)) await write(part(true));
    await write(part(false));
`,
  }),
  host("host: stale term accepted", "a deposed leader's step settles in a later term of it", [
    {
      file: "src/engine/leader/dispatcher.ts",
      original: `      this.#abandonAll(slot, reason);
      slot.termEnded();`,
      replacement: `      void reason;
      slot.termEnded();`,
    },
    {
      file: "src/engine/leader/dispatcher.ts",
      original: `if (task.term !== this.term || this.#own.propose`,
      replacement: `if (task.term === 0 || this.#own.propose`,
    },
  ]),
  hostPatch(
    "host: continues without what was set aside",
    "signals that came during the clean-up of a run are nobody's",
    {
      file: "src/engine/leader/runs/run-ends.ts",
      original: "kept: continuation.deferredEvents() }",
      replacement: "kept: continuation.deferredEvents().slice(0, 0) }",
    },
  ),
  hostPatch(
    "host: continues without its cancellation",
    "a run that is cancelled while it continues as new goes on for ever",
    {
      file: "src/machine/runs/starts.ts",
      original: `  return type === "Signal" || type === "Update" || type === "Cancel";`,
      replacement: `  return type === "Signal" || type === "Update";`,
    },
  ),
  {
    ...hostPatch("host: update taken twice", "an update that is sent again is handled again", {
      file: "src/machine/runs/calls.ts",
      original: `first.outcome !== "done";`,
      replacement: `first.outcome !== "done" || command.type === "Update";`,
    }),
    scenario: "an update that is sent again is handled once",
  },
  hostPatch("host: timer fired twice", "a timer that has fired stays pending", {
    file: "src/machine/own-commands.ts",
    original: `  else removePending(run, key, changes);
  return APPLIED;`,
    replacement: `  return APPLIED;`,
  }),
  hostPatch("host: promise settled twice", "it is not kept that the time of a promise is over", {
    file: "src/machine/own-commands.ts",
    original: "  if (settles) keepSettled(run, key, changes);",
    replacement: "  if (settles) removePending(run, key, changes);",
  }),
  hostPatch("host: places filled twice", "what is under way is not counted", {
    file: "src/engine/jobs/start-queues.ts",
    original: "if (queue === undefined || queue.isInProgress) return;",
    replacement: "if (queue === undefined) return;",
  }),
  hostPatch("host: places forgotten", "who has a place is not known to a node that starts again", {
    file: "src/machine/machine.ts",
    original: "    this.#runs.setPending(run, operation);\n",
    replacement: `    this.#runs.setPending(run, operation);
    this.#runs.queues.changed(run.pending(operation.key), undefined);
`,
  }),
  hostPatch("host: place lost on the way", "a run that continues as new is counted no more", {
    file: "src/machine/runs/starts.ts",
    original: "keepQueueSlot({ from: run, to: next }, changes);",
    replacement: "void keepQueueSlot;",
  }),
  {
    ...mutant("host: queued fork not held", "a fork that waits in a queue runs its steps", {
      file: "src/machine/operations/queues.ts",
      original: "isWaitingFork ? run.suspendedThrough : run.pauseSeq",
      replacement: "isWaitingFork ? null : run.pauseSeq",
      scenario: "a queued fork runs no step before its turn",
    }),
    simulator: "host",
  },
  {
    ...mutant("host: child not restarted", "a fork takes the end that its parent gave a child", {
      file: "src/machine/forks/adoption.ts",
      original: "return isByParent(command);",
      replacement: "return !isByParent(command);",
      scenario: "a child passes to a fork and to its next run, and ends with that",
    }),
    simulator: "host",
  },
  {
    ...mutant("host: child not inherited", "a kept child outlives the last run of its parent", {
      file: "src/machine/runs/starts.ts",
      original: "  inheritChildren({ from: run, to: next }, changes);\n",
      replacement: "",
      scenario: "a child passes to a fork and to its next run, and ends with that",
    }),
    simulator: "host",
  },
  {
    ...mutant("host: rates forgotten", "a node that starts again knows of no earlier start", {
      file: "src/engine/apply/apply-loop.ts",
      original: "restoreStarts(queues, input)",
      replacement: "restoreStarts(queues, { ...input, value: new Uint8Array(0) })",
      scenario: "a queue's rate holds over a restart",
    }),
    simulator: "host",
  },
  {
    ...hostPatch(
      "host: delivered and not removed",
      "a row of the outbox that stays when it is done",
      {
        file: "src/machine/runs/outbox.ts",
        original: `    changes.removeReadable(key);
`,
        replacement: "",
      },
    ),
    scenario: "a row of the outbox is gone when it is delivered",
  },
  hostPatch("host: sent under a fresh id", "each leader sends a call of a run anew", {
    file: "src/engine/execution/context/other-runs.ts",
    original: "const ids = sendIds(runId, key);",
    replacement: "const ids = sendIds(crypto.getRandomValues(new Uint8Array(16)), key);",
  }),
  {
    ...mutant(
      "host: steps begin however late they are told",
      "a node takes what its leader said for new, whenever it comes",
      {
        file: "src/engine/worker/assigned-steps.ts",
        original: "getFloat64(0) + contactLeftMs;",
        replacement: "getFloat64(0) + 100_000 * contactLeftMs;",
        scenario: "a step that a node hears of when it is long committed does not begin",
      },
    ),
    simulator: "host",
  },
  {
    ...mutant(
      "host: steps begin that are over",
      "a node does not look whether an attempt has failed",
      {
        file: "src/engine/leader/steps/step-gate.ts",
        original: `if (newest >= attempt) return "over";`,
        replacement: `if (newest >= 2 * attempt) return "over";`,
        scenario: "an attempt that has failed does not begin elsewhere",
      },
    ),
    simulator: "host",
  },
  {
    ...mutant("host: any attempt's report counts", "a late word of an attempt that was given up", {
      file: "src/engine/leader/placement/remote-worker.ts",
      original: "if (this.#hasEnded || attempt !== this.number || offer !== this.#offer) return;",
      replacement: "if (this.#hasEnded || attempt > this.number || offer > this.#offer) return;",
      scenario: "what is said again of an attempt is not taken for the next one's",
    }),
    simulator: "host",
  },
  {
    ...mutant("host: ends forgotten when heard", "the leader that has heard of one dies with it", {
      file: "src/engine/worker/assigned-steps.ts",
      original: `if (what.type === "notBegun") attempt.obsoleteSince`,
      replacement: `if (what.type !== "lasts") attempt.obsoleteSince`,
      scenario: "a step whose end was heard and not committed does not run again",
    }),
    simulator: "host",
  },
  {
    ...mutant(
      "host: steps that go on are not counted",
      "a queue is filled twice after a failover",
      {
        file: "src/engine/leader/placement/workers.ts",
        original: `    if (worker?.replicaId !== replicaId) return false;
    this.#sit(placement, worker, true);`,
        replacement: `    if (worker?.replicaId !== replicaId) return false;
    this.#sit(Object.assign(placement, { queues: [] }), worker);`,
        scenario: "a queue takes no more steps when its leader dies",
      },
    ),
    simulator: "host",
  },
  hostPatch("host: a queue takes one more", "its limit is the first number that is too many", {
    file: "src/engine/leader/placement/step-queues.ts",
    original: "queue.underWay >= concurrency",
    replacement: "queue.underWay > concurrency",
  }),
  {
    ...mutant("host: room of a lost node kept", "a dead node's steps hold their queue up", {
      file: "src/engine/leader/placement/workers.ts",
      original: "    this.#queues.leave(placement.queues);",
      replacement: "    if (worker.hasCapacity) this.#queues.leave(placement.queues);",
      scenario: "a queue has room again when the node of its step has died",
    }),
    simulator: "host",
  },
  {
    ...mutant("host: TLS option ignored", "mutual TLS that asks for no certificate", {
      file: "src/replication/transport/grpc/grpc-credentials.ts",
      original: `super({ requestCert: isMutual, rejectUnauthorized: isMutual }, context);`,
      replacement: `super({ requestCert: false, rejectUnauthorized: false }, context);`,
      scenario: "a node without a certificate of the cluster is refused",
    }),
    simulator: "host",
  },
];
