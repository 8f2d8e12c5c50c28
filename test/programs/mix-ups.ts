/** Questions about calls that share a name. */
import { type Call, type Ledger, type MixUp, runName } from "./ledger.ts";

/**
 * True if a correct fork of another program makes the same calls, so that no engine can notice the mix-up. In
 * `try { check(); pay(1) } catch {} pay(2)`, the fork's `pay(1)` looks exactly like the old run's `pay(2)`.
 *
 * That needs all of these:
 * - the two calls are not in parallel branches, and the call after which the old run made its own is not pending in the fork;
 * - both follow a call that ended differently in the two runs, and its name was used equally often before both, which is not so in the
 *   next iteration of a loop;
 * - the fork never goes back to a result from before the one that it took.
 */
export function isInvisible({ run, receiver, maker }: MixUp, ledger: Ledger): boolean {
  const source = ledger.runs.find(
    (one) => run !== null && runName(one) === runName(run),
  )?.forkedFrom;
  if (run === null || !source) return false;
  const fork = ledger.notesOf(run);
  const earlier = ledger.runs
    .filter((one) => one.workflowId === run.workflowId && one.runNumber <= source.runNumber)
    .map((one) => ledger.notesOf(one))
    .findLast(({ makers }) => makers.get(maker) === maker);
  const [made, received] = [earlier?.calls.get(maker), fork.calls.get(receiver)];
  if (!earlier || !made || !received || areParallel(made, received)) return false;
  if (received.beside.includes(made.after)) return false;
  const [old, anew] = [callsBefore(made, earlier.calls), callsBefore(received, fork.calls)];
  const changed = old.filter(({ path, outcome }) =>
    anew.some((call) => call.path === path && call.outcome !== outcome),
  );
  const count = (calls: Call[], name: string): number =>
    calls.filter((call) => call.name === name).length;
  if (changed.length === 0 || changed.some(({ name }) => count(old, name) !== count(anew, name)))
    return false;
  return [...fork.calls.values()].every((call) => {
    const origin = old.find(({ path }) => path === fork.makers.get(call.path));
    const receipt = fork.receipts.get(call.path);
    if (!origin || !receipt || earlier.receipts.get(origin.path) !== receipt) return true;
    return areParallel(origin, made) || !callsBefore(call, fork.calls).includes(received);
  });
}

/** True if two different calls of one workflow id have the same name in the same scope. Sleeps have no names. */
export function hasRepeatedName(ledger: Ledger): boolean {
  const paths = new Map<string, string>();
  for (const run of ledger.runs) {
    for (const { name, path } of ledger.notesOf(run).calls.values()) {
      const id = `${run.workflowId} ${name}`;
      // A run that continues as new counts its names from 0 again.
      const meaning = path.replace("/again", "");
      if (!name.endsWith("sleep") && (paths.get(id) ?? meaning) !== meaning) return true;
      paths.set(id, meaning);
    }
  }
  return false;
}

function areParallel(one: Call, other: Call): boolean {
  return Object.entries(one.branches).some(([path, at]) => (other.branches[path] ?? at) !== at);
}

function callsBefore(call: Call, calls: ReadonlyMap<string, Call>): Call[] {
  const all = [...calls.values()];
  return all.slice(0, all.indexOf(call));
}
