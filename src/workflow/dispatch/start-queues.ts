/**
 * StartQueues gives runs their places, while this node leads: it proposes an Admit for those whose turn it is, as long as the limits of their
 * queue have room.
 *
 * Who waits, who has a place and when runs have begun is state, and counted by the machine. A queue has one Admit under way at most, so that
 * what is counted is all there is: no limit is exceeded, whoever led before. Here is only the order of those that wait.
 */
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import type { Machine } from "../../machine/machine.ts";
import { mayBegin, type PlaceCounts, type QueueView, waitingPlace } from "../../machine/queues.ts";
import { encodeCommand, PLACE_KEY, START_KEY } from "../../model/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { ADMIT_RUNS_MAX } from "../../model/limits.ts";
import type { QueueLimits, QueueRate } from "../../model/queue-commands.ts";
import { ChurnMap } from "../../util/churn-map.ts";
import { Fifo } from "../../util/fifo.ts";
import { MinHeap } from "../../util/min-heap.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { Registry } from "../execution/registry.ts";
import type { ProposalOutcome, Proposals } from "./proposals.ts";

/** What they stand on. */
export interface StartQueuesOptions {
  readonly machine: () => Machine;
  readonly registry: Registry;
  readonly proposals: Proposals;
  readonly scheduler: Scheduler;
  readonly machineTimeNow: () => number;
}

/** Of a queue that no definition names any more. */
const NO_LIMITS: QueueLimits = Object.freeze({});
/** Every tenth start is that of the run that waits longest. */
const OLDEST_EVERY = 10;

/** What a leader knows of a queue beside the state. */
interface LeadQueue {
  readonly name: string;
  readonly line: WaitingRuns;
  /** Keys that have no room by their rate, by the machine time at which they have. */
  readonly dueKeys: MinHeap<string>;
  /** Runs whose definition this node does not have. */
  homeless: ActiveRun[];
  starts: number;
  isUnderWay: boolean;
  /** Machine time at which the queue has room again by its rate; Infinity when it does not wait for that. */
  dueAt: number;
}

/** The queues of one group. */
export class StartQueues {
  readonly #options: StartQueuesOptions;
  readonly #queues = new Map<string, LeadQueue>();
  /** Those of which something has changed. */
  readonly #changed = new Set<string>();
  /** Runs that are to begin later, by the machine time at which they enter their lines. */
  #delayed = new MinHeap<ActiveRun>();
  /** Those whose beginning later starts have moved, by the machine time at which they are looked at: however many starts there are. */
  readonly #moved = new Map<ActiveRun, number>();
  #term: number | null = null;
  #isClosed = false;
  #timer: TimerHandle | null = null;
  #timerAt = Infinity;

  constructor(options: StartQueuesOptions) {
    this.#options = options;
  }

