/**
 * Tells the operator which members keep this node from working, because their release is too old
 * (model/commands/command-levels.ts).
 */
import { previousLevel, versionOf } from "../model/commands/command-levels.ts";
import { type Members, membersBelow } from "../model/commands/members.ts";
import type { Logger } from "../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../util/system/scheduler.ts";
import type { Proposals } from "./leader/tasks/proposals.ts";

/**
 * Delay of the log line, in ms. When all nodes are started with the new version, the state shows
 * the old one until each has published its own.
 */
const LOG_DELAY_MS = 5000;

interface TooOldMembersOptions {
  readonly nodeId: string;
  readonly proposals: Pick<Proposals, "hasTooOldMember" | "ownLevel">;
  readonly members: () => Members;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Logs one error if a member stays too old. */
export class TooOldMembers {
  readonly #options: TooOldMembersOptions;
  /** Stays set after it has fired, so that the error is logged once. */
  #timer: TimerHandle | null = null;

  constructor(options: TooOldMembersOptions) {
    this.#options = options;
  }

  /** Called when the members' command level may have changed. */
  check(): void {
    const { proposals, scheduler } = this.#options;
    if (!proposals.hasTooOldMember) this.stop();
    else this.#timer ??= scheduler.setTimeout(() => this.#log(), LOG_DELAY_MS);
  }

  stop(): void {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #log(): void {
    const { nodeId, proposals, logger } = this.#options;
    const level = previousLevel(proposals.ownLevel);
    const members = membersBelow(level, this.#options.members(), nodeId);
    if (members.length === 0) return;
    const remedy =
      "upgrade each of them, or remove it with `raftwork cluster remove NODE`; until then this node starts no step and accepts no call that changes anything";
    logger.error(
      { members, versionNeeded: versionOf(level), remedy },
      "cluster is waiting for members that are too old",
    );
  }
}
