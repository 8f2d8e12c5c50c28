/**
 * Ways to starve processes: other processes that spin, short pauses (as in containers and virtual
 * machines), and a CPU quota as enforced by control groups. The quota needs Linux, because it reads
 * a process's CPU time from /proc.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";

/** A process that is disturbed. */
export interface Disturbed {
  readonly pid: number;
  stop(): void;
  resume(): void;
}

/** Ends a disturbance; every process runs again. */
export type Calm = () => void;

const SPINNING = 8;
/** Pauses last 50 to 300 ms, and start 100 to 500 ms after the previous one has ended. */
const STOP_MS = { from: 50, to: 300 };
const BETWEEN_MS = { from: 100, to: 500 };
/**
 * A tenth of a processor: once a process has used 10 ms, it is paused for the rest of the period.
 */
const PERIOD_MS = 100;
const QUOTA_MS = 10;
const CHECK_INTERVAL_MS = 2;
/** Unit of the times in /proc, on all Linux systems. */
const CLOCK_TICK_MS = 10;

/** The disturbances by name. */
export const DISTURBANCES: Readonly<Record<string, (nodes: readonly Disturbed[]) => Calm>> = {
  none: () => () => {},
  busy,
  stops: (nodes) => each(nodes, stops),
  quota: (nodes) => each(nodes, quota),
};

function each(nodes: readonly Disturbed[], disturb: (node: Disturbed) => Calm): Calm {
  const ends = nodes.map((node) => disturb(node));
  return () => {
    for (const end of ends) end();
  };
}

function busy(): Calm {
  const spinning: ChildProcess[] = [];
  for (let count = 0; count < SPINNING; count += 1) {
    // The spinners exit by themselves if they are never killed.
    const program = "const end = Date.now() + 120_000; while (Date.now() < end);";
    spinning.push(spawn(process.execPath, ["-e", program], { stdio: "ignore" }));
  }
  return () => {
    for (const one of spinning) one.kill("SIGKILL");
  };
}

function stops(node: Disturbed): Calm {
  let timer: NodeJS.Timeout;
  const run = (): void => {
    node.resume();
    timer = setTimeout(stop, between(BETWEEN_MS));
  };
  const stop = (): void => {
    node.stop();
    timer = setTimeout(run, between(STOP_MS));
  };
  run();
  return () => {
    clearTimeout(timer);
    node.resume();
  };
}

function quota(node: Disturbed): Calm {
  let periodEndsMs = 0;
  let usedMs = 0;
  let isStopped = false;
  const timer = setInterval(() => {
    const nowMs = performance.now();
    if (nowMs >= periodEndsMs) {
      periodEndsMs = nowMs + PERIOD_MS;
      usedMs = processorMs(node.pid);
      if (isStopped) node.resume();
      isStopped = false;
    } else if (!isStopped && processorMs(node.pid) - usedMs >= QUOTA_MS) {
      node.stop();
      isStopped = true;
    }
  }, CHECK_INTERVAL_MS);
  return () => {
    clearInterval(timer);
    node.resume();
  };
}

/** Processor time that all threads of a process have used. */
function processorMs(pid: number): number {
  const text = readFileSync(`/proc/${pid}/stat`, "utf8");
  // The program name, in parentheses, may contain spaces. User and system time are the 12th and
  // 13th fields after it.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * CLOCK_TICK_MS;
}

function between({ from, to }: { readonly from: number; readonly to: number }): number {
  return from + Math.random() * (to - from);
}
