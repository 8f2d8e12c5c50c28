/** Planted bugs in what features promise when they meet. The generator of programs (test/programs) finds them. */
import { type Mutant, mutant } from "./mutant.ts";

export const PROGRAM_MUTANTS: readonly Mutant[] = [
  mutant("programs: assignment not shown", "a variable shows its value only after the commit", {
    file: "src/workflow/execution/context/replicated-var.ts",
    original: "this.#options.rules.readsOwnAssignments ? this.#assigned : this.#consumed",
    replacement: "this.#consumed",
  }),
  mutant("programs: ends before its clean-up", "a run ends while a saga is being undone", {
    file: "src/workflow/execution/function-execution.ts",
    original: "if (!this.#rules.waitsForCleanUp || (continuation.next !== null",
    replacement: "if (this.#rules.waitsForCleanUp || (continuation.next !== null",
  }),
  mutant("programs: fork keeps what was undone", "a fork ships an order that was refunded", {
    file: "src/workflow/calls/fork-undo.ts",
    original: "...failures]), ...named, ...matched]",
    replacement: "...failures])]",
  }),
  mutant("programs: early update not validated", "an update to a waiting run overdraws", {
    file: "src/workflow/execution/context/updates.ts",
    original: '!isCalled && rules.validatesEarlyUpdates ? "early" : validate !== undefined',
    replacement: "validate !== undefined",
  }),
  mutant("programs: marker answered late", "events overtake a marker in a run's past", {
    file: "src/workflow/execution/patches.ts",
    original: "if (decided === null) return head !== undefined && this.#resolve(marker, false);",
    replacement: "if (decided === null) return false;",
  }),
  mutant("programs: lost race takes a signal", "a wait consumes a signal that nobody gets", {
    file: "src/workflow/execution/executor.ts",
    original: "return isTracked ? trackListeners(promise, true) : promise;",
    replacement: "return promise;",
  }),
  mutant("programs: handle finds a later run", "a cancel reaches the next run with that id", {
    file: "src/machine/own-commands.ts",
    original: "?? 0) > knownAt;",
    replacement: "?? 0) < 0;",
  }),
  mutant("programs: input changes version", "a debounced start feeds another version", {
    file: "src/machine/starts.ts",
    original: "rulesOf(command.rules).guardsWaitingInput ? activeStart(run, changes) : null",
    replacement: "null as RunStart | null",
  }),
].map((one) => ({ ...one, simulator: "programs" }));
