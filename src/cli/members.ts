/** `raftwork cluster remove`, `transfer` and `leave`: who is a member of the cluster, and who leads. */
import type { LeftAnswer, TransferredAnswer } from "../server/cluster-answers.ts";
import { ApiClient, pathOf, type ServerFlags } from "./api-client.ts";
import { CommandError, EXIT } from "./command-error.ts";
import { givenDuration } from "./given-number.ts";
import type { OutputFlags } from "./output-flags.ts";
import { jsonLines, writeLines } from "./screen.ts";
import { oneLine } from "./table.ts";

/** What they are given. */
export interface MemberFlags extends ServerFlags, OutputFlags {
  /** Time that steps get to end before, such as 30s. */
  readonly drain?: string | undefined;
}

/** Removes a node for ever. @throws {CommandError} */
export async function removeMember(nodeId: string, flags: MemberFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  await client.ask(pathOf("cluster", "members", nodeId), { isDelete: true });
  write(flags, { nodeId, removed: true }, `${oneLine(nodeId)}  is no member any more`);
}

/** Has another node lead, the named one if there is a name. @throws {CommandError} */
export async function transfer(to: string | undefined, flags: MemberFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  const body = { to, drain: givenDuration(flags.drain) };
  const answer = await client.ask<TransferredAnswer>("/cluster/transfer", {
    body,
    timeoutMs: null,
  });
  write(flags, answer, `${oneLine(answer.leaderNodeId)}  leads`);
}

/** Takes the node that is asked out of its cluster. @throws {CommandError} */
export async function leave(flags: MemberFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  if (client.addresses.length > 1) {
    const found = client.addresses.join(", ");
    const message = `cluster leave: expected the address of the node that is to leave, found several (${found})`;
    throw new CommandError(message, EXIT.usage);
  }
  const body = { drain: givenDuration(flags.drain) };
  const answer = await client.ask<LeftAnswer>("/cluster/leave", { body, timeoutMs: null });
  write(flags, answer, `${oneLine(answer.nodeId)}  has left its cluster`);
}

function write({ json }: OutputFlags, answer: object, text: string): void {
  writeLines(json ? jsonLines([answer]) : [text]);
}
