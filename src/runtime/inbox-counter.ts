/**
 * Counts the inbox for callers that must neither fail nor hang with it: scrapes, the dashboard and
 * releases.
 */
import type { InboxAdmin, InboxCounts } from "../api/descriptions/inbox.ts";
import type { Logger } from "../util/base/logger.ts";

/** Time that a release waits for a count, and time that a poll does, in ms. */
const WAIT_MS = 3000;
const POLL_WAIT_MS = 1000;
/**
 * A count reads the whole table and holds up deliveries. So polls reuse it for a multiple of its
 * duration, up to a limit.
 */
const REUSE_FACTOR = 20;
const REUSE_MS_MAX = 30_000;

/** Returns new counts; null if they fail or are late. */
export function countInbox(inbox: InboxAdmin): Promise<InboxCounts | null> {
  return within(WAIT_MS, inbox.counts()).catch(() => null);
}

/** The counts that all polls of one node share. */
export class InboxCounter {
  readonly #inbox: InboxAdmin;
  readonly #logger: Logger;
  #last: InboxCounts | null | undefined;
  #waiting: Promise<unknown> | null = null;
  #dueAt = 0;

  constructor(inbox: InboxAdmin, logger: Logger) {
    this.#inbox = inbox;
    this.#logger = logger;
  }

  /** Returns the last counts that have ended; null if they failed, undefined if none has. */
  async recent(): Promise<InboxCounts | null | undefined> {
    if (performance.now() >= this.#dueAt) this.#waiting = within(POLL_WAIT_MS, this.#count());
    await this.#waiting;
    return this.#last;
  }

  async #count(): Promise<void> {
    const startedAt = performance.now();
    this.#dueAt = Infinity;
    this.#last = await this.#inbox.counts().catch((err: unknown) => {
      if (this.#last !== null) this.#logger.warn({ err }, "cannot count the rows of the inbox");
      return null;
    });
    const now = performance.now();
    this.#dueAt = now + Math.min(REUSE_FACTOR * (now - startedAt), REUSE_MS_MAX);
  }
}

function within<T>(waitMs: number, work: Promise<T>): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, waitMs, null);
    work.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
