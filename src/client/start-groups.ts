/**
 * Sends the starts of one bulk call in groups, one request at a time. A start that its group leaves
 * undecided continues alone, as do all starts if `POST /starts` is refused, as by a proxy.
 *
 * Invariants: a start has one request id, however it is sent. One that may have been applied never
 * fails as if it had had no effect.
 */
import { isGeneral, type SendStart, STARTS_MAX, unsentError } from "../api/clients/bulk-start.ts";
import type { CallBounds, StartAnswer, StartRequest } from "../api/clients/service.ts";
import { OutcomeUnknownError } from "../errors/index.ts";
import type { IdSource } from "../util/bytes/ids.ts";
import type { Scheduler } from "../util/system/scheduler.ts";
import type { RemoteService } from "./remote-service.ts";

interface Queued {
  readonly request: StartRequest;
  readonly requestId: string;
  readonly resolve: (answer: StartAnswer) => void;
  readonly reject: (error: unknown) => void;
}

interface StartGroupsParts {
  readonly service: RemoteService;
  readonly scheduler: Scheduler;
  readonly ids: IdSource;
}

/**
 * A start that its group leaves undecided is sent again alone only if this much of its timeout is
 * left, in ms.
 */
const REPEAT_MS_MIN = 100;

/** Collects starts that have the same bounds and different workflow ids. */
export class StartGroups {
  readonly #parts: StartGroupsParts;
  readonly #queue: Queued[] = [];
  /**
   * Maximum number of starts in a group; 0 if the node takes no groups. The client does not know
   * the node's limits on body size and rate, so it halves the size when a group exceeds one.
   */
  #sizeMax = STARTS_MAX;
  #isSending = false;

  constructor(parts: StartGroupsParts) {
    this.#parts = parts;
  }

  readonly send: SendStart = (request, bounds) =>
    new Promise((resolve, reject) => {
      // A start without a workflow id gives a new run its request id.
      const requestId = request.chosenId ? this.#parts.ids.uuid() : request.workflowId;
      this.#queue.push({ request, requestId, resolve, reject });
      if (!this.#isSending) this.#drain(bounds).catch(reject);
    });

  async #drain(bounds: CallBounds): Promise<void> {
    const queue = this.#queue;
    this.#isSending = true;
    while (queue.length > 0) {
      await new Promise<void>((resolve) => this.#parts.scheduler.setImmediate(resolve));
      if (this.#sizeMax > 0 && queue.length > 1)
        await this.#sendGroup(queue.splice(0, this.#sizeMax), bounds);
      else for (const start of queue.splice(0)) this.#sendAlone(start, bounds);
    }
    this.#isSending = false;
  }

  async #sendGroup(group: readonly Queued[], bounds: CallBounds): Promise<void> {
    const { service, scheduler } = this.#parts;
    const until = scheduler.now() + bounds.timeoutMs;
    let outcomes: (StartAnswer | Error | null)[];
    try {
      outcomes = await service.startGroup(group, bounds);
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError)) return this.#refused(group, error, bounds);
      outcomes = group.map(() => error);
    }
    const timeoutMs = until - scheduler.now();
    for (const [index, start] of group.entries()) {
      const outcome = outcomes[index] ?? unknownOutcome(start);
      if (!(outcome instanceof Error)) start.resolve(outcome);
      else if (!isGeneral(outcome)) start.reject(outcome);
      else if (timeoutMs < REPEAT_MS_MIN) this.#fail(start, outcome);
      else this.#sendAlone(start, { ...bounds, timeoutMs }, outcome);
    }
  }

  #refused(group: readonly Queued[], error: unknown, bounds: CallBounds): void {
    const { code, status } = Object(error) as { code?: string; status?: number };
    const isTooLarge = code === "ERR_PAYLOAD_TOO_LARGE" || status === 413;
    if (group.length > 1 && (isTooLarge || code === "ERR_RATE_LIMITED")) {
      this.#sizeMax = Math.ceil(group.length / 2);
      this.#queue.unshift(...group);
    } else if (isGeneral(error)) {
      for (const start of group) this.#fail(start, error);
    } else {
      // If a single start is too large, that start is at fault, and later groups get the full size
      // again. Any other refusal is taken to mean that the node takes no groups.
      this.#sizeMax = isTooLarge ? STARTS_MAX : 0;
      for (const start of group) this.#sendAlone(start, bounds);
    }
  }

  #sendAlone(start: Queued, bounds: CallBounds, earlier?: Error): void {
    this.#parts.service
      .start(start.request, bounds, start.requestId)
      .then(start.resolve, (error: unknown) => {
        this.#fail(
          start,
          earlier instanceof OutcomeUnknownError && isGeneral(error) ? earlier : error,
        );
      });
  }

  #fail(start: Queued, error: unknown): void {
    start.reject(error);
    if (isGeneral(error))
      for (const { reject } of this.#queue.splice(0)) reject(unsentError(error));
  }
}

function unknownOutcome({ request, requestId }: Queued): Error {
  return new OutcomeUnknownError({
    call: `start of ${JSON.stringify(request.workflowId)}`,
    requestId,
  });
}
