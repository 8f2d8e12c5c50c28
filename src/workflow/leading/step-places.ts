/**
 * StepPlaces finds a node for each attempt of a step: this one, which leads, while it has little to do, then whoever has least. It also
 * counts those of each queue, wherever they run.
 *
 * Invariants: all of it follows from what the leader has begun in its term and what the nodes say of themselves: nothing is state. A step
 * that finds no place, or no room in one of its queues, waits in a line (step-lines.ts).
 */
import type { ActiveRun } from "../../machine/effects.ts";
import { SCHEDULE_WORKFLOW } from "../../model/names.ts";
import type { NotBegun, StepReports } from "../../model/step-messages.ts";
import type { TimerHandle } from "../../util/scheduler.ts";
import type { StepWork } from "../execution/operation.ts";
import type { Drive } from "./drive.ts";
import type { DriverOptions } from "./driver-options.ts";
import type { OwnAttempt } from "./lasting-attempt.ts";
import { NodePlace, type NodePlaceOptions } from "./node-place.ts";
import { attemptId } from "./placed-attempt.ts";
import { type StepLine, StepLines } from "./step-lines.ts";
import type { StepSurroundings } from "./step-link.ts";
import { HOME_STEPS, leastBusy, type StepPlace } from "./step-place.ts";
import { StepQueues } from "./step-queues.ts";
import { StepSeat } from "./step-seat.ts";
import { UnmetSteps } from "./unmet-steps.ts";

/** What a node says of itself as a place for steps. */
export interface PlaceSettings {
  readonly nodeId: string;
  /** Attempts at a time; Infinity for no bound. */
  readonly stepConcurrency: number;
  readonly labels: readonly string[];
  /** Where steps run that may run anywhere. */
  readonly placeSteps: "any" | "others";
}

/** What it stands on. */
export type StepPlacesOptions = Pick<
  DriverOptions,
  | "log"
  | "self"
  | "steps"
  | "scheduler"
  | "housekeeping"
  | "logger"
  | "assignedHere"
  | "carryOn"
  | "inTurn"
>;

/** While there are nodes to ask, or steps that wait, it is looked at them this often, in ms. */
const LOOK_MS = 100;
/** A step that all its places have refused is offered to them again after this long. */
const REFUSED_MS = 100;
/** A step that waits for a label that no node has is warned of after this long. */
const WARN_MS = 5000;

/** The places of one group's steps. */
export class StepPlaces {
  readonly #options: StepPlacesOptions;
  readonly #home: StepPlace;
  /** By replica. */
  readonly #others = new Map<number, NodePlace>();
  /** This node as one that carries out steps whoever leads: it is told as the others are. Null when there are none. */
  #own: NodePlace | null = null;
  readonly #lines = new StepLines();
  /** Those that all their places have refused; they are offered to them again in a moment. */
  readonly #aside = new Set<StepSeat>();
  readonly #queues = new StepQueues();
  readonly #unmet: UnmetSteps;
  readonly #isUnbounded: boolean;
  #term: number | null = null;
  #looking: TimerHandle | null = null;
  #refused: TimerHandle | null = null;
  #seats = 0;

