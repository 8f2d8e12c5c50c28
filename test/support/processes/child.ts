/** A child process of one test, with its output. It is killed when the test ends. */
import {
  type ChildProcessWithoutNullStreams,
  type SpawnOptionsWithoutStdio,
  spawn,
} from "node:child_process";
import { onTestFinished } from "vitest";

export interface ChildOptions extends SpawnOptionsWithoutStdio {
  /** A command that runs Node.js, such as `ip netns exec NAME`. */
  readonly within?: readonly string[];
  /** The executable, if it is not this Node.js. */
  readonly program?: string;
}

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class Child {
  readonly process: ChildProcessWithoutNullStreams;
  /** Resolves when the process has exited and all of its output is read. */
  readonly ended: Promise<Ended>;
  /** The output so far. */
  readonly text = { stdout: "", stderr: "" };
  #changed = Promise.withResolvers<void>();
  #hasEnded = false;

  /** Starts Node.js with these arguments. */
  constructor(args: readonly string[], { within = [], program, ...options }: ChildOptions = {}) {
    const [command = "", ...all] = [...within, program ?? process.execPath, ...args];
    this.process = spawn(command, all, options);
    for (const name of ["stdout", "stderr"] as const) {
      this.process[name].setEncoding("utf8").on("data", (chunk: string) => {
        this.text[name] += chunk;
        this.#changed.resolve();
        this.#changed = Promise.withResolvers<void>();
      });
    }
    this.ended = new Promise((resolve) => {
      this.process.on("close", (code, signal) => {
        this.#hasEnded = true;
        this.#changed.resolve();
        resolve({ code, signal, ...this.text });
      });
    });
    onTestFinished(async () => void (await this.kill()));
  }

  /** Starts Node.js with the source of a module. */
  static evaluate(source: string, options?: ChildOptions, flags: readonly string[] = []): Child {
    return new Child([...flags, "--input-type=module", "--eval", source], options);
  }

  /** Returns the complete lines so far. */
  lines(name: "stdout" | "stderr" = "stdout"): string[] {
    return this.text[name].split("\n").slice(0, -1);
  }

  /** Waits for output until `find` returns something. @throws if the process ends first. */
  async until<T>(find: () => T | undefined | false): Promise<T> {
    for (;;) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      if (this.#hasEnded) throw new Error(`the process has ended: ${JSON.stringify(this.text)}`);
      await this.#changed.promise;
    }
  }

  /** Waits for the first line that contains a text. */
  line(expected = "", name: "stdout" | "stderr" = "stdout"): Promise<string> {
    return this.until(() => this.lines(name).find((line) => line.includes(expected)));
  }

  /** Sends a signal and waits for the end. */
  kill(signal: NodeJS.Signals = "SIGKILL"): Promise<Ended> {
    this.process.kill(signal);
    return this.ended;
  }
}
