/**
 * Planted bugs in what becomes of accepted messages. The generated entities
 * (test/generated/programs) find them.
 */
import { type Mutant, mutant } from "./mutant.ts";

export const ENTITY_MUTANTS: readonly Mutant[] = [
  mutant("entities: cancel set aside", "a handler pays after its continuing run was cancelled", {
    file: "src/engine/execution/function-execution.ts",
    original: "if (this.rules.reachesLastHandlers) this.#record({ lateCancel: error });",
    replacement: "",
  }),
  mutant("entities: query behind a signal", "a continuing run answers with the old value", {
    file: "src/engine/execution/context/queries.ts",
    original: " || executor.continuation.isBehind;",
    replacement: ";",
  }),
  mutant("entities: query before its handler", "a query fails just after a continuation", {
    file: "src/engine/execution/context/queries.ts",
    original: "if (waits && isOpeningVariables(executor)) return QUERY_NEXT_RUN;",
    replacement: "",
  }),
  mutant("entities: lost at a scope's end", "one of three accepted payments is booked", {
    file: "src/engine/execution/messages/signals.ts",
    original: "this.#owner.rules?.drainsEndedScopes === true &&",
    replacement: "this.#owner.rules?.drainsEndedScopes === false &&",
  }),
  mutant("entities: waiting ids burnt", "a repeated signal succeeds and is never handled", {
    file: "src/machine/runs/unhandled.ts",
    original: "if (seq > 1 || !keepsFirst)",
    replacement: "if (seq < 0 || keepsFirst === null)",
  }),
  mutant("entities: unhandled and unseen", "top-ups vanish behind a failed handler", {
    file: "src/machine/runs/unhandled.ts",
    original: "unhandled: isOwed ? [...owed]",
    replacement: "unhandled: isOwed && false ? [...owed]",
  }),
  mutant("entities: start repeats its update", "a repeated updateWithStart is booked twice", {
    file: "src/machine/runs/starts.ts",
    original: 'known?.kind === COMMANDS[type].kind && known.outcome === "done"',
    replacement: 'known?.kind === "signal" && known.outcome === "done"',
  }),
  mutant("entities: fork forgets its ids", "an update is booked again after a delete", {
    file: "src/machine/forks/forks.ts",
    original: 'if (known?.kind !== "update" || known.outcome !== "done") return;',
    replacement: "if (known === undefined || known.runNumber > 0) return;",
  }),
  mutant("entities: burnt before its verdict", "an update that nobody handled fails for ever", {
    file: "src/engine/execution/context/updates.ts",
    original: "signals.validating = received.seq;",
    replacement: "",
  }),
].map((one) => ({ ...one, simulator: "programs" }));
