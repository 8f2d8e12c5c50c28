/** StepLink carries what leaders and the nodes that run steps for them tell each other. */
import type { Members } from "../../model/members.ts";

/** What is told: `steps` goes from a leader to a node, `stepReports` back. */
export type StepMethod = "steps" | "stepReports";

/** What became of a message. */
export type StepLinkAnswer =
  | { readonly type: "answered"; readonly payload: Uint8Array }
  /** Nobody there has seen it. */
  | { readonly type: "unreached" }
  /** The node there is of a version that runs no steps for others. */
  | { readonly type: "tooOld" }
  /** It may have been taken, or may yet be. */
  | { readonly type: "unclear" };

/** Carries messages about steps. */
export interface StepLink {
  /** Gives a message to the node of a replica and resolves with its answer, after 2 s at the latest; never rejects. */
  ask(replicaId: number, method: StepMethod, payload: Uint8Array): Promise<StepLinkAnswer>;
}

/** Takes what comes from other nodes. */
export interface StepDoor {
  /** Takes assignments and answers them. @throws {MalformedBytesError} */
  assigned(payload: Uint8Array): Promise<Uint8Array>;
  /** Takes reports and answers them. @throws {MalformedBytesError} */
  reported(payload: Uint8Array): Promise<Uint8Array>;
  /** The node of a replica is gone, or nothing has been heard of it for too long. */
  nodeLost(replicaId: number): void;
}

/** What a group needs so that steps run on any node. */
export interface StepDependencies {
  readonly link: StepLink;
  /** Random bytes of this process. */
  readonly life: Uint8Array;
  readonly members: () => Members;
  /** The replica of this node, while it leads. */
  readonly replicaId: () => number;
  readonly appliedIndex: () => number;
  /** Resolves when everything through an index is applied here. */
  readonly appliedThrough: (index: number) => Promise<void>;
}

/** A link by which a node reaches itself, too, without the network: as a leader it may wait for what it does for the one before. */
export function linkWithItself(
  link: StepLink,
  isItself: (replicaId: number) => boolean,
  door: () => Pick<StepDoor, "assigned" | "reported">,
): StepLink {
  return {
    ask: async (replicaId, method, payload) => {
      if (!isItself(replicaId)) return link.ask(replicaId, method, payload);
      const own = door();
      const answer = method === "steps" ? own.assigned(payload) : own.reported(payload);
      return { type: "answered", payload: await answer };
    },
  };
}