  /** This node leads in `term`, and everything before that is applied. */
  begin(term: number): void {
    // What a closing node has still to write can make it the leader.
    if (this.#isClosed) return;
    this.#term = term;
    // The oldest first, so that each stands where it did.
    for (const run of this.#options.machine().activeRuns()) this.#wait(run);
    this.look();
  }

  /** This node leads no more. Idempotent. */
  end(): void {
    this.#term = null;
    this.#queues.clear();
    this.#changed.clear();
    this.#delayed = new MinHeap();
    this.#moved.clear();
    this.#disarm();
  }

  /** Gives no places any more. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.end();
  }

  // ---- what has become state

  runStarted(run: ActiveRun): void {
    if (this.#term !== null) this.#wait(run);
  }

  eventAppended(run: ActiveRun, { command, machineTime }: RunEvent): void {
    if (this.#term === null) return;
    const deadline = run.pending(START_KEY)?.deadline ?? 0;
    // A later start has moved the beginning. Else the run stands in its line already.
    const isMoved = command.type === "RunStart" && deadline >= machineTime;
    if (isMoved || command.type === "Resume") this.#wait(run, true);
  }

  runEnded({ run }: RunEndedEffect): void {
    const place = this.#term === null ? undefined : run.pending(PLACE_KEY)?.place;
    if (place === undefined) return;
    this.#queues.get(place.queue)?.line.release(place.key);
    this.#changed.add(place.queue);
  }

  /** Somebody has paused a queue, had it go on, or changed its limits. */
  queueChanged(name: string): void {
    if (this.#term === null) return;
    this.#queues.get(name)?.line.releaseAll();
    this.#changed.add(name);
  }

  /** A definition was registered here: it may bring other limits, and its runs can begin. */
  definitionAdded(): void {
    for (const queue of this.#queues.values()) {
      const { homeless } = queue;
      queue.homeless = [];
      for (const run of homeless) this.#wait(run);
      this.queueChanged(queue.name);
    }
    this.look();
  }

  /** Gives places where something has changed; when a batch has been taken. */
  look(): void {
    if (this.#changed.size === 0) return;
    const names = [...this.#changed];
    this.#changed.clear();
    for (const name of names) this.#admit(name);
    this.#arm();
  }

  // ---- inside

  /** A run that waits for its place enters its line, when its time has come. */
  #wait(run: ActiveRun, isMoved = false): void {
    const place = waitingPlace(run);
    if (place === undefined) return;
    const deadline = run.pending(START_KEY)?.deadline ?? 0;
    if (deadline > this.#options.machineTimeNow()) {
      if (isMoved) {
        if ((this.#moved.get(run) ?? Infinity) <= deadline) return;
        this.#moved.set(run, deadline);
      }
      this.#delayed.add(deadline, run);
      this.#arm();
      return;
    }
    this.#queue(place.queue).line.add(run, place);
    this.#changed.add(place.queue);
  }

  /** The time of a run has come, unless it was moved since. */
  #dueAt(run: ActiveRun, at: number): void {
    const movedTo = this.#moved.get(run);
    if (movedTo !== undefined && movedTo !== at) return;
    this.#moved.delete(run);
    this.#wait(run, movedTo !== undefined);
  }

  #queue(name: string): LeadQueue {
    const known = this.#queues.get(name);
    if (known !== undefined) return known;
    const queue: LeadQueue = {
      name,
      line: new WaitingRuns((run) => this.#mayBegin(run)),
      dueKeys: new MinHeap(),
      homeless: [],
      starts: 0,
      isUnderWay: false,
      dueAt: Infinity,
    };
    this.#queues.set(name, queue);
    return queue;
  }

  #mayBegin(run: ActiveRun): boolean {
    const { machine, machineTimeNow } = this.#options;
    return machine().activeRun(run.workflowId) === run && mayBegin(run, machineTimeNow());
  }

  #admit(name: string): void {
    const view = this.#options.machine().queues.get(name);
    const queue = this.#queues.get(name);
    if (queue === undefined || queue.isUnderWay) return;
    if (view === undefined || view.waiting === 0) {
      this.#queues.delete(name);
      return;
    }
    queue.dueAt = Infinity;
    if (view.record.isPaused) return;
    const limits = view.record.limits ?? this.#options.registry.limitsOf(name) ?? NO_LIMITS;
    const { runs, usedUp } = this.#choose(queue, view, limits);
    if (runs.length > 0) this.#propose(queue, { runs, usedUp, windowMs: windowOf(limits) });
  }

  /** The runs whose turn it is, as many as there is room for. `usedUp`: keys of which they take the last room. */
  #choose(
    queue: LeadQueue,
    view: QueueView,
    limits: QueueLimits,
  ): { readonly runs: ActiveRun[]; readonly usedUp: string[] } {
    const { line } = queue;
    const now = this.#options.machineTimeNow();
    const { room, dueAt } = queueCapacity(view, limits, now);
    queue.dueAt = dueAt;
    // One that was paused may stand in the line twice.
    const runs = new Set<ActiveRun>();
    const usedUp: string[] = [];
    const ofKeys = new Map<string, number>();
    while (runs.size < Math.min(room, ADMIT_RUNS_MAX)) {
      const isOldest = queue.starts % OLDEST_EVERY === OLDEST_EVERY - 1;
      const next = line.next(isOldest);
      if (next === undefined) break;
      const { run, key } = next;
      const chosen = ofKeys.get(key) ?? 0;
      const ofKey = keyCapacity(view.countsOf(key), { limits, now, starts: view.startsOf(key) });
      if (ofKey.room <= chosen) {
        line.hold(key);
        if (chosen > 0) usedUp.push(key);
        else if (ofKey.dueAt < Infinity) queue.dueKeys.add(ofKey.dueAt, key);
        continue;
      }
      line.take(isOldest);
      if (runs.has(run)) continue;
      if (this.#options.registry.get(run.workflowName, run.workflowVersion) === undefined) {
        queue.homeless.push(run);
        continue;
      }
      ofKeys.set(key, chosen + 1);
      queue.starts += 1;
      runs.add(run);
    }
    return { runs: [...runs], usedUp };
  }

  #propose(
    queue: LeadQueue,
    given: {
      readonly runs: readonly ActiveRun[];
      readonly usedUp: readonly string[];
      readonly windowMs: number;
    },
  ): void {
    const { runs, usedUp, windowMs } = given;
    const term = this.#term;
    if (term === null) return;
    queue.isUnderWay = true;
    const refs = runs.map(({ workflowId, runId }) => ({ workflowId, runId }));
    const command = encodeCommand({ type: "Admit", queue: queue.name, runs: refs, windowMs });
    const proposalSettled = ({ type }: ProposalOutcome): void => {
      if (this.#queues.get(queue.name) !== queue) return;
      queue.isUnderWay = false;
      // What the state says of these keys is what it says now.
      for (const key of usedUp) queue.line.release(key);
      if (type !== "committed") for (const run of runs) this.#wait(run);
      this.#changed.add(queue.name);
      // A log that takes nothing would be asked again and again; what comes next has it asked.
      if (type === "committed") this.look();
    };
    const owner = { proposalSettled };
    this.#options.proposals.propose({ command, term, source: "engine", owner });
  }

  /** Sets the timer for whatever is due first. */
  #arm(): void {
    let first = this.#delayed.lowest ?? Infinity;
    for (const { dueAt, dueKeys } of this.#queues.values()) {
      first = Math.min(first, dueAt, dueKeys.lowest ?? Infinity);
    }
    if (first === this.#timerAt) return;
    this.#disarm();
    if (first === Infinity || this.#term === null) return;
    const { scheduler, machineTimeNow } = this.#options;
    const leftMs = Math.max(1, first - machineTimeNow());
    this.#timerAt = first;
    // The timers of a process stand still while its machine is suspended.
    this.#timer = scheduler.setTimeout(
      () => {
        this.#rang();
      },
      Math.min(leftMs, scheduler.clockCheckMs ?? leftMs),
    );
  }

  #disarm(): void {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    this.#timerAt = Infinity;
  }

  #rang(): void {
    this.#disarm();
    const now = this.#options.machineTimeNow();
    for (let at = this.#delayed.lowest ?? Infinity; at <= now; ) {
      const run = this.#delayed.take();
      if (run !== undefined) this.#dueAt(run, at);
      at = this.#delayed.lowest ?? Infinity;
    }
    for (const queue of this.#queues.values()) {
      const { name, line, dueKeys } = queue;
      if (queue.dueAt <= now) this.#changed.add(name);
      while ((dueKeys.lowest ?? Infinity) <= now) {
        const key = dueKeys.take();
        if (key !== undefined) line.release(key);
        this.#changed.add(name);
      }
    }
    this.look();
    this.#arm();
  }
}

