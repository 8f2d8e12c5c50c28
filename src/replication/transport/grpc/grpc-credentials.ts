/**
 * Credentials for gRPC clients and servers: plaintext, a shared secret, or TLS from files that are
 * reloaded when they change.
 */
import { isIP } from "node:net";
import { checkServerIdentity, createSecureContext, type SecureContextOptions } from "node:tls";
import { ChannelCredentials, type ChannelOptions, ServerCredentials } from "@grpc/grpc-js";
import { invariant } from "../../../util/base/assert.ts";
import type { Logger } from "../../../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../../../util/system/scheduler.ts";
import { parseAddress } from "../base/address.ts";
import { type CertificateExpiry, ExpiryWatch } from "./certificate-expiry.ts";
import { SecretChannelCredentials, SecretServerCredentials } from "./secret-credentials.ts";
import {
  certifiedIdOf,
  checkTlsOptions,
  readTls,
  type TlsMaterial,
  type TlsOptions,
  tlsVersion,
  watchIntervalMs,
} from "./tls.ts";

/**
 * TLS server name (SNI) sent to IP addresses. RFC 6066 does not allow an IP address there, and Node
 * warns about one.
 */
const IP_SERVER_NAME = "node.raftwork.invalid";

/** Credentials and options for a channel. */
interface ChannelParts {
  readonly credentials: ChannelCredentials;
  readonly options?: ChannelOptions | undefined;
  /** See DialledConnection.certifiedId. */
  readonly certifiedId?: Promise<string> | undefined;
}

export interface GrpcCredentialsOptions {
  readonly nodeId: string;
  /** Certificates; null for `secret` or plaintext. */
  readonly tls: TlsOptions | null;
  /** The secret that all nodes share. @defaultValue none */
  readonly secret?: string | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** Called with the certificates in use, whenever the files are loaded. */
  readonly onCertificates?: ((certificates: readonly CertificateExpiry[]) => void) | undefined;
}

/** Credentials of one node. */
export class GrpcCredentials {
  readonly #options: GrpcCredentialsOptions;
  #material: TlsMaterial | null;
  #server: ReloadableCredentials | null = null;
  #timer: TimerHandle | null = null;
  #expiry: ExpiryWatch | null = null;
  #isClosed = false;

  private constructor(options: GrpcCredentialsOptions, material: TlsMaterial | null) {
    this.#options = options;
    this.#material = material;
    this.#watch();
    if (material !== null) this.#watchExpiry(material);
  }

  /** @throws {InvalidArgumentError} when the TLS options or files are invalid. */
  static async open(options: GrpcCredentialsOptions): Promise<GrpcCredentials> {
    const { tls } = options;
    if (tls === null) return new GrpcCredentials(options, null);
    checkTlsOptions(tls);
    return new GrpcCredentials(options, await readTlsAndWarn(tls, options));
  }

