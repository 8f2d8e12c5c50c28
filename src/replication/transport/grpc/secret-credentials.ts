/**
 * Credentials from the secret that all nodes share: TLS 1.3 with a pre-shared key. Both sides prove
 * that they have the key, and each connection has keys of its own.
 */
import { hkdfSync } from "node:crypto";
import { once } from "node:events";
import type { Socket } from "node:net";
import { type ConnectionOptions, connect, createSecureContext } from "node:tls";
import { CallCredentials, ChannelCredentials, ServerCredentials } from "@grpc/grpc-js";

/** A key that a callback supplies works only with the suites that hash with SHA-256. */
const PROTOCOL = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const;

/** Nodes of different versions must derive the same key. */
function keyOf(secret: string): Buffer {
  return Buffer.from(hkdfSync("sha256", secret, "", "raftwork cluster", 32));
}

/** Accepts the nodes that have the secret. With no certificate, no other handshake can succeed. */
export class SecretServerCredentials extends ServerCredentials {
  constructor(secret: string) {
    const key = keyOf(secret);
    super({ pskCallback: () => key }, PROTOCOL);
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}

type Connector = ReturnType<ChannelCredentials["_createSecureConnector"]>;

/** Connects to the nodes that have the secret. */
export class SecretChannelCredentials extends ChannelCredentials {
  readonly #options: ConnectionOptions;

  constructor(secret: string) {
    super();
    const psk = keyOf(secret);
    this.#options = {
      ALPNProtocols: ["h2"],
      pskCallback: () => ({ psk, identity: "raftwork" }),
      // A server may ignore the key and show a certificate instead. No authority is trusted, even
      // if NODE_TLS_REJECT_UNAUTHORIZED turns the check off for the rest of the process.
      secureContext: createSecureContext({ ...PROTOCOL, ca: [] }),
      rejectUnauthorized: true,
    };
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(): Connector {
    return {
      connect: (socket) => this.#connect(socket),
      waitForReady: () => Promise.resolve(),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => {},
    };
  }

  async #connect(socket: Socket): ReturnType<Connector["connect"]> {
    // The connection can break before HTTP/2 listens for its errors.
    const secured = connect({ ...this.#options, socket }).on("error", () => {});
    try {
      await once(secured, "secureConnect");
      return { socket: secured, secure: true };
    } catch (cause) {
      const { code, syscall } = cause as NodeJS.ErrnoException;
      if (syscall !== undefined || code === "ECONNRESET") throw cause;
      throw new Error(`it has another cluster.secret, or none (${code})`, { cause });
    }
  }
}