  constructor(options: StepPlacesOptions) {
    this.#options = options;
    const { self, steps } = options;
    const names = new Set([...self.labels, `node:${self.nodeId}`]);
    this.#home = {
      isHere: true,
      count: 0,
      get load(): number {
        return this.count + options.assignedHere() - HOME_STEPS;
      },
      get hasRoom(): boolean {
        return this.count + options.assignedHere() < self.stepConcurrency;
      },
      hasLabel: (label) => names.has(label),
    };
    this.#unmet = new UnmetSteps(options.scheduler, () => {
      this.#room();
    });
    this.#isUnbounded = steps === null && self.stepConcurrency === Infinity;
  }

  /** This node leads in `term`, which begins with these runs. */
  begin(term: number, runs: Iterable<ActiveRun>): void {
    this.#term = term;
    if (this.#options.steps !== null) this.#unmet.begin(runs);
    this.#home.count = 0;
    this.membersChanged();
  }

  /** It leads no more; nobody waits for a place. */
  end(): void {
    this.#term = null;
    this.#unmet.end();
    for (const place of this.#others.values()) place.end();
    this.#others.clear();
    this.#own?.end();
    this.#own = null;
    this.#lines.clear();
    this.#aside.clear();
    this.#queues.clear();
    const { scheduler, housekeeping } = this.#options;
    if (this.#looking !== null) housekeeping.clearTimeout(this.#looking);
    if (this.#refused !== null) scheduler.clearTimeout(this.#refused);
    this.#looking = null;
    this.#refused = null;
  }

  /** The members may be others now. */
  membersChanged(): void {
    const { steps, self } = this.#options;
    if (this.#term === null || steps === null) return;
    const { members } = steps.members();
    const others = members.filter(({ nodeId }) => nodeId !== self.nodeId);
    const there = new Set(others.map(({ replicaId }) => replicaId));
    for (const [replicaId, place] of this.#others) {
      if (there.has(replicaId)) continue;
      this.#others.delete(replicaId);
      place.lose();
      place.end();
    }
    for (const { nodeId, replicaId } of others) {
      if (this.#others.has(replicaId)) continue;
      const place = this.#place(steps, { nodeId, replicaId, term: this.#term });
      this.#others.set(replicaId, place);
    }
    this.#look();
  }

  /** The node of a replica is gone. */
  lost(replicaId: number): void {
    this.#others.get(replicaId)?.lose();
    this.#watch();
  }

  /** Takes what a node says of its attempts. */
  reported({ replicaId, reports }: StepReports): void {
    const place = this.#others.get(replicaId) ?? this.#own;
    for (const report of reports) {
      if (report.term === this.#term) place?.attempts.get(attemptId(report))?.reported(report);
    }
  }

  /** The seat of a step; null when it needs none: it can only run here, and there is always room. */
  seatOf(drive: Drive, work: Pick<StepWork, "runOn" | "queues" | "priority">): StepSeat | null {
    const { runOn, queues, priority } = work;
    if (this.#isUnbounded && typeof runOn === "string" && queues.length === 0) return null;
    // A schedule must keep time while the steps of its runs use all capacity.
    if (drive.slot.run.workflowName === SCHEDULE_WORKFLOW) return null;
    const { placeSteps } = this.#options.self;
    this.#seats += 1;
    this.#unmet.met({ runId: drive.slot.runId, key: drive.operation.key });
    const wanted = { runOn: runOn === "any" ? placeSteps : runOn, queues, priority };
    return new StepSeat(drive, wanted, this.#seats);
  }

  /** True when the step has a place. Otherwise its drive begins again when there is one, or when `leftMs` are over. */
  take(seat: StepSeat, leftMs: number | null): boolean {
    if (seat.place !== null) return true;
    if (seat.isWaiting) {
      // Its time was not quite over by the clock of the log.
      this.#endIn(seat, leftMs);
      return false;
    }
    const isRefused = seat.refusedBy !== null;
    if ((isRefused || !this.#lines.hasOthers(seat)) && this.#seated(seat)) return true;
    seat.isWaiting = true;
    this.#endIn(seat, leftMs);
    if (isRefused) {
      this.#aside.add(seat);
      this.#offerAgain();
    } else {
      this.#lines.add(seat);
      this.#watch();
    }
    return false;
  }

  /** Takes the place where the log says that an attempt runs, whatever else is there; false when there is no such node. */
  goOnAt(seat: StepSeat, replicaId: number): boolean {
    const { steps } = this.#options;
    if (this.#term === null || steps === null) return false;
    const isHere = replicaId === steps.replicaId();
    const place = isHere ? this.#ownPlace(steps, this.#term) : this.#others.get(replicaId);
    if (place?.replicaId !== replicaId) return false;
    this.#sit(seat, place);
    return true;
  }

  /** An attempt on this node goes on whoever leads. Gives its place; null when nobody else can lead. */
  carryOn(seat: StepSeat, own: OwnAttempt): NodePlace | null {
    const { steps, carryOn } = this.#options;
    if (this.#term === null || steps === null || this.#others.size === 0) return null;
    const place = this.#ownPlace(steps, this.#term);
    if (seat.place !== null) seat.place.count -= 1;
    seat.place = place;
    place.count += 1;
    carryOn(own);
    return place;
  }

  /** The attempt has ended, or the step is over. */
  leave(seat: StepSeat | null): void {
    if (seat === null) return;
    if (seat.isWaiting) {
      this.#waitsNoMore(seat);
      if (!this.#aside.delete(seat)) this.#lines.remove(seat);
    }
    seat.refusedBy = null;
    this.#vacate(seat);
  }

  /** The place has not begun the step: it is offered to another one. */
  refused(seat: StepSeat, why: NotBegun): void {
    const { place } = seat;
    if (place === null) return;
    // One that only has too much to do may well be the next again, if there are no others that can take the step.
    if (why !== "late" || seat.runOn === "any") {
      seat.refusedBy ??= new Map();
      seat.refusedBy.set(place, why);
    }
    this.#vacate(seat);
  }

  /** No step begins any more: whoever leads next is told of those that wait. */
  noteUnbegun(): void {
    for (const line of this.#lines) for (const { drive } of line) drive.noteUnbegun();
    for (const { drive } of this.#aside) drive.noteUnbegun();
  }

  // ---- inside

  /** This node as one that carries out attempts for whoever leads. */
  #ownPlace(steps: StepSurroundings, term: number): NodePlace {
    const { nodeId } = this.#options.self;
    return (this.#own ??= this.#place(steps, { nodeId, replicaId: steps.replicaId(), term }));
  }

  #place(
    { link, appliedIndex, replicaId: leaderId }: StepSurroundings,
    node: Pick<NodePlaceOptions, "nodeId" | "replicaId" | "term">,
  ): NodePlace {
    const { log, scheduler, logger } = this.#options;
    return new NodePlace({
      ...node,
      link,
      scheduler,
      logger,
      appliedIndex,
      leaderId,
      group: log.group,
      contactLeftMs: () => log.contactLeftMs,
      onNews: () => {
        this.#room();
      },
    });
  }

  #offerAgain(): void {
    if (this.#refused !== null) return;
    this.#refused = this.#options.scheduler.setTimeout(() => {
      this.#refused = null;
      for (const seat of this.#aside) {
        seat.refusedBy = null;
        this.#lines.add(seat);
      }
      this.#aside.clear();
      this.#room();
      this.#watch();
    }, REFUSED_MS);
  }

  #vacate(seat: StepSeat): void {
    const { place } = seat;
    if (place === null) return;
    seat.place = null;
    place.count -= 1;
    this.#queues.leave(seat.queues);
    if (!this.#lines.isEmpty) this.#room();
  }

  #seated(seat: StepSeat): boolean {
    const { queues } = seat;
    if (queues.length > 0 && !this.#unmet.isEmpty) return false;
    if (queues.length > 0 && !this.#queues.hasRoom(queues, this.#options.scheduler.now()))
      return false;
    const place = this.#choose(seat);
    if (place === null) return false;
    this.#sit(seat, place);
    return true;
  }

  #sit(seat: StepSeat, place: StepPlace): void {
    place.count += 1;
    seat.place = place;
    if (seat.queues.length > 0) this.#queues.enter(seat.queues, this.#options.scheduler.now());
    if (!place.isHere) this.#watch();
  }

  #choose({ runOn, refusedBy }: StepSeat): StepPlace | null {
    const home = this.#home;
    const mayTake = (place: StepPlace): boolean => refusedBy?.has(place) !== true;
    if (runOn === "leader") return home.hasRoom ? home : null;
    const others = [...this.#others.values()];
    if (runOn === "any") return leastBusy([home, ...others].filter(mayTake));
    if (runOn !== "others") {
      const labelled = [home, ...others].filter((place) => place.hasLabel(runOn.label));
      return leastBusy(labelled.filter(mayTake));
    }
    // Who has not answered yet may be able to, and who is busy will be.
    const isAble = (place: NodePlace): boolean =>
      place.isUnknown || (place.isOpen && !place.isPaused && refusedBy?.get(place) !== "unable");
    if (others.some(isAble)) return leastBusy(others.filter(mayTake));
    return home.hasRoom ? home : null;
  }

  #endIn(seat: StepSeat, leftMs: number | null): void {
    const { scheduler, inTurn } = this.#options;
    if (seat.timer !== null) scheduler.clearTimeout(seat.timer);
    seat.timer = null;
    if (leftMs === null) return;
    seat.timer = scheduler.setTimeout(() => {
      seat.timer = null;
      inTurn(seat.drive.slot, () => {
        seat.drive.begin();
      });
    }, leftMs);
  }

  #waitsNoMore(seat: StepSeat): void {
    seat.isWaiting = false;
    this.#endIn(seat, null);
  }

  /** Those who wait take what there is. */
  #room(): void {
    for (const seat of this.#lines.go((one) => this.#seated(one))) {
      this.#waitsNoMore(seat);
      this.#options.inTurn(seat.drive.slot, () => {
        seat.drive.begin();
      });
    }
  }

  /** Looks after the other nodes and those who wait for one. */
  #look(): void {
    const asked = [...this.#others.values()].filter((place) => place.look());
    const now = this.#options.scheduler.now();
    for (const line of this.#lines) this.#maybeWarn(line, now);
    // Some places have room again because time has passed.
    this.#room();
    if (asked.length > 0 || !this.#lines.isEmpty) this.#watch();
  }

  #watch(): void {
    if (this.#looking !== null || this.#term === null) return;
    this.#looking = this.#options.housekeeping.setTimeout(() => {
      this.#looking = null;
      this.#look();
    }, LOOK_MS);
  }

  #maybeWarn(line: StepLine, now: number): void {
    const { oldest } = line;
    if (oldest === undefined || typeof oldest.runOn === "string") return;
    const { runOn, drive } = oldest;
    const places = [this.#home, ...this.#others.values()];
    if (places.some((place) => place.hasLabel(runOn.label))) {
      line.hopelessSince = null;
      return;
    }
    line.hopelessSince ??= now;
    if (line.isWarned || now - line.hopelessSince < WARN_MS) return;
    line.isWarned = true;
    const first = { workflowId: drive.slot.run.workflowId, key: drive.operation.key };
    this.#options.logger.warn(
      { label: runOn.label, steps: line.size, ...first },
      "steps wait for a node with a label that no node has",
    );
  }
}