  /** Returns the server credentials. They are updated when the files are reloaded. */
  server(): ServerCredentials {
    const { tls, secret } = this.#options;
    if (secret !== undefined) return new SecretServerCredentials(secret);
    if (tls === null) return ServerCredentials.createInsecure();
    invariant(this.#material !== null, "TLS is enabled but no files are loaded");
    this.#server = new ReloadableCredentials(this.#material.context, tls.mutual ?? true);
    return this.#server;
  }

  /** Returns the credentials for one connection, from the most recently loaded files. */
  channel(address: string): ChannelParts {
    const { tls, secret } = this.#options;
    if (secret !== undefined) return { credentials: new SecretChannelCredentials(secret) };
    if (tls === null) return { credentials: ChannelCredentials.createInsecure() };
    invariant(this.#material !== null, "TLS is enabled but no files are loaded");
    const { host } = parseAddress(address, "address");
    const { serverName } = tls;
    const isMutual = tls.mutual ?? true;
    const { cert, key, ...anonymous } = this.#material.context;
    const context = createSecureContext(isMutual ? { ...anonymous, cert, key } : anonymous);
    const server = tls.verifyNodeId === true ? new CertifiedServer() : null;
    const credentials = ChannelCredentials.createFromSecureContext(context, {
      checkServerIdentity: (_sent, found) =>
        checkServerIdentity(serverName ?? host, found) ?? server?.check(certifiedIdOf(found)),
    });
    const sent = serverName ?? (isIP(host) === 0 ? host : IP_SERVER_NAME);
    const options = { "grpc.ssl_target_name_override": sent };
    return { credentials, options, certifiedId: server?.id };
  }

  /**
   * Reloads the files.
   * @throws {InvalidArgumentError} when they are invalid; the previous ones stay in use.
   */
  async reload(): Promise<void> {
    const { tls, logger } = this.#options;
    if (tls === null) return;
    const material = await readTlsAndWarn(tls, this.#options);
    if (this.#isClosed) return;
    this.#material = material;
    this.#server?.update(material.context);
    this.#watchExpiry(material);
    logger.info({ cert: tls.cert }, "TLS files reloaded");
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    this.#expiry?.close();
  }

  #watchExpiry({ inUse }: TlsMaterial): void {
    this.#expiry?.close();
    this.#expiry = new ExpiryWatch(inUse, { ...this.#options, option: "cluster.tls" });
    this.#options.onCertificates?.(this.#expiry.certificates);
  }

  #watch(): void {
    const { tls, scheduler, logger } = this.#options;
    const watchMs = tls === null ? 0 : watchIntervalMs(tls);
    if (tls === null || watchMs === 0 || this.#isClosed) return;
    this.#timer = scheduler.setTimeout(() => {
      this.#reloadIfChanged(tls)
        .catch((error: unknown) => {
          logger.error(
            { err: error },
            "the changed TLS files are invalid; keeping the previous ones",
          );
        })
        .finally(() => this.#watch());
    }, watchMs);
  }

  async #reloadIfChanged(tls: TlsOptions): Promise<void> {
    const version = await tlsVersion(tls);
    if (version !== this.#material?.version && !this.#isClosed) await this.reload();
  }
}

async function readTlsAndWarn(
  tls: TlsOptions,
  { nodeId, logger }: GrpcCredentialsOptions,
): Promise<TlsMaterial> {
  const material = await readTls(tls, nodeId);
  for (const certificate of material.expired) {
    logger.warn(certificate, "one of the certificates in a TLS file has expired");
  }
  return material;
}

/**
 * The node id in the certificate of a channel's server. A channel reconnects by itself, so later
 * handshakes must have the first one's id.
 */
class CertifiedServer {
  #first: string | null = null;
  #resolve: (id: string) => void = () => {};
  readonly id = new Promise<string>((resolve) => {
    this.#resolve = resolve;
  });

  check(id: string): Error | undefined {
    this.#first ??= id;
    this.#resolve(this.#first);
    return id === this.#first
      ? undefined
      : new Error("the certificate at this address has another node id now");
  }
}

/** Credentials of a server whose certificates can change while it listens. */
class ReloadableCredentials extends ServerCredentials {
  constructor(context: SecureContextOptions, isMutual: boolean) {
    super({ requestCert: isMutual, rejectUnauthorized: isMutual }, context);
  }

  update(context: SecureContextOptions): void {
    this.updateSecureContextOptions(context);
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}

type Create = ChannelCredentials["_createSecureConnector"];

/**
 * ClosableCredentials wraps channel credentials so that a closed channel never reconnects.
 *
 * In @grpc/grpc-js, a channel that is closed during its backoff still connects when the backoff
 * ends, and retries until it succeeds. That connection leaks for as long as both processes run. The
 * workaround uses the connector, which the channel consults before every attempt and destroys on
 * close.
 */
export class ClosableCredentials extends ChannelCredentials {
  readonly #inner: ChannelCredentials;

  constructor(inner: ChannelCredentials) {
    super();
    this.#inner = inner;
  }

  override _isSecure(): boolean {
    return this.#inner._isSecure();
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(...args: Parameters<Create>): ReturnType<Create> {
    const inner = this.#inner._createSecureConnector(...args);
    let isDestroyed = false;
    return {
      connect: (socket) => inner.connect(socket),
      waitForReady: async () => {
        if (isDestroyed) throw new Error("the channel was closed");
        await inner.waitForReady();
      },
      getCallCredentials: () => inner.getCallCredentials(),
      destroy: () => {
        isDestroyed = true;
        inner.destroy();
      },
    };
  }
}
