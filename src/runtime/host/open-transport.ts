/** openTransport() opens the transport of a cluster node: gRPC or a custom one. */
import { checkLimits, type ReplicaLimits } from "../../replication/replica/options.ts";
import type { CertificateExpiry } from "../../replication/transport/grpc/certificate-expiry.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { CheckedCluster } from "../options/cluster-options.ts";
import type { NodeHostOptions } from "./node-host.ts";

export interface TransportParts {
  /** Null for a standalone node. */
  readonly cluster: CheckedCluster | null;
  readonly nodeId: string;
  readonly logger: Logger;
  readonly limits: ReplicaLimits | undefined;
  /** When aborted, a gRPC transport stops listening and destroys its accepted connections. */
  readonly abortSignal?: AbortSignal;
}

/**
 * Opens the transport; returns undefined without a cluster.
 * @throws {InvalidArgumentError} for unusable TLS files.
 */
export async function openTransport({
  cluster,
  nodeId,
  logger,
  limits,
  abortSignal,
}: TransportParts): Promise<NodeHostOptions["cluster"]> {
  if (cluster === null) return undefined;
  const { ClusterNode } = await import("../../cluster/cluster-node.ts");
  const { frameBytesMax } = checkLimits(limits);
  const { tls, secret, compression, openWire } = cluster;
  if (openWire !== undefined) {
    const { openWireTransport } = await import(
      "../../replication/transport/peers/node-transport.ts"
    );
    const wire = await openWire({ nodeId });
    const transport = openWireTransport({ nodeId, wire, logger, settings: { frameBytesMax } });
    return { ClusterNode, transport, options: cluster.options };
  }
  // Load gRPC and TLS lazily, because a standalone node needs neither.
  const { openGrpcTransport } = await import("../../replication/transport/grpc/grpc-transport.ts");
  let certificates: readonly CertificateExpiry[] = [];
  const transport = await openGrpcTransport({
    onCertificates: (loaded) => (certificates = loaded),
    nodeId,
    logger,
    tls,
    secret,
    compression,
    abortSignal,
    settings: { frameBytesMax },
  });
  return { ClusterNode, transport, options: cluster.options, certificates: () => certificates };
}
