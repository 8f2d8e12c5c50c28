/** A transport that exposes a node's promises to leaders: how long it will vote for no other node. */
import { NodeTransport, type NodeTransportOptions } from "../../../src/transport/node-transport.ts";
import type { GroupMessage } from "../../../src/transport/transport.ts";

/** Hears for how many ticks a node stands by another one. */
export type OnTold = (to: string, ticks: number) => void;

export class ToldTransport extends NodeTransport {
  readonly #onTold: OnTold;

  constructor(options: NodeTransportOptions, onTold: OnTold) {
    super(options);
    this.#onTold = onTold;
  }

  override send(nodeId: string, messages: readonly GroupMessage[]): void {
    for (const { message } of messages) {
      if (message.type === "heartbeatResponse") this.#onTold(nodeId, message.waitTicks);
    }
    super.send(nodeId, messages);
  }
}
