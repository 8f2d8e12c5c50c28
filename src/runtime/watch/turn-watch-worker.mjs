/**
 * Periodically checks which turn the main thread is in. A turn that lasts longer than the timeout
 * hangs the process, so it is recorded and reported from here; the main thread can do neither. The
 * Raft host's thread runs these checks if there is one. Otherwise this file runs as its own thread.
 *
 * Plain JavaScript, so that the same file runs from the sources and from the built package.
 * turn-watch.ts defines the layout of the shared cells.
 */
import { closeSync, fsyncSync, openSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { workerData } from "node:worker_threads";

const INIT_PID = 1;
/** Conventional exit code of a process killed by SIGKILL. */
const KILLED_CODE = 137;

/** Checks the turns of one node each time `look` is called. */
export class TurnCheck {
  /** Interval between checks, in ms. */
  pollMs;
  #data;
  #cells;
  #names;
  #seen = 0;
  #seenForMs = 0;
  #checkedAt = performance.now();

  constructor(data) {
    const { shared, layout, turnTimeoutMs } = data;
    this.#data = data;
    this.#cells = new Int32Array(shared, 0, layout.cells);
    this.#names = new Uint16Array(shared, layout.namesOffset, layout.places * layout.nameSize);
    this.pollMs = Math.min(500, Math.max(5, turnTimeoutMs / 20));
  }

  /**
   * Blocks a dedicated thread until the next check. Returns false if the watch has been stopped.
   */
  sleep() {
    return Atomics.wait(this.#cells, this.#data.layout.stop, 0, this.pollMs) === "timed-out";
  }

  look() {
    const { layout, turnTimeoutMs } = this.#data;
    const now = performance.now();
    // Time during which the whole process was stopped or the machine slept does not count towards
    // the turn.
    const passed = Math.min(now - this.#checkedAt, 2 * this.pollMs);
    this.#checkedAt = now;
    const turn = Atomics.load(this.#cells, layout.turn);
    if (turn === 0 || turn !== this.#seen || Atomics.load(this.#cells, layout.inspected) !== 0) {
      this.#seen = turn;
      this.#seenForMs = 0;
      return;
    }
    const before = this.#seenForMs;
    this.#seenForMs += passed;
    if (before < turnTimeoutMs && this.#seenForMs >= turnTimeoutMs) this.#stuck(turn);
  }

  #stuck(turn) {
    const { layout, turnTimeoutMs, onStuckTurn, suspectsPath, nodeId, stderr } = this.#data;
    const names = this.#names;
    const from = Atomics.load(this.#cells, layout.place) * layout.nameSize;
    const [length, low, high] = names.slice(from, from + 3);
    const runNumber = low + high * 2 ** 16;
    const workflowId = String.fromCharCode(...names.slice(from + 3, from + 3 + length));
    // The name belongs to this turn only if the turn is still in progress.
    if (Atomics.load(this.#cells, layout.turn) !== turn) return;
    const suspect = { workflowId, runNumber, why: "stuckTurn" };
    let err = null;
    try {
      const file = openSync(suspectsPath, "a", 0o600);
      // Start with a newline, because an earlier process may have left a truncated line.
      writeSync(file, `\n${JSON.stringify(suspect)}\n`);
      fsyncSync(file);
      closeSync(file);
    } catch (error) {
      err = { type: error.name, message: error.message, stack: error.stack };
    }
    Atomics.store(this.#cells, layout.marked, turn);
    if (stderr !== null) {
      const line = {
        level: 50,
        time: Date.now(),
        pid: process.pid,
        name: "raftwork",
        nodeId,
        workflowId,
        runNumber,
        turnTimeoutMs,
        onStuckTurn,
        code: "ERR_WORKFLOW_STUCK",
        ...(err === null ? {} : { err }),
        msg: "a turn of this run has not returned; the process is hanging",
      };
      try {
        const isText = this.#data.logFormat === "text";
        writeSync(stderr, `${isText ? textOf(line) : JSON.stringify(line)}\n`);
      } catch {
        // The reader of stderr is gone or too slow. Still kill the process if requested, and keep
        // watching other turns.
      }
    }
    // Only SIGKILL ends a process whose main thread cannot handle signals.
    if (onStuckTurn === "exit") {
      process.kill(process.pid, "SIGKILL");
      if (process.pid === INIT_PID) exitFromWithin();
    }
  }
}

/** Formats the line like options/logging.ts, which this file cannot import. */
function textOf({ level: _level, pid: _pid, name: _name, time, msg, ...fields }) {
  const clock = `${new Date(time).toTimeString().slice(0, 8)}.${String(time % 1000).padStart(3, "0")}`;
  const pairs = Object.entries(fields).map(([key, value]) => {
    const isBare = typeof value === "string" && /^[^\s"=]+$/.test(value);
    return `${key}=${isBare ? value : JSON.stringify(value)}`;
  });
  return `${clock} ERROR ${msg}  ${pairs.join(" ")}`.replaceAll(
    /[\p{Cc}\p{Bidi_Control}]/gu,
    (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/**
 * Process 1 of a container ignores SIGKILL from inside the container. The inspector can make its
 * main thread exit in the middle of any JavaScript.
 */
function exitFromWithin() {
  const { Session } = createRequire(import.meta.url)("node:inspector");
  const session = new Session();
  session.connectToMainThread();
  session.post("Runtime.evaluate", { expression: `process.reallyExit(${KILLED_CODE})` });
}

const own = workerData?.watchedTurns;
if (own !== undefined) {
  const turns = new TurnCheck(own);
  while (turns.sleep()) turns.look();
}
