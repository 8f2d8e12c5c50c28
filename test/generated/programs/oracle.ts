/**
 * Judges a ledger by what the guide promises. It knows nothing of the engine: only what steps did,
 * what functions and callers saw, and how runs ended.
 *
 * Every exemption is a function below whose comment names its reason. An exemption that the product
 * can claim needs a cause in the ledger. A check asks for an exemption last, through `excuses`, and
 * for one call or run. So an exemption switches off nothing else, and is counted only where the
 * check would have failed. `tally.ts` bounds these counts.
 */
import { originalOf } from "../../../src/api/descriptions/history-view.ts";
import { ROOT_ID } from "./driver.ts";
import { VOTES } from "./interpreter.ts";
import {
  type Attempt,
  type Effect,
  type EndedRun,
  type Ledger,
  type RunRef,
  runName,
  type Violation,
} from "./ledger.ts";
import { lostParkedEffects, unparkedFailures } from "./parking.ts";
import { attemptsMaxOf, durationOf } from "./world.ts";

/** Time for which a saga waits for an attempt without a timeout. */
const SAGA_WAIT_MS = 30_000;

export type Exemption =
  | "a fork was blocked before its clean-up"
  | "the outcome of a step is unknown"
  | "a compensation failed"
  | "an added compensation may have undone a step of unknown outcome"
  | "an added compensation of a failed step was taken for that of another"
  | "a fork warned that it had not reached the step"
  | "a child started over"
  | "an update found no handler"
  | "the user chose to repeat"
  | "a fork was blocked only after a wrong result"
  | "an awaited marker let a sibling get ahead";

export interface Verdict {
  /** At most one per check. */
  readonly violations: Violation[];
  /** The exemptions without which there would be more violations. */
  readonly exemptions: ReadonlySet<Exemption>;
}

type Check = (facts: Facts) => Iterable<string>;