// Start room: how many runs of a queue may begin now under its limits, and when there is room again for those that have none by a rate.

/** Room for starts. */
interface StartCapacity {
  /** 0 or less: there is none. */
  readonly room: number;
  /** Machine time at which a rate has room again; Infinity when there is no need to wait for that. */
  readonly dueAt: number;
}

/** Room for runs of a queue, whatever their keys. */
function queueCapacity(view: QueueView, limits: QueueLimits, now: number): StartCapacity {
  const { concurrency = Infinity, rate } = limits;
  return capacityFor(concurrency - view.running, { rate, now, starts: view.startsOf(null) });
}

/** Room for runs of one key. */
function keyCapacity(
  { running }: PlaceCounts,
  given: {
    readonly limits: QueueLimits;
    readonly now: number;
    readonly starts: ReturnType<QueueView["startsOf"]>;
  },
): StartCapacity {
  const { limits, now, starts } = given;
  const { keyConcurrency = Infinity, keyRate: rate } = limits;
  return capacityFor(keyConcurrency - running, { rate, now, starts });
}

function capacityFor(
  places: number,
  given: {
    readonly rate: QueueRate | undefined;
    readonly now: number;
    readonly starts: ReturnType<QueueView["startsOf"]>;
  },
): StartCapacity {
  const { rate, now, starts } = given;
  // The end of a run tells of itself.
  if (rate === undefined || places <= 0) return { room: places, dueAt: Infinity };
  const room = Math.min(places, starts.capacityAt(now, rate));
  return { room, dueAt: room > 0 ? Infinity : starts.nextAt(rate) };
}

