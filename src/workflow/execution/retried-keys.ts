/**
 * RetriedKeys lets a retried graph node use the idempotency keys of its earlier executions, and the results of their children, although
 * its steps are new operations.
 *
 * Invariant: as in a fork, a step keeps its key unless it has failed with a known outcome or was undone. A key that may have had its
 * effect is not given up for a later failure.
 */
import { compensatedSaga } from "../../model/base/operation-key.ts";
import { UNDOES_UNNAMED } from "../../model/commands/call-facts.ts";
import type { Failure } from "../../model/commands/command.ts";
import { attemptsIn, isUnanswered } from "../../model/failure.ts";
import type { RunExecutor } from "./executor.ts";
import type { Operation, OperationOptions, StepWork } from "./operation.ts";

/** The sources of a node's idempotency keys, by the part of an operation key that follows the node's own step or scope. */
export type NodeKeys = Map<string, NonNullable<StepWork["keyOf"]> | NodeChild>;

/** A child that an execution of a node has started. It may end after that execution. */
export interface NodeChild {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Its encoded last command, once it has completed. */
  end?: Uint8Array;
}

/** Codes of failures after which the effect may stand: the outcome is unknown, or the result was refused. */
const MAY_STAND =
  /^ERR_(STEP_INTERRUPTED|(STEP|HEARTBEAT)_TIMEOUT|PAYLOAD_TOO_LARGE|UNSERIALIZABLE_VALUE|UNKNOWN_GRAPH_NODE|INVALID_ARGUMENT)$/;

/** The keys of the running nodes of one graph. */
export class RetriedKeys {
  /** By the first segment of the keys of a node's operations. */
  readonly running: Map<string, NodeKeys> = new Map();

  /** The results of the children that are running. A continuation does not carry them over. */
  readonly results: WeakMap<NodeChild, Promise<unknown>> = new WeakMap();

  /** Returns the function that records the child of an operation, also after its node has failed; undefined outside of a node. */
  childRecorder(key: string): ((child: NodeChild) => void) | undefined {
    const [head = ""] = key.split("/", 1);
    const keys = this.running.get(head);
    return keys && ((child) => void keys.set(key.slice(head.length), child));
  }

  /** Returns the child that an earlier execution has started in the place of this key. */
  childOf(key: string): NodeChild | undefined {
    const [head = ""] = key.split("/", 1);
    const known = this.running.get(head)?.get(key.slice(head.length));
    return known && "workflowId" in known ? known : undefined;
  }

  /** Called before an operation is created. */
  creating(options: OperationOptions, { runId, fork, call }: RunExecutor): OperationOptions {
    const { key, work } = options;
    const [head = ""] = key.split("/", 1);
    const keys = this.running.get(head);
    if (keys === undefined || work.type !== "step") return options;
    const { undoes, keyRunId = runId } = work;
    if (undoes !== undefined) {
      const undone = (undoes === UNDOES_UNNAMED ? compensatedSaga(key) : undoes) ?? "";
      const map = (value: unknown): unknown => {
        if (!undone.endsWith("/")) keys.delete(undone.slice(head.length));
        else for (const at of keys.keys()) if ((head + at).startsWith(undone)) keys.delete(at);
        return value;
      };
      return { ...options, hooks: { map } };
    }
    const at = key.slice(head.length);
    const earlier = fork?.renews(key) === true ? undefined : keys.get(at);
    const keyOf = earlier && "key" in earlier ? earlier : { runId: keyRunId, key };
    keys.set(at, keyOf);
    const failed = (failure: Failure, operation: Operation): void => {
      if (earlier || MAY_STAND.test(failure.code) || MAY_STAND.test(failure.cause?.code ?? ""))
        return;
      const mayStand = isUnanswered(failure) || operation.mayHaveTakenEffect(attemptsIn(failure));
      if (!mayStand || !call.rules.keepsRetriedWork) keys.delete(at);
    };
    return { ...options, work: { ...work, keyOf }, hooks: { failed } };
  }
}
