/** Words the error of a node that would overwrite a parallel node's change, with its repair. */
import { LostWriteError } from "../../../errors/index.ts";

/** A change that would overwrite another. */
interface Write {
  readonly nodeName: string;
  readonly path: readonly string[];
  /** Undefined for a removal. */
  readonly value: unknown;
  readonly hasReducer: boolean;
  /** True if the nodes are registered one by one. */
  readonly isRegistered: boolean;
}

/** Returns the error. It quotes no value of the state, which may be secret. */
export function lostWrite(write: Write): LostWriteError {
  const { nodeName, path } = write;
  return new LostWriteError({ nodeName, path: path.join("."), advice: adviceFor(write) });
}

function adviceFor(write: Write): string {
  const { path, value, hasReducer, isRegistered } = write;
  const [key] = path;
  if (key === undefined) return "Make the state an object, and give each node a key of its own";
  const quoted = JSON.stringify(key);
  if (hasReducer && value === undefined)
    return "Remove it in a join, after the nodes that write it";
  if (hasReducer)
    return `Return update instead of globalState, so that the reducer of ${quoted} merges the change`;
  const name = /^[a-z_$][\w$]*$/i.test(key) ? key : quoted;
  const add = isRegistered ? "Pass the nodes to defineGraph with" : "Add";
  const last = `reducers: { ${name}: lastWins }`;
  const merge = mergeFor(write);
  if (merge === null) return `${add} ${last} to keep the last write, or a reducer of your own`;
  return (
    `${add} reducers: { ${name}: (all, more) => ${merge} } and return only the new part in update, ` +
    `or ${last} to keep the last write`
  );
}

/** Returns the body of the usual reducer for such a value; null if there is none. */
function mergeFor({ path, value }: Write): string | null {
  const isObject = Object.prototype.toString.call(value) === "[object Object]";
  if (path.length > 1 || isObject) return "({ ...all, ...more })";
  if (Array.isArray(value)) return "[...all, ...more]";
  return typeof value === "number" ? "all + more" : null;
}
