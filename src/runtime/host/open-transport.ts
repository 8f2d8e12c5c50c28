/** openTransport() opens the gRPC transport of a node that has a cluster. */
import { checkLimits, type ReplicaLimits } from "../../replica/options.ts";
import type { Logger } from "../../util/logger.ts";
import type { CheckedCluster } from "./cluster-options.ts";
import type { NodeHostOptions } from "./node-host.ts";

/** What openTransport() needs of a node's options. */
export interface TransportParts {
  /** Null when the node is alone and listens nowhere. */
  readonly cluster: CheckedCluster | null;
  readonly nodeId: string;
  readonly logger: Logger;
  readonly limits: ReplicaLimits | undefined;
}

/** Opens the transport; undefined without a cluster. @throws {InvalidArgumentError} for TLS files that are not fit. */
export async function openTransport({
  cluster,
  nodeId,
  logger,
  limits,
}: TransportParts): Promise<NodeHostOptions["cluster"]> {
  if (cluster === null) return undefined;
  const { frameBytesMax } = checkLimits(limits);
  const { tls, openWire } = cluster;
  if (openWire !== undefined) {
    const { openWireTransport } = await import("../../transport/node-transport.ts");
    const wire = await openWire({ nodeId });
    const transport = openWireTransport({ nodeId, wire, logger, settings: { frameBytesMax } });
    return { transport, options: cluster.options };
  }
  // gRPC and TLS are loaded here: a lone node needs neither.
  const { openGrpcTransport } = await import("../../transport/grpc-transport.ts");
  const transport = await openGrpcTransport({ nodeId, logger, tls, settings: { frameBytesMax } });
  return { transport, options: cluster.options };
}