/** For how long starts have to be remembered, in ms; 0 for not at all. */
function windowOf({ rate, keyRate }: QueueLimits): number {
  return Math.max(rate?.perMs ?? 0, keyRate?.perMs ?? 0);
}

// WaitingRuns is where the runs of one queue stand that may begin as soon as there is room.
//
// The highest priority goes first; within one, keys take turns, so that a tenant with thousands of runs delays nobody; within a key, who was
// started first. Whoever asks for the oldest gets the run that waits longest, whatever its priority.
//
// A key without room is held: its runs stand aside until it is released. There may be a million runs, so one costs no more here than a place
// in an array; those that do not wait any more are passed over when their turn comes.

/** A run whose turn it is. */
interface NextStart {
  readonly run: ActiveRun;
  readonly key: string;
}

/** The runs of one queue that wait for nothing but room. */
export class WaitingRuns {
  readonly #waits: (run: ActiveRun) => boolean;
  readonly #byPriority = new Map<number, Level>();
  /** The highest priority first. */
  readonly #levels = new MinHeap<Level>();
  readonly #ages = new MinHeap<KeyQueue>();
  /** Lines of keys that are held. */
  readonly #held = new ChurnMap<string, KeyQueue[]>();

  /** `waits`: false for a run that has begun, has ended, or waits for something else now. */
  constructor(waits: (run: ActiveRun) => boolean) {
    this.#waits = waits;
  }

  /** Adds a run. One that comes back stands where it would if it had never left. */
  add(
    run: ActiveRun,
    { key, priority }: { readonly key: string; readonly priority: number },
  ): void {
    const line = this.#lineOf(key, priority);
    line.add(run);
    const held = this.#held.get(key);
    if (held === undefined) this.#enter(line);
    else if (!held.includes(line)) held.push(line);
  }

  /** The run whose turn it is, or the oldest; undefined when there is none. It stays until it is taken. */
  next(isOldest: boolean): NextStart | undefined {
    const line = isOldest ? this.#oldest() : this.#inTurn();
    const run = line?.first;
    return line === undefined || run === undefined ? undefined : { run, key: line.key };
  }

  /** Takes the run away that `next` has given. Its key goes behind the others. */
  take(isOldest: boolean): void {
    const line = isOldest ? this.#oldest() : this.#inTurn();
    if (line === undefined) return;
    line.take();
    if (isOldest) return;
    line.level.turns.take();
    line.isInTurn = false;
    if (line.first !== undefined) this.#enter(line);
    else this.#maybeForget(line);
  }

  /** There is no room for runs of a key. */
  hold(key: string): void {
    if (!this.#held.has(key)) this.#held.set(key, []);
  }

  /** There may be room again for runs of a key. */
  release(key: string): void {
    const lines = this.#held.get(key);
    if (lines === undefined) return;
    this.#held.delete(key);
    for (const line of lines) this.#enter(line);
  }

  /** The same for all keys. */
  releaseAll(): void {
    for (const key of this.#held.keys()) this.release(key);
  }

  #lineOf(key: string, priority: number): KeyQueue {
    const level = this.#byPriority.get(priority) ?? {
      priority,
      byKey: new ChurnMap(),
      turns: new Fifo(),
      isInLevels: false,
    };
    this.#byPriority.set(priority, level);
    const known = level.byKey.get(key);
    if (known !== undefined) return known;
    const line = new KeyQueue(key, level);
    level.byKey.set(key, line);
    return line;
  }

