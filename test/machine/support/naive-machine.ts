// The oracle: the machine's rules implemented with linear searches over lists, without keys, rows
// or caches.
import type { CommandResult } from "../../../src/machine/base/effects.ts";
import {
  type Admit,
  type AttributesSet,
  type CallCommand,
  type Command,
  encodeCommand,
  type MemberJoin,
  type MemberLeave,
  type QueueEntry,
  type QueueSet,
  type Retire,
  type RunContinueAsNew,
  type RunFork,
  type RunStart,
} from "../../../src/model/commands/command.ts";
import type { ClusterRelease, EnvironmentSet } from "../../../src/model/commands/hold.ts";
import type { AttributeValue } from "../../../src/model/state/attribute.ts";

interface NaiveOperation {
  readonly key: string;
  readonly deadline: number | null;
  readonly attempt: number;
  readonly startedAttempt: number;
  readonly interruptions: number;
  readonly lastHeartbeat: string;
  readonly replicaId: number;
  readonly place?: QueueEntry;
  readonly debounceKey?: string;
}

export interface NaiveRun {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly runId: string;
  readonly definition: string;
  readonly startedAt: number;
  readonly retentionMs: number | null;
  status: string;
  closedAt: number | null;
  /** Types of its events in order. */
  readonly events: string[];
  /** The commands of the same events. */
  readonly commands: Command[];
  bytes: number;
  /** Size that the first event counts as, in bytes. */
  firstBytes: number;
  firstSeq: number;
  cancelRequested: boolean;
  closing: boolean;
  /** When it was paused; null while it is not. */
  pausedAt: number | null;
  isExhausted: boolean;
  isQueuedFork: boolean;
  suspendedThrough: number | null;
  pending: NaiveOperation[];
  /** Null once it has been hidden. */
  attributes: Map<string, AttributeValue | null>;
}

interface NaiveRequest {
  readonly name: string;
  readonly time: number;
  readonly kind: string;
  answer: string;
  /** The run that holds it. */
  run: NaiveRun | undefined;
  /** Whether an UpdateCompleted was applied. */
  isAnswered: boolean;
}

const BLANK = {
  deadline: null,
  attempt: 0,
  startedAttempt: 0,
  interruptions: 0,
  lastHeartbeat: "",
  replicaId: 0,
};

/** A settled promise has a row without a deadline. */
function isSettled({ key, deadline }: NaiveOperation): boolean {
  return deadline === null && /(^|\/)promise:/.test(key);
}

type OwnCommand = Exclude<
  Command,
  | RunStart
  | RunFork
  | CallCommand
  | Retire
  | MemberJoin
  | MemberLeave
  | Admit
  | QueueSet
  | ClusterRelease
  | EnvironmentSet
>;

export class NaiveMachine {
  time = 0;
  /** Retained runs, in start order. */
  runs: NaiveRun[] = [];
  requests: NaiveRequest[] = [];
  /** Settings of queues. */
  readonly queues = new Map<string, Pick<QueueSet, "isPaused" | "limits">>();
  /** Start times of a queue's runs, as far back as they are needed. */
  readonly queueStarts = new Map<string, number[]>();
  /** Queues whose next start is not the first of its cycle. */
  readonly queueCycles = new Set<string>();
  /** Highest run number of each workflow id that has retained runs. */
  /** A run was started by a version that puts fences between statuses. */
  isFenced = false;
  readonly #numbers = new Map<string, number>();
  /** First run of the newest chain of runs that have continued as new, by workflow id. */
  readonly #chains = new Map<string, number>();

  /** The result of the command in a short form. */
  apply(machineTime: number, command: Command): string {
    this.time = Math.max(this.time, machineTime);
    if (command.type === "Retire") return this.#retire(command);
    // Members have tests of their own.
    if (command.type === "MemberJoin" || command.type === "MemberLeave") return "member";
    if (command.type === "MemberPublish") return "member";
    // So have deletes and dismissals.
    if (command.type === "RunDelete" || command.type === "RunDismiss") return "applied";
    if (command.type === "RunUnhandled") return "repeated";
    // So has the archive.
    if (command.type === "HistoryArchive") return "applied";
    if (command.type === "HistoryRecall") return "repeated";
    // So have the hold and the environment.
    if (command.type === "ClusterRelease" || command.type === "EnvironmentSet") return "repeated";
    if (command.type === "Admit") return this.#admit(command);
    if (command.type === "QueueSet") return this.#setQueue(command);
    const isOwn = "runId" in command && command.type !== "RunStart";
    if (command.type === "RunFork") return this.#fork(command);
    if (!isOwn) return this.#request(command);
    const run = this.runs.find(
      (one) =>
        one.workflowId === command.workflowId &&
        one.runId === command.runId.join() &&
        one.status === "running",
    );
    return run === undefined ? "noSuchRun" : this.#own(run, command);
  }