const CHECKS: Readonly<Record<string, Check>> = {
  *"a result reaches the call that made it"(facts) {
    for (const { run, receiver, maker } of facts.ledger.mixUps) {
      // Some shifts show only a few calls later. No effect may stand twice even then.
      const isBlocked = run !== null && facts.endsBlocked(run);
      if (facts.excuses("a fork was blocked only after a wrong result", isBlocked)) continue;
      yield `${receiver} got that of ${maker} in ${run === null ? "a replay" : runName(run)}`;
    }
  },

  *"an effect is undone unless its saga completed"(facts) {
    for (const effect of facts.effects) {
      const { site } = effect.by;
      if (site.work.undo === undefined || site.sagas.length === 0 || effect.undoneBy.length > 0)
        continue;
      const run = facts.lastToEnter(effect);
      if (facts.hasCompleted(run, site.sagas)) continue;
      if (
        facts.reportsCut(facts.run(effect.by.run)) ||
        facts.excuses("a fork was blocked before its clean-up", facts.isBlocked(run)) ||
        facts.excuses("the outcome of a step is unknown", facts.reportsDoubt(effect)) ||
        facts.excuses("the user chose to repeat", facts.isDropped(effect, run)) ||
        facts.excuses(
          "a fork warned that it had not reached the step",
          facts.isUnreached(effect, run) || facts.isOfReplacedBranch(effect),
        ) ||
        facts.excuses(
          "a compensation failed",
          facts.hasFailedUndo(run, site.path) || facts.owesUndo(run, site.path),
        )
      )
        continue;
      yield `${site.path} stands, and ${runName(run)} is ${run.status}`;
    }
  },

  *"a completed saga relies on no effect that was undone"(facts) {
    for (const effect of facts.effects) {
      const [undo] = effect.undoneBy;
      if (undo === undefined) continue;
      const { site, idempotencyKey } = effect.by;
      const undoing = facts.run(undo.run);
      for (const run of facts.forksOf(undoing)) {
        const relies = run === undoing || facts.receipt(run, site.path) === idempotencyKey;
        if (!relies || !facts.hasCompleted(run, site.sagas)) continue;
        // A follower with new code guesses markers, and its notes stay if the run fails before it
        // has replayed again.
        const endsWithUndo = run.status === "failed" && run.history.at(-2)?.key?.includes("/undo#");
        if (run === undoing && endsWithUndo && facts.ledger.notesOf(run).hasNewBranch) continue;
        yield `${runName(run)} completed without ${site.path}`;
      }
    }
  },

  *"an effect is undone once"(facts) {
    for (const { by, undoneBy } of facts.effects) {
      if (undoneBy.length <= 1) continue;
      yield `${by.site.path} was undone ${undoneBy.length} times`;
    }
    for (const [first, second] of pairs(
      facts.undos.filter(({ outcome }) => outcome === "succeeded"),
    )) {
      const isSame =
        first.site.path === second.site.path && facts.run(first.run) === facts.run(second.run);
      if (isSame && first.idempotencyKey !== second.idempotencyKey)
        yield `${first.site.path} was undone twice`;
    }
  },

  *"nothing takes effect in a saga that is being undone"(facts) {
    for (const effect of facts.effects) {
      const { site, run } = effect.by;
      const undo = facts.undos.find(
        (one) =>
          one.startedAt < effect.at &&
          facts.run(one.run) === facts.run(run) &&
          site.sagas.includes(one.site.sagas.at(-1) as string),
      );
      // A fork may receive the result later, under the same key.
      if (undo === undefined) continue;
      if (
        facts.excuses("the outcome of a step is unknown", facts.isInDoubt(effect, facts.run(run)))
      )
        continue;
      yield `${site.path} took effect after the undo of ${undo.site.path} had started`;
    }
  },

  *"effects are undone in reverse order"(facts) {
    for (const [first, second] of pairs(facts.effects)) {
      const [early, late] = [first.undoneBy[0], second.undoneBy[0]];
      if (early === undefined || late === undefined || early.startedAt > late.startedAt) continue;
      const sites = [first.by.site, second.by.site];
      // `addCompensation` fixes the order when it is called, and a lost result arrives with a later
      // attempt.
      if (sites.some(({ work }) => work.undo !== "compensate") || facts.hasCrashAfter(first.by))
        continue;
      if (new Set(sites.map(({ sagas }) => sagas.at(-1))).size > 1 || first.by.lost !== null)
        continue;
      if (
        facts.run(first.by.run) !== facts.run(late.run) ||
        facts.run(early.run) !== facts.run(late.run)
      )
        continue;
      const endOf = ({ by }: Effect): number =>
        by.startedAtMs + durationOf(by.site.work, by.site.item);
      if (endOf(first) + 50 < endOf(second))
        yield `${early.site.path} was undone before ${late.site.path}`;
    }
  },

  *"a failed compensation is reported"(facts) {
    for (const { site, run: ref, operation } of facts.undos) {
      const run = facts.run(ref);
      if (!facts.hasFailedUndo(run, site.path)) continue;
      const problems: string[] = [];
      const forks = facts.forksOf(run);
      const isMadeUpFor = facts.undos.some(
        (undo) =>
          undo.site.path === site.path &&
          undo.outcome === "succeeded" &&
          forks.includes(facts.run(undo.run)),
      );
      if (!isMadeUpFor && !forks.some((one) => facts.owesUndo(one, site.path)))
        problems.push(`${runName(run)} does not owe ${operation}`);
      const isLogged = facts.ledger.failedUndos.some(
        (line) => line.operation === operation && runName(line) === runName(ref),
      );
      if (!isLogged) problems.push(`the log does not name ${operation}`);
      const { sagas, hasUncaughtUndoFailure } = facts.ledger.notesOf(ref);
      // A saga that the end of its run has cancelled throws to no code. A continuation goes ahead,
      // and only the debt reports it.
      const isLeftOpen = site.sagas.some((saga) => sagas.get(saga) === "open");
      const isThrown =
        (run.status === "continuedAsNew" && isLeftOpen) ||
        site.sagas.some((saga) => sagas.get(saga) === "undoFailed") ||
        /SagaFailed/.test(JSON.stringify(run.history.at(-1)?.value ?? null));
      const isNode = site.sagas[0] === run.workflowId;
      const isHidden = isNode || hasUncaughtUndoFailure ? run.status !== "failed" : !isThrown;
      // A run that is cut throws nothing, and needs attention only until a fork has repaired it, or
      // reports the debt in its place.
      const isPassedOn = forks
        .slice(1)
        .some((one) => one.needsLook !== null && facts.owesUndo(one, site.path));
      if (isHidden && !((isMadeUpFor || isPassedOn) && facts.isCut(run)))
        problems.push(`${site.path} stands, and ${runName(run)} is ${run.status}`);
      if (problems.length === 0 || facts.reportsCut(run)) continue;
      if (!facts.excuses("a fork was blocked before its clean-up", facts.isBlocked(run)))
        yield* problems;
    }
  },

  *"no effect stands twice"(facts) {
    for (const [first, second] of pairs(facts.effects)) {
      if (first.by.site.path !== second.by.site.path) continue;
      if (first.undoneBy.length > 0 || second.undoneBy.length > 0) continue;
      const [early, late] =
        first.by.startedAt < second.by.startedAt ? [first, second] : [second, first];
      if (
        facts.isRepeatedOnPurpose(early.by, late.by) ||
        facts.excuses(
          "an added compensation may have undone a step of unknown outcome",
          facts.mayBeUndone(early),
        ) ||
        facts.excuses(
          "an added compensation of a failed step was taken for that of another",
          facts.hasStandIn(early),
        )
      )
        continue;
      yield `${early.by.site.path} in ${runName(early.by.run)} and ${runName(late.by.run)}`;
    }
  },

  *"an atMostOnce step starts once"(facts) {
    const starts = facts.ledger.attempts.filter(
      ({ site, isUndo }) => site.work.atMostOnce && !isUndo,
    );
    for (const [first, second] of pairs(starts)) {
      if (first.site.path !== second.site.path) continue;
      // A fork repeats a step that has thrown or was undone. If it keeps the key, the effect under
      // that may be its own or a later one.
      const made = facts.ledger.effects.get(first.idempotencyKey);
      const effect = made && made.by.startedAt >= second.startedAt ? undefined : made;
      const isFork = runName(first.run) !== runName(second.run);
      if (isFork && (effect === undefined || effect.undoneBy.length > 0)) continue;
      if (facts.isRepeatedOnPurpose(first, second)) continue;
      const standIn = "an added compensation of a failed step was taken for that of another";
      if (isFork && effect && facts.excuses(standIn, facts.hasStandIn(effect))) continue;
      if (
        isFork &&
        effect &&
        facts.excuses("the outcome of a step is unknown", facts.isInDoubt(effect))
      )
        continue;
      yield `${first.site.path} in ${runName(first.run)} and ${runName(second.run)}`;
    }
  },

  *"a step is called once"(facts) {
    for (const [first, second] of pairs(facts.ledger.attempts)) {
      if (first.outcome !== "succeeded" || first.lost !== null) continue;
      if (first.site.path !== second.site.path || first.isUndo !== second.isUndo) continue;
      if (runName(first.run) === runName(second.run) && !facts.hasCrashAfter(first))
        yield `${first.site.path} twice in ${runName(first.run)}, without a fault`;
    }
  },

  *"a blocked fork does nothing more"({ ledger }) {
    for (const run of ledger.runs) {
      const hasGoneOn = ["completed", "failed", "continuedAsNew"].includes(run.status);
      if (hasGoneOn && ledger.blockedForks.has(runName(run)))
        yield `${runName(run)} is ${run.status}`;
    }
  },

  *"a run takes one branch of a patch"(facts) {
    const branchOf = ({ site }: Attempt) => /patch\d+\.\w+/.exec(site.path)?.[0];
    const attempts = facts.ledger.attempts.filter(branchOf);
    for (const [first, second] of pairs(attempts)) {
      if (runName(first.run) === runName(second.run) && branchOf(first) !== branchOf(second))
        yield `${runName(first.run)} ran ${first.site.path} and ${second.site.path}`;
    }
  },

  *"a message is handled once"({ ledger }) {
    // A fork replaces its source.
    const runs = ledger.runs.filter(
      ({ workflowId, forkedTo }) => workflowId === ROOT_ID && forkedTo === null,
    );
    const last = runs.at(-1) as EndedRun;
    const isCancelled = last.history.some(({ type }) => type === "Cancel");
    const hasFailed = last.status === "failed" && !ledger.notesOf(last).hasFailedHandler;
    for (const { id, name, answer } of ledger.messages) {
      const count = runs.filter((run) => ledger.notesOf(run).handled.has(id)).length;
      // A fork that only retries a compensation keeps the timeout of the last wait, so a vote can
      // arrive after it.
      const sentAt = last.history.findIndex(({ type, value }) => type === "Signal" && value === id);
      const timedOutAt = last.history.findLastIndex(
        ({ type, key }) => type === "TimerFired" && key?.startsWith(`votes#0/signal:${name}#`),
      );
      const isLate =
        last.forkedFrom !== null &&
        timedOutAt >= 0 &&
        sentAt > timedOutAt &&
        ledger.attempts.every((one) => one.isUndo || runName(one.run) !== runName(last)) &&
        (last.status !== "failed" || last.unhandledMessages.some(({ index }) => index === sentAt));
      // Notes stay buffered until the function returns.
      const isDue = VOTES.includes(name)
        ? ledger.notesOf(last).hasTakenVotes && !isLate
        : !isCancelled && (last.status === "completed" || (hasFailed && name === "deposit"));
      if (count > 1 || (count === 0 && isDue && answer === "accepted"))
        yield `${name} ${id} was handled ${count} times`;
      if (count > 0 && answer === "UpdateRefusedError")
        yield `${name} ${id} was refused and handled`;
    }
  },

  *"a NonRetryableError ends the attempts"({ ledger }) {
    for (const { site, isUndo, outcome, lost, endedAt, ...failed } of ledger.attempts) {
      if (!site.work.final || isUndo || outcome !== "failed" || lost !== null) continue;
      // A crash may have lost the failure before it was committed.
      const until = ledger.crashes.find((at) => at > failed.startedAt) ?? Infinity;
      const isRetry = ({ idempotencyKey, run, startedAt }: Attempt): boolean =>
        idempotencyKey === failed.idempotencyKey &&
        runName(run) === runName(failed.run) &&
        startedAt > endedAt &&
        startedAt < until;
      if (ledger.attempts.some(isRetry)) yield `${site.path} was retried`;
    }
  },

  *"every caller gets an answer"(facts) {
    for (const { id, name, answer } of facts.ledger.messages) {
      if (answer !== null && answer !== "HandlerNotFoundError") continue;
      const isEarly = answer !== null && facts.isCancelledBeforeHandlers(id);
      if (facts.excuses("an update found no handler", isEarly)) continue;
      if (!facts.excuses("an awaited marker let a sibling get ahead", facts.isBlockedByAwait()))
        yield `${name} ${id} got ${answer}`;
    }
  },
};

