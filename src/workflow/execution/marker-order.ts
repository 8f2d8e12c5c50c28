/**
 * MarkerOrder notices when the form of a marker may have changed the order of calls of one name, and so their keys and stored results.
 * `await ctx.patched()` lets parallel code get ahead; `ctx.isPatched()` and code without the marker do not.
 *
 * It only warns: the history does not say which call had which key.
 */
import type { RunExecutor } from "./executor.ts";
import type { Scope } from "./scope.ts";

/** Watches the calls that follow a marker, until the next event. */
export class MarkerOrder {
  readonly #executor: RunExecutor;
  /** The calls that would be on the other side of the marker's own in the other form. */
  readonly #names = new Set<string>();
  /** `waiting`: parallel code gets ahead. `resumed`: after that. `asked`, `passed`: before and after the first call behind `isPatched`. */
  #state: "waiting" | "resumed" | "asked" | "passed" = "resumed";
  /** Key of a marker whose form is not that of the history; null if there is none. */
  #marker: string | null = null;
  #seq = -1;
  #hasReported = false;

  constructor(executor: RunExecutor) {
    this.#executor = executor;
  }

  /** Called when the function reaches a marker, or continues after it. `changed` is its key if the history has another form. */
  passes(state: "waiting" | "resumed" | "asked", changed: string | null): void {
    const seq = this.#executor.consumedThrough;
    if (seq !== this.#seq && this.#state !== "waiting") {
      this.#names.clear();
      this.#marker = null;
    }
    this.#seq = seq;
    this.#state = state;
    this.#marker ??= changed;
  }

  /** Called when a call takes the next number of the counter `base`. */
  counted(scope: Scope, base: string): void {
    const state = this.#state;
    if (state !== "waiting" && this.#seq !== this.#executor.consumedThrough) return;
    const name = scope.path + base;
    const isBehind = (state === "resumed" || state === "passed") && this.#names.has(name);
    if (isBehind && this.#marker !== null && !this.#hasReported) {
      this.#hasReported = true;
      this.#executor.owner.reordered(this.#executor, this.#marker, name);
    }
    if (state !== "resumed") this.#names.add(name);
    if (state === "asked") this.#state = "passed";
  }
}
