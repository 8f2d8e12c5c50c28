/** `raftwork stream`: what the steps of a run write while they work. */
import type { RunAnswer, StreamPartAnswer } from "../server/answers.ts";
import { asTerminalText } from "../util/terminal-text.ts";
import { ApiClient, runPath, type ServerFlags } from "./api-client.ts";
import type { OutputFlags } from "./output-flags.ts";
import { jsonLines, writeLines } from "./screen.ts";

/** What `stream` is given. */
export interface StreamFlags extends ServerFlags, OutputFlags {
  readonly run?: string | undefined;
  readonly from?: string | undefined;
  /** False ends at what is there. */
  readonly follow: boolean;
}

/** Prints the chunks of a stream until the run has ended, with `--json` all parts. @throws {CommandError} */
export async function stream(workflowId: string, name: string, flags: StreamFlags): Promise<void> {
  const { run, from, follow, json } = flags;
  const client = await ApiClient.open(flags);
  // With the number, so that both answers are of one run.
  const found = await client.ask<RunAnswer>(runPath(workflowId), { query: { run } });
  if (found.areValuesHidden) process.stderr.write("This server shows values to admins only.\n");
  const { runNumber } = found;
  const parts = ["streams", name];
  const positionOf = ({ offset }: StreamPartAnswer): number => offset;
  const lines = follow
    ? client.follow({ workflowId, runNumber, parts, from, positionOf })
    : client.lines<StreamPartAnswer>(runPath(workflowId, ...parts), { run: runNumber, from });
  const printer = new ChunkPrinter();
  for await (const part of lines) {
    if (json === true) writeLines(jsonLines([part]));
    else printer.print(part);
  }
  printer.end();
}

/** Prints texts as they are, so that tokens make sentences, and anything else as JSON, one a line. */
class ChunkPrinter {
  #isInLine = false;

  print({ type, step, chunk }: StreamPartAnswer): void {
    if (type === "reset") {
      this.end();
      const key = asTerminalText(step);
      process.stderr.write(`${key} is tried again: what it has written so far is void.\n`);
    } else if (typeof chunk === "string") {
      // Other programs get texts as they are; people do not.
      process.stdout.write(process.stdout.isTTY ? asTerminalText(chunk) : chunk);
      if (chunk !== "") this.#isInLine = !chunk.endsWith("\n");
    } else if (chunk !== undefined) {
      this.end();
      writeLines(jsonLines([chunk]));
    }
  }

  /** Ends the line. */
  end(): void {
    if (this.#isInLine) process.stdout.write("\n");
    this.#isInLine = false;
  }
}
