/**
 * Scheduler is the only way to clocks, timers and macrotasks for all code around the pure layers.
 * So the same code can run on virtual time in a simulator.
 *
 * Contract: callbacks run one at a time, each as a macrotask of its own; microtasks run between two
 * of them. Immediates run in the order in which they were asked for, and those that one of them
 * asks for come after all the others. A timer never runs before its delay is over by `now()`.
 */

/** A timer or an immediate, for the call that cancels it. Opaque. */
export type TimerHandle = object;

/** Clocks, timers and macrotasks. */
export interface Scheduler {
  /**
   * Time between two looks at the clock of code that waits for a time of day, in ms. Timers stand
   * still while a machine is suspended, and the wall clock does not. Undefined where time is
   * virtual: an hour of it must not cost thousands of looks.
   */
  readonly clockCheckMs?: number | undefined;
  /** Monotonic time in ms, with fractions. Only differences mean something. */
  now(): number;
  /** Wall clock in ms since 1970. It may jump. */
  wallMs(): number;
  /**
   * Runs `callback` once after `delayMs`, which may be longer than 2^31 - 1 ms. The timer keeps the
   * process alive.
   */
  setTimeout(callback: () => void, delayMs: number): TimerHandle;
  clearTimeout(handle: TimerHandle): void;
  /** Runs `callback` once, after input that is pending has been handled. */
  setImmediate(callback: () => void): TimerHandle;
  clearImmediate(handle: TimerHandle): void;
}

/**
 * The timers of Node as they were when the package was loaded. Fake timers of a test framework
 * (`vi.useFakeTimers()`) replace the global ones later and stand still until they are advanced.
 * Users fake timers for their own code, and that must not stop the engine.
 */
const { setTimeout, clearTimeout, setImmediate, clearImmediate } = globalThis;
const monotonicMs: () => number = performance.now.bind(performance);

/** Longest delay that Node's timers accept, in ms. */
const NODE_DELAY_MAX_MS = 2 ** 31 - 1;

/** A timer that is set again until its whole delay is over. */
interface SystemTimer {
  current: NodeJS.Timeout;
}

class SystemScheduler implements Scheduler {
  readonly clockCheckMs: number = 1000;

  now(): number {
    return monotonicMs();
  }

  wallMs(): number {
    return Date.now();
  }

  setTimeout(callback: () => void, delayMs: number): TimerHandle {
    const due = monotonicMs() + delayMs;
    const arm = (): NodeJS.Timeout => {
      const rest = Math.max(0, due - monotonicMs());
      // Node rounds delays down to whole milliseconds. Rounding up here saves a second timer.
      return setTimeout(fire, Math.min(Math.ceil(rest), NODE_DELAY_MAX_MS));
    };
    const fire = (): void => {
      if (monotonicMs() < due) timer.current = arm();
      else callback();
    };
    const timer: SystemTimer = { current: arm() };
    return timer;
  }

  clearTimeout(handle: TimerHandle): void {
    clearTimeout((handle as SystemTimer).current);
  }

  setImmediate(callback: () => void): TimerHandle {
    return setImmediate(callback);
  }

  clearImmediate(handle: TimerHandle): void {
    clearImmediate(handle as NodeJS.Immediate);
  }
}

/** The clocks and timers of this process. */
export const systemScheduler: Scheduler = new SystemScheduler();