  /** Puts a line where its runs can be found. */
  #enter(line: KeyQueue): void {
    const { level, first } = line;
    if (first === undefined) {
      this.#maybeForget(line);
      return;
    }
    if (!line.isInTurn) level.turns.add(line);
    line.isInTurn = true;
    if (!line.isInAges) this.#ages.add(first.startedAt, line);
    line.isInAges = true;
    if (!level.isInLevels) this.#levels.add(-level.priority, level);
    level.isInLevels = true;
  }

  #inTurn(): KeyQueue | undefined {
    for (let level = this.#levels.first; level !== undefined; level = this.#levels.first) {
      for (let line = level.turns.first; line !== undefined; line = level.turns.first) {
        if (this.#isReady(line)) return line;
        level.turns.take();
        line.isInTurn = false;
        this.#maybeForget(line);
      }
      this.#levels.take();
      level.isInLevels = false;
      this.#maybeForgetLevel(level);
    }
    return undefined;
  }

  #oldest(): KeyQueue | undefined {
    for (let line = this.#ages.first; line !== undefined; line = this.#ages.first) {
      const isReady = this.#isReady(line);
      const { startedAt } = line.first ?? {};
      if (isReady && startedAt === this.#ages.lowest) return line;
      this.#ages.take();
      // Its oldest run has gone since.
      if (isReady && startedAt !== undefined) this.#ages.add(startedAt, line);
      else line.isInAges = false;
      this.#maybeForget(line);
    }
    return undefined;
  }

  /** True when a run of the line can begin. Those that wait no more are passed over, and a line that is held stands aside. */
  #isReady(line: KeyQueue): boolean {
    const { key } = line;
    while (line.first !== undefined && !this.#waits(line.first)) line.take();
    const held = this.#held.get(key);
    if (held === undefined) return line.first !== undefined;
    if (!held.includes(line)) held.push(line);
    return false;
  }

  #maybeForget(line: KeyQueue): void {
    const { key, level, first, isInTurn, isInAges } = line;
    if (first !== undefined || isInTurn || isInAges || this.#held.has(key)) return;
    if (level.byKey.get(key) === line) level.byKey.delete(key);
    this.#maybeForgetLevel(level);
  }

  #maybeForgetLevel(level: Level): void {
    if (level.byKey.size === 0 && !level.isInLevels) this.#byPriority.delete(level.priority);
  }
}

// The runs of one key and priority that wait in a queue, and the level of that priority.

/** Runs of one priority. */
interface Level {
  readonly priority: number;
  readonly byKey: ChurnMap<string, KeyQueue>;
  /** Whose turn it is. */
  readonly turns: Fifo<KeyQueue>;
  /** It stands among the levels that have runs. */
  isInLevels: boolean;
}

/** Runs of one key and priority, the oldest first. There may be a million keys with a run each, so that one costs no line. */
class KeyQueue {
  readonly key: string;
  readonly level: Level;
  /** It stands among those that take turns. */
  isInTurn = false;
  /** It stands among those that are ordered by their oldest run. */
  isInAges = false;
  #first: ActiveRun | undefined = undefined;
  /** Those behind the first; null for none. */
  #others: Fifo<ActiveRun> | null = null;

  constructor(key: string, level: Level) {
    this.key = key;
    this.level = level;
  }

  /** The oldest run; undefined when there is none. */
  get first(): ActiveRun | undefined {
    return this.#first;
  }

  /** Adds a run where it would stand if it had never left. */
  add(run: ActiveRun): void {
    const first = this.#first;
    if (first === undefined) {
      this.#first = run;
      return;
    }
    this.#others ??= new Fifo();
    const isBefore = first.startedAt > run.startedAt;
    if (isBefore) this.#first = run;
    const later = isBefore ? first : run;
    this.#others.add(later, (other) => isBefore || other.startedAt > later.startedAt);
  }

  /** Takes the oldest run away. */
  take(): void {
    this.#first = this.#others?.take();
    if (this.#others?.size === 0) this.#others = null;
  }
}
