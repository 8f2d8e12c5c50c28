/** CommandHandlers has what one node does when a command comes that was sent to all nodes. */
import { EventEmitter } from "node:events";
import type { StepContext } from "../api/context.ts";
import type { CommandHandler } from "../api/node-commands.ts";
import { describeValue } from "../api/options.ts";
import { CommandNotHandledError, InvalidArgumentError } from "../errors/index.ts";
import { assertWellFormed } from "../model/names.ts";
import type { Scheduler } from "../util/scheduler.ts";

/**
 * A node that has just opened gets so long to register a handler, in ms: its program may have other
 * things to open first.
 */
const STARTING_MS = 5000;

/** A command on its way to the function of a node. */
export interface GivenCommand {
  readonly command: string;
  readonly params: unknown;
}

/** The handlers of one node. */
export class CommandHandlers {
  readonly #handlers = new Map<string, CommandHandler>();
  readonly #registered = new EventEmitter().setMaxListeners(0);
  #scheduler: Scheduler | null = null;
  #openedAt = 0;
  /** The handler that is at work, also one that nobody waits for any more; null for none. */
  #atWork: Promise<void> | null = null;

  /** The node is opened now. What an earlier life had begun is over. */
  opened(scheduler: Scheduler): void {
    this.#scheduler = scheduler;
    this.#openedAt = scheduler.now();
    this.#atWork = null;
  }

  /**
   * Adds a handler, and returns the function that takes it away.
   *
   * @throws {InvalidArgumentError} when the command has one, or something is wrong with the arguments.
   */
  add(command: string, handler: CommandHandler): () => void {
    const field = "registerCommandHandler";
    assertWellFormed(command, `${field}: command`);
    if (typeof handler !== "function") {
      const found = describeValue(handler);
      throw new InvalidArgumentError({ field: `${field}: handler`, expected: "a function", found });
    }
    if (this.#handlers.has(command)) {
      const expected = "a command that has no handler on this node";
      const found = JSON.stringify(command);
      throw new InvalidArgumentError({ field: `${field}: command`, expected, found });
    }
    this.#handlers.set(command, handler);
    this.#registered.emit("registered");
    return () => {
      if (this.#handlers.get(command) === handler) this.#handlers.delete(command);
    };
  }

  /**
   * Carries out a command, as the function of a step. A handler whose time is over and that goes on all the same is waited for: what it
   * still does would come after what a newer command has done.
   *
   * @throws {CommandNotHandledError}
   */
  async carryOut({ command, params }: GivenCommand, step: StepContext): Promise<unknown> {
    const { abortSignal, nodeId } = step;
    while (this.#atWork !== null) await unlessAborted(this.#atWork, abortSignal);
    const handler = this.#handlers.get(command) ?? (await this.#soon(command, abortSignal));
    if (handler === undefined) {
      const known = [...this.#handlers.keys()].toSorted();
      throw new CommandNotHandledError({ command, nodeId, known });
    }
    abortSignal.throwIfAborted();
    const work = (async () => handler(params, step))();
    const ended = (): void => {
      if (this.#atWork === atWork) this.#atWork = null;
    };
    const atWork = work.then(ended, ended);
    this.#atWork = atWork;
    return work;
  }

  /** The handler of a command, once it is there; undefined when the node has had its time. */
  async #soon(command: string, abortSignal: AbortSignal): Promise<CommandHandler | undefined> {
    const scheduler = this.#scheduler;
    const leftMs = this.#openedAt + STARTING_MS - (scheduler?.now() ?? 0);
    if (scheduler === null || leftMs <= 0) return undefined;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        scheduler.clearTimeout(timer);
        this.#registered.off("registered", look);
        abortSignal.removeEventListener("abort", done);
        resolve();
      };
      const look = (): void => {
        if (this.#handlers.has(command)) done();
      };
      const timer = scheduler.setTimeout(done, leftMs);
      this.#registered.on("registered", look);
      abortSignal.addEventListener("abort", done, { once: true });
    });
    return this.#handlers.get(command);
  }
}

/** Resolves when the work is done. @throws the signal's reason when that comes first. */
async function unlessAborted(work: Promise<void>, abortSignal: AbortSignal): Promise<void> {
  abortSignal.throwIfAborted();
  await new Promise<void>((resolve, reject) => {
    const aborted = (): void => reject(abortSignal.reason as Error);
    abortSignal.addEventListener("abort", aborted, { once: true });
    void work.then(() => {
      abortSignal.removeEventListener("abort", aborted);
      resolve();
    });
  });
}
