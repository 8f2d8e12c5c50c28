/**
 * SharedChecks serves the waits for results that get no long poll, because all are in use. At
 * intervals it asks a node, for many waits in one request, which results are still pending.
 */
import type { WaitBounds } from "../api/clients/service.ts";
import {
  type BoundedCall,
  type BoundedCalls,
  callWithin,
} from "../engine/calls/base/bounded-call.ts";
import { RaftworkError } from "../errors/index.ts";
import { AWAITED_MAX, type AwaitedResult } from "../http-api/pending.ts";

const PAUSE_MS_MIN = 200;
/** The pause grows with the number of waits, so that the node's load does not. */
const PAUSE_MS_PER_WAIT = 0.1;
/**
 * If the shared check is refused, as by a proxy, this many waits of each refused request are woken,
 * and each asks for its own result. The others get their turn in later checks.
 */
const TURNS = 32;
const TIMEOUT = new Error("timed out");

type Ask = (waits: readonly AwaitedResult[]) => Promise<readonly boolean[]>;

/** The waits of one client. */
export class SharedChecks {
  readonly #ask: Ask;
  readonly #dependencies: BoundedCalls;
  readonly #waits = new Map<BoundedCall<void>, AwaitedResult>();
  #isChecking = false;

  constructor(ask: Ask, dependencies: BoundedCalls) {
    this.#ask = ask;
    this.#dependencies = dependencies;
  }

  /** Resolves when the result may be ready, or at the timeout. */
  wait(awaited: AwaitedResult, bounds: WaitBounds): Promise<void> {
    return callWithin<void>(bounds, this.#dependencies, (call) => {
      this.#waits.set(call, awaited);
      if (!this.#isChecking) this.#checkLater();
      return { timedOut: () => TIMEOUT, ended: () => this.#waits.delete(call) };
    }).catch((error: unknown) => {
      if (error !== TIMEOUT) throw error;
    });
  }

  #checkLater(): void {
    this.#isChecking = this.#waits.size > 0;
    if (!this.#isChecking) return;
    this.#dependencies.scheduler.setTimeout(
      () => {
        const checks: Promise<void>[] = [];
        for (const all = [...this.#waits]; all.length > 0;)
          checks.push(this.#check(all.splice(0, AWAITED_MAX)));
        void Promise.allSettled(checks).then(() => this.#checkLater());
      },
      PAUSE_MS_MIN + this.#waits.size * PAUSE_MS_PER_WAIT,
    );
  }

  async #check(waits: readonly [BoundedCall<void>, AwaitedResult][]): Promise<void> {
    try {
      const pending = await this.#ask(waits.map(([, awaited]) => awaited));
      for (const [at, [call]] of waits.entries()) if (!pending[at]) call.resolve();
    } catch (error) {
      if (error instanceof RaftworkError && error.retryable)
        for (const [call] of waits) call.reject(error);
      else for (const [call] of waits.slice(0, TURNS)) call.resolve();
    }
  }
}