const PARKING_CHECKS: Readonly<Record<string, Check>> = {
  "a parked step that is given up needs attention": ({ ledger }) => lostParkedEffects(ledger),
  "a step that runs out of attempts parks": ({ ledger }) => unparkedFailures(ledger),

  *"a charge without its order or its refund needs attention"(facts) {
    for (const effect of facts.effects) {
      const { site, run: ref } = effect.by;
      const run = facts.run(ref);
      const isOpen =
        site.work.undo !== undefined && site.sagas.length > 0 && effect.undoneBy.length === 0;
      if (!isOpen || facts.hasCompleted(run, site.sagas) || run.needsLook !== null) continue;
      yield `${site.path} stands, and ${runName(run)} is ${run.status}`;
    }
  },
};

/** The exemptions that have nothing to do with forks. Where steps park, there are no others. */
const WITHOUT_FORKS: ReadonlySet<Exemption> = new Set([
  "the outcome of a step is unknown",
  "a compensation failed",
  "an update found no handler",
  "an awaited marker let a sibling get ahead",
]);

/** Returns what is wrong with a ledger. */
export function judge(ledger: Ledger, parks = false): Verdict {
  const facts = new Facts(ledger, parks);
  const found = ledger.violations.filter(
    (violation) =>
      !facts.excuses("an awaited marker let a sibling get ahead", facts.isCausedByAwait(violation)),
  );
  // Without its runs, the program has not ended, which is a violation already.
  if (ledger.runs.length > 0) {
    for (const [check, find] of Object.entries(parks ? { ...CHECKS, ...PARKING_CHECKS } : CHECKS)) {
      for (const seen of find(facts)) found.push({ check, seen });
    }
  }
  const violations = found.filter(
    ({ check }, at) => found.findIndex((one) => one.check === check) === at,
  );
  return { violations, exemptions: facts.exemptions };
}

