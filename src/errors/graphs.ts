/** Errors of a graph's state. */
import { RaftworkError } from "./base.ts";

/** A graph node would overwrite what a parallel node has written to the state. */
export class LostWriteError extends RaftworkError {
  readonly code = "ERR_LOST_WRITE";
  readonly retryable = false;
  /** The node that wrote later, and has failed. */
  readonly nodeName: string;
  /** Dot-separated path of the key, such as `results.total`. */
  readonly path: string;

  constructor({ nodeName, path, advice }: { nodeName: string; path: string; advice: string }) {
    super(
      `Graph node ${JSON.stringify(nodeName)} would overwrite ${path || "the state"}, which a parallel node has changed. ${advice}`,
    );
    this.nodeName = nodeName;
    this.path = path;
  }
}
