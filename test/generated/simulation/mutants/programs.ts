/**
 * Planted bugs in what features promise when they meet. The generator of programs
 * (test/generated/programs) finds them.
 */
import { type Mutant, mutant } from "./mutant.ts";

export const PROGRAM_MUTANTS: readonly Mutant[] = [
  mutant("programs: assignment not shown", "a variable shows its value only after the commit", {
    file: "src/engine/execution/variables/replicated-var.ts",
    original: "rules.readsOwnAssignments ? this.#parts() : this.#consumed",
    replacement: "this.#consumed",
  }),
  mutant("programs: ends before its clean-up", "a run ends while a saga is being undone", {
    file: "src/engine/execution/function-execution.ts",
    original: "if (!this.rules.waitsForCleanUp) return false;",
    replacement: "if (this.rules.waitsForCleanUp) return false;",
  }),
  mutant("programs: fork keeps what was undone", "a fork ships an order that was refunded", {
    file: "src/engine/forks/fork-undo.ts",
    original: "...failures]), ...named, ...matched]",
    replacement: "...failures])]",
  }),
  mutant("programs: early update not validated", "an update to a waiting run overdraws", {
    file: "src/engine/execution/context/updates.ts",
    original: '!isExclusive : "early";',
    replacement: "!isExclusive : false;",
  }),
  mutant("programs: marker answered late", "events overtake a marker in a run's past", {
    file: "src/engine/execution/code-changes/patches.ts",
    original: "if (decided === null) return head !== undefined && this.#resolve(marker, false);",
    replacement: "if (decided === null) return false;",
  }),
  mutant("programs: lost race takes a signal", "a wait consumes a signal that nobody gets", {
    file: "src/engine/execution/context/scope-operations.ts",
    original: "return isTracked ? trackListeners(promise, true) : promise;",
    replacement: "return promise;",
  }),
  mutant("programs: handle finds a later run", "a cancel reaches the next run with that id", {
    file: "src/machine/own-commands.ts",
    original: "?? 0) > knownAt;",
    replacement: "?? 0) < 0;",
  }),
  mutant("programs: input changes version", "a debounced start feeds another version", {
    file: "src/machine/runs/starts.ts",
    original: "rulesOf(command.rules).guardsWaitingInput ? activeStart(run, changes) : null",
    replacement: "null as RunStart | null",
  }),
  mutant("programs: fork is not checked", "a repaired item takes the payment of the next", {
    file: "src/engine/execution/forks/fork-memory.ts",
    original: "this.check?.check() ?? null",
    replacement: 'null as ReturnType<ForkCheck["check"]>',
  }),
  mutant(
    "programs: blocked fork passes for checked",
    "the fork of a blocked fork takes the result",
    {
      file: "src/engine/forks/fork-path.ts",
      original: "Math.max(last, after), 0)",
      replacement: "Math.max(last, after), place)",
    },
  ),
  mutant("programs: error handling is kept", "the good path gets the result of a step in catch", {
    file: "src/engine/forks/fork-plan.ts",
    original: '(event.afterFailure ?? choices.afterFailure) === "repeat"',
    replacement: "false",
  }),
  mutant("programs: unknown outcome gets a new key", "a charge that timed out is made twice", {
    file: "src/engine/forks/fork-plan.ts",
    original: "...failed.filter((key) => !unanswered.has(key))]",
    replacement: "...failed, ...unknown]",
  }),
  mutant("programs: names have a meaning", "a scope named canStart is charged again", {
    file: "src/engine/forks/fork-events.ts",
    original: "isGate: facts?.isGate === true",
    replacement: 'isGate: key.startsWith("canStart#")',
  }),
  mutant("programs: compensation is not owed", "a refund that failed is forgotten", {
    file: "src/machine/runs/owed.ts",
    original: "if (hasFailed === owed.includes(key)) return;",
    replacement: "if (hasFailed || !owed.includes(key)) return;",
  }),
].map((one) => ({ ...one, simulator: "programs" }));