function* pairs<T>(all: readonly T[]): Generator<[T, T]> {
  for (const [at, first] of all.entries())
    for (const second of all.slice(at + 1)) yield [first, second];
}

/** Questions about a ledger. */
class Facts {
  readonly ledger: Ledger;
  /** In the order in which they took place. */
  readonly effects: readonly Effect[];
  readonly undos: readonly Attempt[];
  readonly exemptions = new Set<Exemption>();
  readonly #runs: ReadonlyMap<string, EndedRun>;

  readonly #parks: boolean;

  constructor(ledger: Ledger, parks: boolean) {
    this.ledger = ledger;
    this.#parks = parks;
    this.effects = [...ledger.effects.values()];
    this.undos = ledger.attempts.filter(({ isUndo }) => isUndo);
    this.#runs = new Map(ledger.runs.map((run) => [runName(run), run]));
  }

  /** A graph that continues as new by itself counts as one run: its last. */
  run(ref: RunRef): EndedRun {
    const run = this.#runs.get(runName(ref)) as EndedRun;
    const isRenewed = run.status === "continuedAsNew" && /graph/.test(run.workflowName);
    return isRenewed ? this.run({ ...ref, runNumber: ref.runNumber + 1 }) : run;
  }

  /** The runs that count as this one. */
  #partsOf(run: EndedRun): EndedRun[] {
    return this.ledger.runs.filter(
      (part) => part.workflowId === run.workflowId && this.run(part) === run,
    );
  }

  /** The run, its fork, the fork of that, and so on. */
  forksOf(run: EndedRun): EndedRun[] {
    return run.forkedTo === null ? [run] : [run, ...this.forksOf(this.run(run.forkedTo))];
  }

  receipt(run: EndedRun, path: string): string | undefined {
    return this.#partsOf(run).flatMap(
      (part) => this.ledger.notesOf(part).receipts.get(path) ?? [],
    )[0];
  }

  #saga(run: EndedRun, path: string): string | undefined {
    if (path === run.workflowId) return this.ledger.notesOf(run).sagas.get(path) ?? run.status;
    return this.#partsOf(run).flatMap((part) => this.ledger.notesOf(part).sagas.get(path) ?? [])[0];
  }

  hasCompleted(run: EndedRun, sagas: readonly string[]): boolean {
    return sagas.every((path) => this.#saga(run, path) === "completed");
  }

  /** The run that answers for an effect: the last fork that entered its saga. */
  lastToEnter({ by }: Effect): EndedRun {
    const own = this.run(by.run);
    return (
      this.forksOf(own).findLast(
        (run) => this.#saga(run, by.site.sagas[0] as string) !== undefined,
      ) ?? own
    );
  }

  hasCrashAfter({ startedAt, startedAtMs }: Attempt): boolean {
    // The assignment may have been on its way to a follower when the leader died.
    const isJustBefore = (atMs: number): boolean => startedAtMs <= atMs + 1;
    if (this.ledger.crashesAtMs.some(isJustBefore)) return true;
    return this.ledger.crashes.some((at) => at > startedAt);
  }

  #attemptsOf({ by }: Effect): Attempt[] {
    return this.ledger.attempts.filter(
      ({ idempotencyKey }) => idempotencyKey === by.idempotencyKey,
    );
  }

  /** Whether a function has received the result of the step: that of this run, or any. */
  #isReceived({ by }: Effect, within?: EndedRun): boolean {
    return (within === undefined ? this.ledger.runs : this.#partsOf(within)).some(
      (run) => this.ledger.notesOf(run).receipts.get(by.site.path) === by.idempotencyKey,
    );
  }

  // ---- exemptions

  /** Returns `applies`, and counts the exemption if it does. */
  excuses(exemption: Exemption, applies: boolean): boolean {
    if (this.#parks && !WITHOUT_FORKS.has(exemption)) return false;
    if (applies) this.exemptions.add(exemption);
    return applies;
  }

  /**
   * `terminate` and `runTimeout` cut clean-up short. So does a parent that ends, unless it had to
   * wait for the child. A blocked fork, and a run that waits for one, never get to it.
   */
  isCut(run: EndedRun): boolean {
    if (this.isBlocked(run)) return true;
    if (run.status !== "terminated") return run.status === "timedOut";
    const parents = this.ledger.runs.filter(
      (one) =>
        this.ledger.notesOf(one).children.has(run.workflowId) &&
        (one.closedAt ?? 0) <= (run.closedAt ?? 0),
    );
    const parent = parents.at(-1);
    const child = parent && this.ledger.notesOf(parent).children.get(run.workflowId);
    if (parent === undefined || child === undefined || this.isCut(this.run(parent))) return true;
    const isTooLate = child.isCancelledAfterFunction && this.#endsWithCancel(this.run(parent));
    const isCancelled =
      (child.isCancelled && !isTooLate) || !this.hasCompleted(this.run(parent), child.sagas);
    return child.cancellation !== undefined || !isCancelled;
  }

  /**
   * The run has done nothing between a cancel and an end that ignores it. Messages arrive
   * regardless, and so does the end of a child. But that of a cancelled child shows that the run
   * has waited.
   */
  #endsWithCancel({ status, history }: EndedRun): boolean {
    const last = history.slice(0, -1).findLast((event) => {
      const command = originalOf(event)?.command;
      if (command?.type === "ChildEnded") return command.status === "cancelled";
      return event.type !== "Signal" && event.type !== "Update";
    });
    return status !== "cancelled" && last?.type === "Cancel";
  }

  isBlocked(run: EndedRun): boolean {
    return run.status === "running" || this.ledger.blockedForks.has(runName(run));
  }

  /** The run or one of its forks was cut, lists an open saga, and needs attention. */
  reportsCut(run: EndedRun): boolean {
    return this.forksOf(run).some(
      (one) =>
        this.isCut(one) &&
        one.needsLook !== null &&
        one.leftParked?.some((key) => key.endsWith("/")),
    );
  }

  /**
   * The compensation has used up its attempts. One that a crash interrupted counts, unless it is
   * the last.
   */
  hasFailedUndo(run: EndedRun, path: string): boolean {
    const undos = this.undos.filter(
      (undo) => undo.site.path === path && this.run(undo.run) === run,
    );
    if (undos[0] === undefined || undos.some(({ outcome }) => outcome === "succeeded"))
      return false;
    const used = undos.filter(({ outcome, lost }) => outcome === "failed" || lost === "crash");
    return undos.at(-1)?.outcome === "failed" && used.length >= attemptsMaxOf(undos[0].site.work);
  }

  /**
   * The step took effect after its timeout, or was reported as of unknown outcome after a crash or
   * a long wait, or to an operator.
   */
  isInDoubt(effect: Effect, within?: EndedRun): boolean {
    if (this.#isReceived(effect, within)) return false;
    if (this.run(effect.by.run).leftParked?.includes(effect.by.operation)) return true;
    const attempts = this.#attemptsOf(effect).filter(
      ({ run }) => (within ?? this.run(run)) === this.run(run),
    );
    const succeeded = attempts.filter(({ outcome }) => outcome === "succeeded");
    if (succeeded.every(({ lost }) => lost === "timeout")) return true;
    const { by } = effect;
    const runs = this.forksOf(this.run(by.run));
    const hasCause =
      this.hasCrashAfter(by) ||
      durationOf(by.site.work, by.site.item) > SAGA_WAIT_MS ||
      runs.some((run) => this.isCut(run));
    const isWarned = this.ledger.warned.some(
      ({ workflowId, operation }) => workflowId === by.run.workflowId && operation === by.operation,
    );
    const isInterrupted = runs
      .flatMap((run) => this.#partsOf(run).flatMap(({ history }) => history))
      .some(
        ({ key, hasFailed, value }) =>
          key === by.operation && hasFailed && /StepInterrupted/.test(JSON.stringify(value)),
      );
    return hasCause && (isWarned || isInterrupted);
  }

  /**
   * The step is in doubt, and its run or a fork of that lists it and needs attention. A step of an
   * `addCompensation` is not listed, although a lost attempt may arrive after that has run.
   */
  reportsDoubt(effect: Effect): boolean {
    if (effect.by.site.work.undo !== "compensate") return this.isInDoubt(effect);
    const runs = this.forksOf(this.run(effect.by.run)).flatMap((run) => this.#partsOf(run));
    const lists = ({ needsLook, leftParked }: EndedRun): boolean =>
      needsLook !== null && leftParked?.includes(effect.by.operation) === true;
    return this.isInDoubt(effect) && runs.some(lists);
  }

  /**
   * The description of the run names the compensation of this step as owed. If a graph has
   * continued as new during its undo, the debt stays with the earlier run, which must then need
   * attention.
   */
  owesUndo(run: EndedRun, path: string): boolean {
    const owed = this.#partsOf(run)
      .filter((part) => part === run || part.needsLook !== null)
      .flatMap((part) => part.owedCompensations);
    return this.undos.some(({ site, operation }) => site.path === path && owed.includes(operation));
  }

  /**
   * No function has the result of the step, and an `addCompensation` of its saga ran. A fork cannot
   * rely on its idempotency key then.
   */
  mayBeUndone(effect: Effect): boolean {
    const { site, run } = effect.by;
    const forks = this.forksOf(this.run(run));
    return (
      !this.#isReceived(effect) &&
      this.undos.some(
        (undo) =>
          undo.site.work.undo === "addCompensation" &&
          undo.site.sagas[0] === site.sagas[0] &&
          forks.includes(this.run(undo.run)),
      )
    );
  }

  /**
   * The step has no compensation, and one ran in its saga that was added before a step without a
   * result. The history of `a(); addCompensation("x"); b()` is the same whether `x` undoes `a` or
   * `b`, and the guide promises the first.
   */
  hasStandIn({ by: { site, run } }: Effect): boolean {
    const forks = this.forksOf(this.run(run));
    const isStandIn = (undo: Attempt): boolean =>
      undo.site.work.undo === "addCompensation" &&
      undo.site.sagas[0] === site.sagas[0] &&
      forks.includes(this.run(undo.run)) &&
      this.receipt(this.run(undo.run), undo.site.path) === undefined;
    return site.work.undo === undefined && this.undos.some(isStandIn);
  }

  /**
   * A fork undid the saga before its function had called the kept step, so it did not have the
   * compensation.
   */
  isUnreached({ by }: Effect, fork: EndedRun): boolean {
    const isNamed = (line: RunRef & { operation: string }): boolean =>
      runName(line) === runName(fork) && line.operation === by.operation;
    return this.receipt(fork, by.site.path) === undefined && this.ledger.unreached.some(isNamed);
  }

  /** The step was running in a marker's old branch at a cut, and a fork has taken the new one. */
  isOfReplacedBranch(effect: Effect): boolean {
    const source = this.run(effect.by.run);
    if (!this.isCut(source) || this.#isReceived(effect)) return false;
    const forks = this.forksOf(source).map(runName);
    return this.ledger.replacedBranches.some(
      (line) =>
        forks.includes(runName(line)) &&
        effect.by.site.path.includes(`/${line.operation.slice("patch:".length)}.old`),
    );
  }

  /**
   * The second attempt is in a later run, because of `afterFailure: "repeat"` or of a child that
   * was not resumed.
   */
  isRepeatedOnPurpose(first: Attempt, second: Attempt): boolean {
    return (
      runName(first.run) !== runName(second.run) &&
      (this.excuses("a child started over", this.#startsOver(first, second)) ||
        this.excuses("the user chose to repeat", this.#mayRepeat(first, second.run)))
    );
  }

  /**
   * The run that began with this update was cancelled before it had its variable, so its function
   * registered no handler.
   */
  isCancelledBeforeHandlers(id: number): boolean {
    return this.ledger.runs.some(({ history }) => {
      const next = history.find(({ type }) => type === "Cancel" || type === "Checkpoint");
      return history[1]?.type === "Update" && history[1].value === id && next?.type === "Cancel";
    });
  }

  /**
   * A new `await` lets a sibling that does not wait get ahead, whatever is awaited. That history
   * then diverges, and its run is blocked.
   */
  isCausedByAwait({ check, workflowId }: Violation): boolean {
    if (check === "the history replays")
      return workflowId !== undefined && this.ledger.overtakenMarkers.has(workflowId);
    return check === "every caller gets an answer" && this.isBlockedByAwait();
  }

  /** Such a run does not end, and answers no caller. */
  isBlockedByAwait(): boolean {
    return this.ledger.violations.some(
      (one) => one.seen.startsWith("runBlocked") && this.isCausedByAwait(one),
    );
  }

  endsBlocked(run: RunRef): boolean {
    return this.ledger.blockedForks.has(runName(run));
  }

  /**
   * A fork does not have the result because of "repeat", so its saga does not have the
   * compensation.
   */
  isDropped({ by }: Effect, fork: EndedRun): boolean {
    return fork !== this.run(by.run) && this.#mayRepeat(by, fork);
  }

  /**
   * "repeat" was said for a step after an error. If the function throws an error of its own, marked
   * steps right before that count too.
   */
  #mayRepeat({ site, run }: Attempt, fork: RunRef): boolean {
    if (!site.repeatedBy || site.isAfterError) return Boolean(site.repeatedBy);
    // The run that threw may be a fork between the two, which has copied the step.
    const between = this.forksOf(this.run(run)).filter(
      (one) => one.runNumber < fork.runNumber && this.receipt(one, site.path) !== undefined,
    );
    return [run, ...between].some((one) => this.#throwsRightAfter(site, one));
  }

  #throwsRightAfter(site: Attempt["site"], run: RunRef): boolean {
    const { status, history } = this.run(run);
    const calls = [...this.ledger.notesOf(run).calls.values()];
    const later = calls
      .slice(calls.findIndex(({ path }) => path === site.path) + 1)
      .filter(({ beside }) => !beside.includes(site.path));
    const error = JSON.stringify(history.at(-1)?.value ?? null);
    // A kept result precedes a fork's own steps in its history, so only those show that the
    // function went on after one of them.
    const own = this.ledger.attempts.filter(
      (one) => !one.isUndo && runName(one.run) === runName(run),
    );
    const recorded = own.some((one) => one.site.path === site.path) ? own : this.ledger.attempts;
    const hasGoneOn = later.some(({ path, outcome }) =>
      outcome === "resolved"
        ? recorded.some((one) => one.site.path === path && !one.site.repeatedBy)
        : error.includes(`${path} has failed`),
    );
    return site.repeatedBy !== "fork" && status === "failed" && !hasGoneOn;
  }

  /**
   * Between the attempts, a child around them that had not completed was started from its
   * beginning, and could not be resumed or was not meant to be. Once a fork has chosen to restart a
   * child, forks of that fork cannot resume it.
   */
  #startsOver(first: Attempt, second: Attempt): boolean {
    return this.ledger.runs.some((run) => {
      const before = this.#runs.get(runName({ ...run, runNumber: run.runNumber - 1 }));
      if (
        before === undefined ||
        run.forkedFrom !== null ||
        !first.site.path.startsWith(`${run.workflowId}/`)
      )
        return false;
      if (run.startedAt < first.startedAtMs || run.startedAt > second.startedAtMs) return false;
      const forks = this.ledger.forks.filter(({ atMs }) => atMs <= run.startedAt);
      const isRestartChosen = forks.some(
        ({ attemptCount, resumesChildren }) =>
          !resumesChildren && attemptCount > this.ledger.attempts.indexOf(first),
      );
      const isResumable = before.status === "failed" || before.status === "terminated";
      if (isResumable && forks.at(-1)?.resumesChildren && !isRestartChosen) return false;
      return before.status !== "completed" && before.status !== "continuedAsNew";
    });
  }
}
