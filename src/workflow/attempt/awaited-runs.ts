/** The runs that the steps on this node are waiting for through their clients. A leader that is short of memory loads those first. */
import type { CallBounds, RunTarget, WorkflowService } from "../../api/service.ts";

/** For each running step, the workflow ids that it waits for, the longest awaited first. */
export type Awaited = readonly (readonly string[])[];

/** The calls that wait until a run's function has done something. Their first argument names the run. */
const WAITS = new Set<unknown>(["ending", "updateOutcome", "events", "stream"]);
/** Number of runs that are reported for one step. */
const REPORTED_MAX = 16;

type Call = (target: RunTarget | string, ...rest: unknown[]) => Promise<unknown>;
type Attempt = {
  readonly hasEnded: boolean;
  readonly slot: { readonly run: CallBounds["caller"] };
};

/** The open waits of one group's attempts. */
export class AwaitedRuns {
  readonly #waits = new Map<Attempt, Map<Promise<unknown>, string>>();

  /** Returns a service whose waits and starts count as those of `attempt`. */
  watch(service: WorkflowService, attempt: Attempt): WorkflowService {
    const start: WorkflowService["start"] = (request, bounds) =>
      service.start(request, { ...bounds, caller: attempt.slot.run });
    const get = (_: unknown, name: string): unknown => {
      if (name === "start") return start;
      const member: unknown = Reflect.get(service, name);
      if (typeof member !== "function") return member;
      const call = member.bind(service) as Call;
      if (!WAITS.has(name)) return call;
      return (...args: Parameters<Call>) => this.#add(attempt, args[0], call(...args));
    };
    return new Proxy<WorkflowService>(service, { get });
  }

  /** A wait that a step has left behind counts for nothing. */
  list(): Awaited {
    return Array.from(this.#waits, ([{ hasEnded }, waits]) => {
      const ids: string[] = [];
      for (const id of hasEnded ? [] : waits.values()) if (ids.push(id) === REPORTED_MAX) break;
      return ids;
    }).filter((ids) => ids.length > 0);
  }

  #add(attempt: Attempt, target: RunTarget | string, wait: Promise<unknown>): Promise<unknown> {
    const waits = this.#waits.get(attempt) ?? new Map<Promise<unknown>, string>();
    this.#waits.set(
      attempt,
      waits.set(wait, typeof target === "string" ? target : target.workflowId),
    );
    return wait.finally(() => {
      waits.delete(wait);
      if (waits.size === 0) this.#waits.delete(attempt);
    });
  }
}
