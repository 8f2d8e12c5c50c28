/**
 * Looks, from time to time, at the turn that the main thread says it is in. One that stays the same for longer than the timeout hangs the
 * process: it is written down and told, because the main thread can do neither. The thread of a Raft host does this beside its work; where
 * there is none, this file is a thread of its own.
 *
 * Plain JavaScript, so that the same file runs from the sources and from the built package. The layout of the shared cells is
 * that of turn-watch.ts.
 */
import { closeSync, fsyncSync, openSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { workerData } from "node:worker_threads";

const FIRST_PROCESS = 1;
/** What a process killed by SIGKILL is said to have exited with. */
const KILLED_CODE = 137;

/** Looks at the turns of one node whenever it is told to. */
export class TurnLook {
  /** Time between two looks, in ms. */
  pollMs;
  #data;
  #cells;
  #names;
  #seen = 0;
  #seenForMs = 0;
  #lookedAt = performance.now();

  constructor(data) {
    const { shared, layout, turnTimeoutMs } = data;
    this.#data = data;
    this.#cells = new Int32Array(shared, 0, layout.cells);
    this.#names = new Uint16Array(shared, layout.namesOffset, layout.places * layout.nameSize);
    this.pollMs = Math.min(500, Math.max(5, turnTimeoutMs / 20));
  }

  /** Waits for the next look in a thread that has nothing else to do. False when there is to be none. */
  sleep() {
    return Atomics.wait(this.#cells, this.#data.layout.stop, 0, this.pollMs) === "timed-out";
  }

  look() {
    const { layout, turnTimeoutMs } = this.#data;
    const now = performance.now();
    // While the whole process was stopped, or the machine slept, no time has passed for the turn.
    const passed = Math.min(now - this.#lookedAt, 2 * this.pollMs);
    this.#lookedAt = now;
    const turn = Atomics.load(this.#cells, layout.turn);
    if (turn === 0 || turn !== this.#seen) {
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
    // What was read belongs to this turn only if it is still under way.
    if (Atomics.load(this.#cells, layout.turn) !== turn) return;
    const suspect = { workflowId, runNumber, why: "stuckTurn" };
    let err = null;
    try {
      const file = openSync(suspectsPath, "a");
      // A line of an earlier life may have been cut: behind its rest this one could not be read.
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
        msg: "a turn of this run does not return; the process hangs",
      };
      try {
        const isText = this.#data.logFormat === "text";
        writeSync(stderr, `${isText ? textOf(line) : JSON.stringify(line)}\n`);
      } catch {
        // Whoever reads stderr has gone, or does not keep up. The process is ended all the same, and other turns are watched.
      }
    }
    // Nothing else ends a process whose main thread takes no more signals.
    if (onStuckTurn === "exit") {
      process.kill(process.pid, "SIGKILL");
      if (process.pid === FIRST_PROCESS) exitFromWithin();
    }
  }
}

/** The line in the format of host/logging.ts, which this file cannot import. */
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
 * The first process of a container takes no SIGKILL from inside it. Its main thread can be made to exit by itself in the midst of
 * whatever JavaScript it runs.
 */
function exitFromWithin() {
  const { Session } = createRequire(import.meta.url)("node:inspector");
  const session = new Session();
  session.connectToMainThread();
  session.post("Runtime.evaluate", { expression: `process.reallyExit(${KILLED_CODE})` });
}

const own = workerData?.watchedTurns;
if (own !== undefined) {
  const turns = new TurnLook(own);
  while (turns.sleep()) turns.look();
}
