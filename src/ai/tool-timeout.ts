/**
 * Applies the SDK's tool timeout (`timeout.toolMs`) to each attempt of a tool's step.
 *
 * The SDK passes only a signal, whose timer starts when the workflow function calls the tool. An attempt may start much later: after an
 * approval, a queue or a retry delay. So the timeout is measured as the time until that signal fires, and every attempt gets that long.
 * The measured time differs between replays; only steps see it.
 */

/** The timeout of one attempt. */
export interface AttemptTimer {
  /** Aborted by the timeout or by the step's own signal. */
  readonly abortSignal: AbortSignal;
  stop(): void;
}

/** The timeout of one tool call. */
export class ToolTimeout {
  readonly #signal: AbortSignal;
  readonly #calledAt = performance.now();
  /** Null until the SDK's signal has fired. */
  #timeoutMs: number | null = null;
  /** Sets the timer of the running attempt. */
  #onKnown: (() => void) | null = null;

  constructor(signal: AbortSignal) {
    // Parallel calls may share one signal, and Node warns from its eleventh listener on.
    this.#signal = AbortSignal.any([signal]);
    this.#signal.addEventListener("abort", this.#measure);
  }

  /** Starts the timeout of an attempt. */
  start(stepSignal: AbortSignal): AttemptTimer {
    const startedAt = performance.now();
    const controller = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    const setTimer = (): void => {
      if (this.#timeoutMs === null) return;
      const leftMs = Math.max(0, startedAt + this.#timeoutMs - performance.now());
      timer = setTimeout(() => controller.abort(this.#signal.reason), leftMs).unref();
    };
    this.#onKnown = setTimer;
    setTimer();
    return {
      abortSignal: AbortSignal.any([stepSignal, controller.signal]),
      stop: () => {
        if (this.#onKnown === setTimer) this.#onKnown = null;
        clearTimeout(timer);
      },
    };
  }

  close(): void {
    this.#signal.removeEventListener("abort", this.#measure);
  }

  readonly #measure = (): void => {
    // A cancellation reaches the tool through the step's signal.
    if ((this.#signal.reason as Partial<Error> | null)?.name !== "TimeoutError") return;
    this.#timeoutMs = performance.now() - this.#calledAt;
    this.#onKnown?.();
  };
}