  get kept(): Iterable<string> {
    return this.#numbers.keys();
  }

  #own(run: NaiveRun, command: OwnCommand): string {
    const before =
      "key" in command ? run.pending.find(({ key }) => key === command.key) : undefined;
    const set = (operation: NaiveOperation | null): string => {
      run.pending = run.pending.filter((one) => one !== before);
      if (operation !== null) run.pending.push(operation);
      return "applied";
    };
    switch (command.type) {
      case "Checkpoint":
        this.#event(run, command);
        return set(null);
      case "UpdateCompleted": {
        const name = `${command.workflowId} ${command.requestId.join()}`;
        const update = this.requests.find((one) => one.name === name && one.kind === "Update");
        if (update?.isAnswered !== false || update.run !== run) return "repeated";
        update.isAnswered = true;
        this.#event(run, command);
        return "applied";
      }
      case "AttributesSet":
        this.#event(run, command);
        this.#changeAttributes(run, command);
        return "applied";
      case "TimerCancelled":
        return before === undefined || isSettled(before) ? "notPending" : set(null);
      case "StepAttemptStarted": {
        const isLatest = before?.startedAttempt === command.attempt && before.interruptions > 0;
        if (command.survived) return isLatest ? set({ ...before, interruptions: 0 }) : "repeated";
        if (run.pausedAt !== null) return "paused";
        const { key, attempt, interrupted } = command;
        if (attempt <= Math.max(before?.attempt ?? 0, before?.startedAttempt ?? 0))
          return "repeated";
        const interruptions = interrupted === true ? (before?.interruptions ?? 0) + 1 : 0;
        const started = { startedAttempt: attempt, interruptions, deadline: null, replicaId: 0 };
        if (run.suspendedThrough === run.events.length - 1) run.suspendedThrough = null;
        return set({ ...BLANK, ...before, key, ...started });
      }
      case "StepPlaced": {
        const { key, attempt, replicaId } = command;
        const known = before?.startedAttempt ?? 0;
        if (attempt <= (before?.attempt ?? 0) || attempt < known) return "repeated";
        if (attempt === known) return set({ ...BLANK, ...before, key, replicaId });
        if (run.suspendedThrough === run.events.length - 1) run.suspendedThrough = null;
        const started = { startedAttempt: attempt, interruptions: 0, deadline: null, replicaId };
        return set({ ...BLANK, ...before, key, ...started });
      }
      case "StepHeartbeat": {
        const { key, attempt, details } = command;
        if (attempt <= (before?.attempt ?? 0) || attempt < (before?.startedAttempt ?? 0))
          return "repeated";
        return set({ ...BLANK, ...before, key, lastHeartbeat: details.join() });
      }
      case "StepAttemptFailed": {
        const { key, attempt, lastHeartbeat } = command;
        if (attempt <= (before?.attempt ?? 0) || attempt < (before?.startedAttempt ?? 0))
          return "repeated";
        this.#event(run, command);
        const heartbeat = lastHeartbeat?.join() ?? before?.lastHeartbeat ?? "";
        const deadline = this.time + command.retryDelayMs + 1;
        return set({ ...BLANK, key, deadline, attempt, lastHeartbeat: heartbeat });
      }
      case "TimerSet": {
        if (before !== undefined) return "repeated";
        const { due, key } = command;
        const deadline = "deadlineMs" in due ? due.deadlineMs : this.time + due.durationMs + 1;
        return set({ ...BLANK, key, deadline });
      }
      case "TimerFired":
        if (run.pausedAt !== null) return "paused";
        if (before === undefined || before.deadline === null) return "notPending";
        if (before.place !== undefined) return "notPending";
        if (before.attempt > 0 || this.time < before.deadline) return "notPending";
        if (command.key === "$timeout") return this.#end(run, command, "timedOut");
        this.#event(run, command);
        return set(command.settles === true ? { ...BLANK, key: command.key } : null);
      case "RunSuspended":
        if (command.seq >= run.events.length) return "notReached";
        if (command.seq <= (run.suspendedThrough ?? -1)) return "repeated";
        run.suspendedThrough = command.seq;
        return "applied";
      case "RunClosing": {
        const wasClosing = run.closing;
        run.closing = true;
        return wasClosing ? "repeated" : "applied";
      }
      case "RunComplete":
      case "RunFail": {
        const { allSeen = false, consumedThrough } = command;
        if (allSeen && consumedThrough < run.events.length - 1) {
          run.closing = true;
          return "notReached";
        }
        const status = command.type === "RunComplete" ? "completed" : (command.kind ?? "failed");
        return this.#end(run, command, status);
      }
      case "Terminate":
        return this.#end(run, command, "terminated");
      case "RunContinueAsNew":
        return this.#continue(run, command);
      default:
        throw new Error("not a command of a run's own");
    }
  }

  #request(command: RunStart | CallCommand): string {
    const name = `${command.workflowId} ${command.requestId.join()}`;
    const first = this.requests.find((one) => one.name === name);
    const kind = command.type;
    const isKept = "keepId" in command && command.keepId === true;
    const isDone = (result: string): boolean => /^(signal|update) done/.test(result);
    const isRefusal = first?.kind === kind && !isDone(first.answer);
    const isAgain = kind === "RunStart" && first?.answer.startsWith("closing") === true;
    if (first !== undefined && !(isKept && isRefusal) && !(isAgain && isRefusal))
      return first.kind === kind ? first.answer : "otherRequest";
    const answer = command.type === "RunStart" ? this.#start(command) : this.#call(command);
    this.requests = this.requests.filter((one) => one !== first);
    const isHeld = (isKept || kind === "Update") && isDone(answer);
    const run = isHeld ? this.#newest(command.workflowId) : undefined;
    this.requests.push({ name, time: this.time, kind, answer, run, isAnswered: false });
    return answer;
  }

  #continue(run: NaiveRun, command: RunContinueAsNew): string {
    const { kept, consumedThrough, start } = command;
    const carried = run.commands.filter(({ type }, seq) => {
      const isKept = kept.some(({ from, through }) => seq >= from && seq <= through);
      const isSent = type === "Signal" || type === "Update" || type === "Cancel";
      return isSent && (isKept || seq > consumedThrough);
    });
    const { workflowId, runNumber } = run;
    const chain = this.#chains.get(workflowId) ?? runNumber;
    const place = run.pending.find(({ key }) => key === "$place");
    this.#end(run, command, "continuedAsNew");
    const searchable = Array.from(run.attributes, ([name, value]) => ({ name, value }));
    this.#newRun({ ...start, searchable }, `${start.workflowName} ${start.workflowVersion}`);
    this.#chains.set(workflowId, chain);
    const next = this.#newest(workflowId);
    if (place !== undefined) next?.pending.push(place);
    for (const sent of carried) {
      if (next === undefined || !("requestId" in sent)) continue;
      const name = `${workflowId} ${sent.requestId.join()}`;
      const result = `${sent.type.toLowerCase()} done`;
      const request = this.requests.find(
        (one) => one.name === name && one.answer === `${result} ${runNumber} -`,
      );
      if (request !== undefined) {
        request.answer = `${result} ${next.runNumber} -`;
        if (request.run !== undefined) request.run = next;
      }
      if (sent.type === "Cancel" && next.cancelRequested) continue;
      if (sent.type === "Cancel") next.cancelRequested = true;
      this.#event(next, sent);
    }
    const pause = run.commands.findLast(({ type }) => type === "Pause");
    if (next !== undefined && run.pausedAt !== null && pause !== undefined) {
      this.#event(next, pause);
      next.pausedAt = this.time;
      next.isExhausted = run.isExhausted;
    }
    return "applied";
  }

  #fork(command: RunFork): string {
    const { start, workflowId } = command;
    const name = `${workflowId} ${start.requestId.join()}`;
    const first = this.requests.find((one) => one.name === name);
    if (first !== undefined) return first.kind === "RunStart" ? first.answer : "otherRequest";
    const answer = this.#forkOrNot(command);
    const request = { name, time: this.time, kind: "RunStart", answer, run: undefined };
    this.requests.push({ ...request, isAnswered: false });
    return answer;
  }

  #forkOrNot({ start, kept, place, openChildren = [] }: RunFork): string {
    const { copiedThrough, ...from } = start.forkedFrom;
    const source = this.runs.find(
      ({ workflowId, runNumber, runId }) =>
        workflowId === from.workflowId &&
        runNumber === from.runNumber &&
        runId === from.runId.join(),
    );
    const events = (source?.events.length ?? 0) - (source?.status === "running" ? 0 : 1);
    if (source === undefined || source.firstSeq > 0 || copiedThrough >= events) return "notFound 0";
    const newest = this.#newest(start.workflowId);
    if (newest?.status === "running") return `alreadyRunning ${newest.runNumber}`;
    const number = this.#newRun(start, `${start.workflowName} ${start.workflowVersion}`, place);
    this.#chains.delete(start.workflowId);
    const run = this.#newest(start.workflowId);
    if (run === undefined) throw new Error("a run that has begun is there");
    run.isQueuedFork = place !== undefined;
    if (run.isQueuedFork) run.suspendedThrough = copiedThrough;
    const copied = source.commands.slice(1, copiedThrough + 1);
    if (copiedThrough > 0) {
      run.firstBytes = source.firstBytes;
      run.bytes = source.firstBytes;
      this.#copy(run, source, copied);
      const { workflowId, runNumber } = run;
      const reason = `forked from run ${source.runNumber} of ${source.workflowId}`;
      const { requestId } = start;
      this.#event(run, { type: "Resume", workflowId, runNumber, requestId, reason });
    }
    for (const [seq, sent] of source.commands.entries()) {
      const isKept = kept.some(({ from: first, through }) => seq >= first && seq <= through);
      const isMessage = ["Signal", "Update", "ChildEnded"].includes(sent.type);
      if (seq > copiedThrough && isKept && isMessage) this.#takeOver(run, source, sent);
    }
    for (const key of new Set(openChildren)) {
      if (key.startsWith("child:")) run.pending.push({ ...BLANK, key });
    }
    return `started ${number}`;
  }

  #changeAttributes(run: NaiveRun, { attributes, removed }: AttributesSet): void {
    for (const name of removed) run.attributes.delete(name);
    for (const { name, value } of attributes) run.attributes.set(name, value);
  }

  #copy(run: NaiveRun, source: NaiveRun, copied: readonly Command[]): void {
    const answered = copied.flatMap((one) =>
      one.type === "UpdateCompleted" ? [one.requestId.join()] : [],
    );
    const known = new Map<string, NaiveOperation>();
    const waiting = new Map<string, NaiveOperation>();
    for (const command of copied) {
      const isOver = command.type === "Update" && answered.includes(command.requestId.join());
      if (isOver) this.#event(run, command);
      else this.#takeOver(run, source, command);
      if (command.type === "Cancel") run.cancelRequested = true;
      if (command.type === "AttributesSet") this.#changeAttributes(run, command);
      if (command.type === "PromiseSettled") known.set(command.key, { ...BLANK, key: command.key });
      if (command.type === "TimerFired" && command.settles === true)
        known.set(command.key, { ...BLANK, key: command.key });
      if (command.type === "Checkpoint") waiting.delete(command.key);
      if (command.type === "StepAttemptFailed") {
        const { key, attempt } = command;
        waiting.set(key, { ...BLANK, key, attempt, deadline: this.time });
      }
    }
    run.pending.push(...new Map([...known, ...waiting]).values());
  }

  /** Copies an event of another run, with its request. */
  #takeOver(run: NaiveRun, source: NaiveRun, command: Command): void {
    if (command.type !== "Signal" && command.type !== "Update") {
      this.#event(run, command);
      return;
    }
    const kind = command.type.toLowerCase();
    const nameOf = (id: Uint8Array): string => `${run.workflowId} ${id.join()}`;
    const known = this.requests.find(({ name }) => name === nameOf(command.requestId));
    const isOpen =
      run.workflowId === source.workflowId &&
      known?.answer === `${kind} done ${source.runNumber} -` &&
      !known.isAnswered;
    const answer = `${kind} done ${run.runNumber} -`;
    if (isOpen) {
      known.answer = answer;
      if (known.run !== undefined) known.run = run;
    }
    if (isOpen || command.type === "Signal") {
      this.#event(run, command);
      return;
    }
    const own = Uint8Array.from(run.runId.split(","), Number);
    const mixed = command.requestId.map((byte, at) => byte ^ (own[at] ?? 0));
    const requestId = known === undefined ? command.requestId : mixed;
    const name = nameOf(requestId);
    this.requests = this.requests.filter((one) => one.name !== name);
    this.requests.push({ name, time: this.time, kind: "Update", answer, run, isAnswered: false });
    this.#event(run, { ...command, requestId });
  }

  #newest(workflowId: string): NaiveRun | undefined {
    const newest = this.#numbers.get(workflowId);
    return this.runs.find((run) => run.workflowId === workflowId && run.runNumber === newest);
  }

  #call(command: CallCommand): string {
    const { workflowId, runNumber, follow = false } = command;
    const kind = command.type.toLowerCase().replace("settled", "");
    const isChained = follow && (runNumber ?? 0) >= (this.#chains.get(workflowId) ?? Infinity);
    const run =
      runNumber === null || isChained
        ? this.#newest(workflowId)
        : this.runs.find((one) => one.workflowId === workflowId && one.runNumber === runNumber);
    if (run === undefined) return `${kind} notFound 0 -`;
    const name = command.workflowName ?? "";
    if (!run.definition.startsWith(name)) return `${kind} otherWorkflow ${run.runNumber} -`;
    if (run.status !== "running") return `${kind} closed ${run.runNumber} ${run.status}`;
    const answer = (outcome: string): string => `${kind} ${outcome} ${run.runNumber} -`;
    switch (command.type) {
      case "Signal":
      case "Update": {
        if (run.closing) return answer("closing");
        const { historyEventsMax, historyBytesMax } = command;
        const bytes = run.bytes + encodeCommand(command).length;
        if (historyEventsMax > 0 && run.events.length + 1 > historyEventsMax)
          return answer("historyLimit");
        if (historyBytesMax > 0 && bytes > historyBytesMax) return answer("historyLimit");
        this.#event(run, command);
        return answer("done");
      }
      case "PromiseSettled": {
        const { key } = command;
        const before = run.pending.find((one) => one.key === key);
        if (before !== undefined && isSettled(before)) return answer("repeated");
        this.#event(run, command);
        run.pending = run.pending.filter((one) => one !== before);
        run.pending.push({ ...BLANK, key });
        return answer("done");
      }
      case "Cancel": {
        const { requestId, reason } = command;
        const wasPaused = run.pausedAt !== null;
        if (wasPaused) {
          this.#resume(run, { type: "Resume", workflowId, runNumber, requestId, reason });
        }
        const isAdmitted = run.isQueuedFork && this.#givePlace(run);
        if (run.cancelRequested) return answer(wasPaused || isAdmitted ? "done" : "repeated");
        run.cancelRequested = true;
        this.#event(run, command);
        return answer("done");
      }
      case "Pause":
        if (run.pausedAt !== null) return answer("repeated");
        this.#event(run, command);
        run.pausedAt = this.time;
        run.isExhausted = command.stepKey !== undefined;
        return answer("done");
      case "Resume": {
        const isPaused = run.pausedAt !== null;
        const waits = run.pending.some(({ attempt, deadline }) => attempt > 0 && deadline !== null);
        const ofSteps = isPaused ? run.isExhausted : waits;
        if (!(command.onlySteps === true ? ofSteps : isPaused)) return answer("repeated");
        this.#resume(run, command);
        return answer("done");
      }
      default:
        this.#end(run, command, "terminated");
        return answer("done");
    }
  }

  #resume(run: NaiveRun, command: Command): void {
    const { pausedAt } = run;
    run.pending = run.pending.map((one) => {
      if (one.deadline === null) return one;
      if (one.attempt > 0) return { ...one, deadline: this.time };
      if (pausedAt === null || one.key !== "$timeout") return one;
      return { ...one, deadline: one.deadline + this.time - pausedAt };
    });
    run.pausedAt = null;
    run.isExhausted = false;
    this.#event(run, command);
  }

  #start(command: RunStart): string {
    const { workflowName, debounceKey } = command;
    const waiting = this.runs.find(
      ({ status, cancelRequested, definition, pending }) =>
        status === "running" &&
        !cancelRequested &&
        definition.startsWith(`${workflowName} `) &&
        debounceKey !== undefined &&
        pending.some((one) => one.debounceKey === debounceKey),
    );
    if (waiting === undefined) return this.#startById(command);
    const { workflowId } = waiting;
    const joined = this.#startById({ ...command, workflowId });
    if (!joined.startsWith("historyLimit")) return `${joined} of ${workflowId}`;
    const before = waiting.pending.find(({ key }) => key === "$start")?.deadline ?? this.time;
    waiting.pending = waiting.pending.map((one) => {
      if (one.key === "$start") {
        const released = { ...one, deadline: this.time };
        Reflect.deleteProperty(released, "debounceKey");
        return released;
      }
      const isTimeout = one.key === "$timeout" && one.deadline !== null;
      return isTimeout ? { ...one, deadline: one.deadline + this.time - before } : one;
    });
    return this.#startById(command);
  }

  #startById(command: RunStart): string {
    const { workflowId, signal: first } = command;
    const last = this.#newest(workflowId);
    const known = `${workflowId} ${first?.requestId?.join() ?? ""}`;
    const taken = this.requests.find(
      (one) => one.name === known && one.answer.startsWith("signal done"),
    );
    if (taken !== undefined) return `existing ${taken.answer.split(" ")[2]}`;
    const joined = this.#join(last, command);
    if (joined !== null) return joined;
    const definition = `${command.workflowName} ${command.workflowVersion}`;
    const isOther =
      command.rules === undefined
        ? last?.definition !== definition
        : last?.definition.replace(/ \d+$/, "") !== command.workflowName;
    let outcome = "started";
    if (last?.status === "running") {
      if (command.ifRunning === "terminateExisting") {
        const runId = Uint8Array.from(last.runId.split(","), Number);
        const reason = "replaced by a new run of the same workflow id";
        this.#end(last, { type: "Terminate", workflowId, runId, reason }, "terminated");
      } else if (isOther) outcome = "idConflict";
      else outcome = command.ifRunning === "fail" ? "alreadyRunning" : "existing";
    } else if (last !== undefined) {
      const isNew =
        command.ifClosed === "startNew" ||
        (command.ifClosed === "startNewIfFailed" && last.status !== "completed");
      if (!isNew && isOther) outcome = "idConflict";
      else if (!isNew) outcome = command.ifClosed === "useExisting" ? "existing" : "alreadyClosed";
    }
    const number = last?.runNumber ?? 0;
    const isCancelled = last?.status === "running" && last.cancelRequested;
    if (isCancelled && command.awaitsEnd) return `closing ${number}`;
    if (outcome === "existing" && command.signal !== undefined) {
      if (last?.status !== "running") return `alreadyClosed ${number}`;
      if (last.closing) return `closing ${number}`;
      const { historyEventsMax = 0, historyBytesMax = 0, signal } = command;
      const isLong = historyEventsMax > 0 && last.events.length + 1 > historyEventsMax;
      const isLarge = historyBytesMax > 0 && last.bytes + signal.payload.length > historyBytesMax;
      if (isLong || isLarge) return `historyLimit ${number}`;
      this.#firstSignal(last, command);
    }
    if (outcome !== "started") return `${outcome} ${number}`;
    const started = `started ${this.#newRun(command, definition)}`;
    this.#chains.delete(workflowId);
    const run = this.#newest(workflowId);
    if (run !== undefined) this.#firstSignal(run, command);
    return started;
  }

  #firstSignal(run: NaiveRun, { workflowId, signal, requestId: startId }: RunStart): void {
    if (signal === undefined) return;
    const { requestId, name, payload } = signal;
    const rest = { historyEventsMax: 0, historyBytesMax: 0 };
    const sent = { workflowId, runNumber: null, name, payload, ...rest } as const;
    const keepId = requestId === null ? undefined : true;
    this.#event(run, { type: "Signal", ...sent, requestId: requestId ?? startId, keepId });
    if (requestId === null) return;
    const known = `${workflowId} ${requestId.join()}`;
    this.requests = this.requests.filter((one) => one.name !== known);
    const answer = `signal done ${run.runNumber} -`;
    const request = { name: known, time: this.time, kind: "Signal", answer, run };
    this.requests.push({ ...request, isAnswered: false });
  }

  #newRun(command: RunStart, definition: string, place = command.place): number {
    const { workflowId, runTimeoutMs = 0, forkedFrom, debounceKey } = command;
    const runNumber = (this.#numbers.get(workflowId) ?? 0) + 1;
    this.#numbers.set(workflowId, runNumber);
    this.isFenced ||= (command.rules ?? 0) > 0;
    const run: NaiveRun = {
      workflowId,
      runNumber,
      runId: command.runId.join(),
      definition,
      startedAt: this.time,
      retentionMs: command.retentionMs ?? null,
      status: "running",
      closedAt: null,
      events: [],
      commands: [],
      bytes: 0,
      firstBytes: encodeCommand(command).length,
      firstSeq: 0,
      cancelRequested: false,
      closing: false,
      pausedAt: null,
      isExhausted: false,
      isQueuedFork: false,
      suspendedThrough: place === undefined ? null : 0,
      pending: [],
      attributes: new Map(command.searchable?.map(({ name, value }) => [name, value])),
    };
    this.#event(run, command);
    const calledAt = forkedFrom === undefined ? this.#beginning(command, this.time) : this.time;
    const due = calledAt > this.time ? calledAt : null;
    const beginning = { ...BLANK, key: "$start", deadline: due, ...(place && { place }) };
    if (place !== undefined || due !== null)
      run.pending.push({ ...beginning, ...(debounceKey && { debounceKey }) });
    const deadline = calledAt + runTimeoutMs + 1;
    if (runTimeoutMs > 0 && place === undefined)
      run.pending.push({ ...BLANK, key: "$timeout", deadline });
    this.runs.push(run);
    return runNumber;
  }

  #beginning({ startDelayMs = 0, debounceMs = 0, debounceMaxMs }: RunStart, from: number): number {
    const waitMs = Math.max(startDelayMs, debounceMs);
    if (waitMs === 0) return this.time;
    return Math.min(this.time + waitMs + 1, from + (debounceMaxMs ?? Infinity));
  }

  /** Joins a later start to a run that has not started; null if there is none. */
  #join(run: NaiveRun | undefined, command: RunStart): string | null {
    const waiting = run?.pending.find(({ key }) => key === "$start");
    const isMeant = command.debounceMs !== undefined && run?.status === "running";
    if (!isMeant || waiting === undefined || run.cancelRequested || run.isQueuedFork) return null;
    if (!run.definition.startsWith(`${command.workflowName} `)) return null;
    const { historyEventsMax = 0, signal } = command;
    if (historyEventsMax > 0 && run.events.length + 1 > historyEventsMax)
      return `historyLimit ${run.runNumber}`;
    const isRecordedAsSuspended = run.suspendedThrough === run.events.length - 1;
    this.#event(run, command);
    if (isRecordedAsSuspended) run.suspendedThrough = run.events.length - 1;
    const deadline = Math.max(this.time, this.#beginning(command, run.startedAt));
    const laterMs = deadline - (waiting.deadline ?? deadline);
    if (deadline > this.time || (waiting.deadline ?? 0) > this.time) {
      run.pending = run.pending.map((one) => {
        if (one === waiting) return { ...one, deadline };
        const isTimeout = one.key === "$timeout" && one.deadline !== null;
        return isTimeout ? { ...one, deadline: one.deadline + laterMs } : one;
      });
    }
    if (signal === undefined) return `existing ${run.runNumber}`;
    if (run.closing) return `closing ${run.runNumber}`;
    if (historyEventsMax > 0 && run.events.length + 1 > historyEventsMax)
      return `historyLimit ${run.runNumber}`;
    this.#firstSignal(run, command);
    return `existing ${run.runNumber}`;
  }

  #admit({ queue, runs, windowMs, nextInCycle, stepKeys = [] }: Admit): string {
    if (nextInCycle === 1) this.queueCycles.delete(queue);
    else if (nextInCycle !== undefined) this.queueCycles.add(queue);
    const known = this.queueStarts.get(queue) ?? [];
    const kept = known.filter((time) => time > this.time - windowMs);
    let isAny = stepKeys.length > 0;
    for (const { workflowId, runId } of runs) {
      const run = this.runs.find(
        (one) =>
          one.workflowId === workflowId &&
          one.runId === runId.join() &&
          one.status === "running" &&
          one.pausedAt === null &&
          (!one.cancelRequested || one.isQueuedFork),
      );
      const waiting = run?.pending.find(({ key }) => key === "$start");
      const { place, deadline } = waiting ?? {};
      if (run === undefined || place?.queue !== queue || (deadline ?? 0) > this.time) continue;
      isAny = this.#givePlace(run);
    }
    if (isAny && windowMs > 0 && kept.at(-1) !== this.time) kept.push(this.time);
    this.queueStarts.set(queue, kept);
    return isAny ? "applied" : "notPending";
  }

  /** Returns false if the run does not wait in a queue. */
  #givePlace(run: NaiveRun): boolean {
    const waiting = run.pending.find(({ key }) => key === "$start");
    const place = waiting?.place;
    if (place === undefined) return false;
    const [first] = run.commands;
    this.#event(run, { type: "Admit", queue: place.queue, runs: [], windowMs: 0 });
    run.pending = run.pending.filter((one) => one !== waiting);
    run.pending.push({ ...BLANK, key: "$place", place });
    const { runTimeoutMs = 0 } = first?.type === "RunStart" ? first : {};
    if (runTimeoutMs > 0 && !run.pending.some(({ key }) => key === "$timeout"))
      run.pending.push({ ...BLANK, key: "$timeout", deadline: this.time + runTimeoutMs + 1 });
    return true;
  }

  #setQueue({ name: queue, requestId, isPaused, limits }: QueueSet): string {
    const name = `queue:${queue} ${requestId.join()}`;
    const answer = "queue done 0 -";
    if (this.requests.some((one) => one.name === name)) return answer;
    const before = this.queues.get(queue) ?? { isPaused: false, limits: null };
    const set = {
      isPaused: isPaused ?? before.isPaused,
      limits: limits === undefined ? before.limits : limits && { ...before.limits, ...limits },
    };
    if (set.isPaused || set.limits !== null) this.queues.set(queue, set);
    else this.queues.delete(queue);
    const rest = { kind: "QueueSet", answer, run: undefined, isAnswered: false };
    this.requests.push({ name, time: this.time, ...rest });
    return answer;
  }

  #retire({ runs, requests, requestsBefore, held = [] }: Retire): string {
    for (const named of held) {
      const names = named.requestIds.map((one) => `${named.workflowId} ${one.join()}`);
      const isKept = this.runs.some(
        ({ workflowId, runNumber, runId, status }) =>
          workflowId === named.workflowId &&
          runNumber === named.runNumber &&
          runId === named.runId.join() &&
          status !== "running",
      );
      this.requests = this.requests.filter(
        ({ name, run }) => !isKept || !names.includes(name) || run?.runNumber !== named.runNumber,
      );
    }
    for (const named of runs) {
      const run = this.runs.find(
        (one) =>
          one.workflowId === named.workflowId &&
          one.runNumber === named.runNumber &&
          one.runId === named.runId.join() &&
          one.status !== "running" &&
          one.firstSeq === named.fromSeq,
      );
      if (run === undefined) continue;
      const age = (run.closedAt ?? 0) - run.startedAt;
      const isPacked = run.events.length <= 64 && run.bytes <= 16_384 && age <= 500;
      run.firstSeq = isPacked ? run.events.length : named.throughSeq + 1;
      if (run.firstSeq < run.events.length) continue;
      this.runs = this.runs.filter((one) => one !== run);
      if (!this.runs.some(({ workflowId }) => workflowId === run.workflowId))
        this.#numbers.delete(run.workflowId);
      if (!this.#numbers.has(run.workflowId)) this.#chains.delete(run.workflowId);
    }
    for (const { workflowId, requestId } of requests) {
      const name = `${workflowId} ${requestId.join()}`;
      this.requests = this.requests.filter(
        (one) => one.name !== name || one.time >= requestsBefore || one.run !== undefined,
      );
    }
    return "applied";
  }

  #event(run: NaiveRun, command: Command): void {
    run.events.push(command.type);
    run.commands.push(command);
    run.bytes += encodeCommand(command).length;
  }

  #end(run: NaiveRun, command: Command, status: string): string {
    this.#event(run, command);
    run.status = status;
    run.closedAt = this.time;
    run.pending = [];
    return "applied";
  }
}

/** A result of the machine in the oracle's words. */
export function inShort(result: CommandResult): string {
  if (result.type === "start") {
    const { outcome, runNumber, workflowId } = result;
    return `${outcome} ${runNumber}${workflowId === undefined ? "" : ` of ${workflowId}`}`;
  }
  if (result.type === "call") {
    const { kind, outcome, runNumber, status } = result;
    return `${kind} ${outcome} ${runNumber} ${status ?? "-"}`;
  }
  return result.type === "ignored" ? result.reason : result.type;
}
