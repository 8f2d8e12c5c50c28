/**
 * WorkflowSource knows which stretches of source text are certainly the workflow's own: the
 * workflow function, and each function that has called the context. A file name cannot tell that,
 * because a bundler puts the application and its packages into one file.
 *
 * Positions are those of the text that the engine runs, without source maps. Caveat: Bun and Deno
 * do not say where a function starts, so nothing is certain there.
 */

import { CALLER_AT } from "./call-site.ts";

type Callee = (...args: never[]) => unknown;

/** A frame of a stack. Only Node.js has the two optional methods. */
export type Frame = Pick<
  NodeJS.CallSite,
  "getScriptNameOrSourceURL" | "getLineNumber" | "getColumnNumber" | "getMethodName"
> &
  Partial<Pick<NodeJS.CallSite, "getEnclosingLineNumber" | "getEnclosingColumnNumber">>;

/** Text in a script. A position is a line times `LINE`, plus a column. */
interface Stretch {
  readonly script: string;
  readonly start: number;
  readonly end: number;
}

const LINE = 2 ** 32;
/** Number of frames that are captured to find the workflow function beneath its helpers. */
export const FRAMES_MAX = 30;

/** Returns the frames above `callee`. */
export function captureFrames(callee: Callee, frames: number): readonly Frame[] {
  const site: { stack?: unknown } = {};
  // oxlint-disable-next-line typescript/unbound-method -- only put back
  const { stackTraceLimit, prepareStackTrace } = Error;
  Error.stackTraceLimit = frames;
  Reflect.set(Error, "prepareStackTrace", (_error: Error, found: unknown) => found);
  Error.captureStackTrace(site, callee);
  const { stack } = site;
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace);
  Error.stackTraceLimit = stackTraceLimit;
  return Array.isArray(stack) ? stack : [];
}

/** What one executor has learned. A replay learns the same, so all nodes judge a call alike. */
export class WorkflowSource {
  readonly #fn: Callee;
  /** By the script and start of a function. */
  readonly #stretches = new Map<string, Stretch>();
  /** The engine's function that calls the workflow function, until that has been on a stack. */
  #caller: Stretch | null = null;

  constructor(fn: Callee) {
    this.#fn = fn;
  }

  /** True from `starting` until the next stack has been searched for the workflow function. */
  get isStarting(): boolean {
    return this.#caller !== null;
  }

  /** The function above `callee` is about to call the workflow function. */
  starting(callee: Callee): void {
    this.#caller = stretchOf(captureFrames(callee, 1)[0]);
  }

  /** Notes a context call. Only for the methods of `ctx` is it known which frame has made it. */
  called(callee: Callee, call: string): void {
    const frames = captureFrames(callee, this.#caller === null ? CALLER_AT + 1 : FRAMES_MAX);
    this.findFunction(frames);
    if (call.startsWith("ctx.")) this.#add(stretchOf(frames[CALLER_AT]));
  }

  /** Looks for the workflow function, which is on a stack directly above its caller. */
  findFunction(frames: readonly Frame[]): void {
    const caller = this.#caller;
    if (caller === null) return;
    this.#caller = null;
    const callerAt = frames.findIndex((frame) => isSameFunction(stretchOf(frame), caller));
    const found = stretchOf(frames[callerAt - 1]);
    if (found === null) return;
    const lines = Function.prototype.toString.call(this.#fn).split("\n");
    const lastLine = lines.length === 1 ? found.start : lineOf(found.start, lines.length - 1);
    this.#add({ ...found, end: lastLine + (lines.at(-1)?.length ?? 0) });
  }

  /** True if the frame is in one of the functions, or in a function that is written inside one. */
  has(frame: Frame | undefined): boolean {
    const call = stretchOf(frame);
    if (call === null) return false;
    return this.#stretches
      .values()
      .some(
        ({ script, start, end }) =>
          script === call.script && start <= call.start && call.start < end,
      );
  }

  #add(stretch: Stretch | null): void {
    if (stretch === null) return;
    const key = `${stretch.start} ${stretch.script}`;
    if (stretch.end > (this.#stretches.get(key)?.end ?? 0)) this.#stretches.set(key, stretch);
  }
}

/** Returns the text from the start of a frame's function to its call; null if that is unknown. */
function stretchOf(frame: Frame | undefined): Stretch | null {
  const line = frame?.getEnclosingLineNumber?.();
  const script = line && frame?.getScriptNameOrSourceURL();
  if (!frame || !line || !script) return null;
  const start = line * LINE + (frame.getEnclosingColumnNumber?.() ?? 0);
  const end = (frame.getLineNumber() ?? 0) * LINE + (frame.getColumnNumber() ?? 0);
  return { script, start, end };
}

function isSameFunction(one: Stretch | null, other: Stretch): boolean {
  return one?.start === other.start && one.script === other.script;
}

/** Returns the position of the first column, that many lines below `position`. */
function lineOf(position: number, linesBelow: number): number {
  return (Math.floor(position / LINE) + linesBelow) * LINE + 1;
}
