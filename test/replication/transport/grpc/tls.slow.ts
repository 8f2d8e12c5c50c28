// TLS fails closed. Method: black-box tests on real sockets: a client without a certificate, the
// bytes on the wire, and files that are missing, mismatched or changed.

import { X509Certificate } from "node:crypto";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ConnectionOptions, connect } from "node:tls";
import { fileURLToPath } from "node:url";
import { afterEach, describe, expect, test } from "vitest";
import { InvalidArgumentError } from "../../../../src/errors/index.ts";
import type { Transport } from "../../../../src/replication/transport/base/transport.ts";
import { openGrpcTransport } from "../../../../src/replication/transport/grpc/grpc-transport.ts";
import type { TlsOptions } from "../../../../src/replication/transport/grpc/tls.ts";
import { type Logger, silentLogger } from "../../../../src/util/base/logger.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { LONG_TIMEOUTS } from "../../../support/waiting.ts";
import { CLUSTER, introduce, messageOf, Proxy, Recorder, type TestNode } from "../peers/nets.ts";
import { TLS_FILES as files, tlsOf } from "./secured-nodes.ts";

const MARK = "a text that nobody else shall read";
const settings = { ...LONG_TIMEOUTS, redialMinMs: 5, redialMaxMs: 20 };
const cleanups: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

async function open(nodeId: string, tls?: TlsOptions, logger?: Logger): Promise<Transport> {
  const transport = await openGrpcTransport({ nodeId, tls, settings, logger });
  cleanups.push(() => transport.close());
  return transport;
}

interface Seen {
  readonly node: TestNode;
  readonly proxy: Proxy;
  /** Resolves when the condition holds; it is checked on every event of the node. */
  readonly until: (condition: () => boolean) => Promise<void>;
}

async function node(nodeId: string, tls?: TlsOptions): Promise<Seen> {
  const transport = await open(nodeId, tls);
  const { proxy, address } = await Proxy.open(await transport.listen());
  cleanups.push(() => proxy.close());
  let look = (): void => {};
  const recorder = new Recorder(() => look());
  transport.identify({ clusterId: CLUSTER, incarnation: 1 });
  transport.attach(recorder);
  transport.handle("echo", (payload) => Promise.resolve(payload));
  const until = (condition: () => boolean): Promise<void> =>
    new Promise((resolve) => {
      look = () => {
        if (condition()) resolve();
      };
      look();
    });
  return { node: { transport, recorder, address }, proxy, until };
}

/**
 * Connects with TLS but without gRPC, and reports whether the server sent data or closed the
 * connection.
 */
function visit(address: string, options: ConnectionOptions): Promise<"greeted" | "refused"> {
  return new Promise((resolve) => {
    const port = Number(address.split(":")[1]);
    const socket = connect({ host: "127.0.0.1", port, ALPNProtocols: ["h2"], ...options });
    const end = (seen: "greeted" | "refused"): void => {
      socket.destroy();
      resolve(seen);
    };
    socket.on("data", () => end("greeted"));
    socket.on("error", () => end("refused"));
    socket.on("close", () => end("refused"));
  });
}

function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

async function talk(tls?: (name: string) => TlsOptions): Promise<Seen[]> {
  const [a, b] = [await node("a", tls?.("a")), await node("b", tls?.("b"))];
  introduce(a.node, b.node);
  await Promise.all(
    [a, b].map(({ until, node: { recorder } }) => until(() => recorder.up.length > 0)),
  );
  a.node.transport.send("b", [messageOf({ type: "heartbeat", to: 2, context: bytesOf(MARK) })]);
  await b.until(() => b.node.recorder.received.length === 1);
  const answer = await a.node.transport.call("b", "echo", { payload: bytesOf(MARK) });
  expect(new TextDecoder().decode(answer)).toBe(MARK);
  b.node.recorder.takeSnapshot = async ({ chunks }) => {
    for await (const part of chunks) expect(new TextDecoder().decode(part)).toBe(MARK);
  };
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    yield await Promise.resolve(bytesOf(MARK));
  };
  await a.node.transport.sendSnapshot("b", { header: bytesOf(MARK), chunks: chunks() });
  return [a, b];
}

function seenOnTheWire(seen: readonly Seen[], text: string): boolean {
  return seen.some(({ proxy }) => Buffer.concat(proxy.seen).includes(text));
}

describe("TLS between nodes", () => {
  test("frames, calls and snapshots are delivered, and are not readable on the wire", async () => {
    const plain = await talk();
    expect(seenOnTheWire(plain, MARK)).toBe(true);
    const secret = await talk(tlsOf);
    expect(seenOnTheWire(secret, MARK)).toBe(false);
    expect(seenOnTheWire(secret, CLUSTER)).toBe(false);
  });

  test("a client without a certificate, or with one from an unknown authority, is refused", async () => {
    const a = await open("a", tlsOf("a"));
    const address = await a.listen();
    const ca = readFileSync(`${files}ca.pem`);
    const pair = (name: string): ConnectionOptions => ({
      ca,
      cert: readFileSync(`${files}${name}.pem`),
      key: readFileSync(`${files}${name}.key`),
    });
    expect(await visit(address, { ca })).toBe("refused");
    expect(await visit(address, { ca, maxVersion: "TLSv1.2" })).toBe("refused");
    expect(await visit(address, pair("stranger"))).toBe("refused");
    expect(await visit(address, pair("expired"))).toBe("refused");
    expect(await visit(address, pair("b"))).toBe("greeted");
  });

  test("without mutual TLS a client needs no certificate, and still verifies the server", async () => {
    const a = await open("a", tlsOf("a", { mutual: false }));
    const address = await a.listen();
    expect(await visit(address, { ca: readFileSync(`${files}ca.pem`) })).toBe("greeted");
    a.handle("echo", (payload) => Promise.resolve(payload));
    const b = await open("b", tlsOf("b", { mutual: false }));
    expect(await b.call({ address }, "echo", { payload: bytesOf("x") })).toEqual(bytesOf("x"));
    const c = await open("c", tlsOf("b", { mutual: false, ca: `${files}other-ca.pem` }));
    await expect(c.call({ address }, "echo", { payload: bytesOf("x") })).rejects.toMatchObject({
      code: "ERR_PEER_UNREACHABLE",
      maybeDelivered: false,
    });
  });

  test.each([
    { what: "plain text to TLS", caller: undefined, answerer: tlsOf("b"), reason: "only one side" },
    { what: "TLS to plain text", caller: tlsOf("a"), answerer: undefined, reason: "wrong version" },
    {
      what: "a stranger's certificate",
      caller: tlsOf("stranger"),
      answerer: tlsOf("b"),
      reason: "does not accept this node's certificate",
    },
    {
      what: "a server with a stranger's",
      caller: tlsOf("a"),
      answerer: tlsOf("stranger"),
      reason: "unable to verify the first certificate",
    },
    {
      what: "a certificate for another name",
      caller: tlsOf("a"),
      answerer: tlsOf("named"),
      reason: "does not match certificate's altnames",
    },
  ])(
    "$what reaches no peer, reports why, and never falls back to plaintext",
    async ({ caller, answerer, reason }) => {
      const a = await open("a", caller);
      const b = await node("b", answerer);
      const call = a.call({ address: b.node.address }, "echo", { payload: bytesOf(MARK) });
      await expect(call).rejects.toMatchObject({
        code: "ERR_PEER_UNREACHABLE",
        cause: { message: expect.stringContaining(reason) },
      });
      // Only a caller configured without TLS sends plaintext; no node falls back to it.
      if (caller !== undefined) expect(seenOnTheWire([b], MARK)).toBe(false);
    },
  );

  test("serverName is the name that certificates are checked against, whatever the address", async () => {
    const serverName = "cluster.test";
    const a = await open("a", tlsOf("named", { serverName }));
    const b = await node("b", tlsOf("named", { serverName }));
    const call = a.call({ address: b.node.address }, "echo", { payload: bytesOf("x") });
    expect(await call).toEqual(bytesOf("x"));
  });
});

describe("TLS options", () => {
  const garbage = fileURLToPath(import.meta.url);

  test.each([
    {
      field: "tls.cert",
      tls: { ...tlsOf("a"), cert: `${files}none.pem` },
      found: /none\.pem: ENOENT/,
    },
    { field: "tls.key", tls: { ...tlsOf("a"), key: files }, found: /EISDIR/ },
    { field: "tls.ca", tls: { ...tlsOf("a"), ca: garbage }, found: /with a certificate/ },
    { field: "tls.cert", tls: { ...tlsOf("a"), cert: garbage }, found: /with a certificate/ },
    { field: "tls.key", tls: { ...tlsOf("a"), key: garbage }, found: /private key/ },
    { field: "tls.key", tls: { ...tlsOf("a"), key: tlsOf("b").key }, found: /another certificate/ },
    { field: "tls.cert", tls: tlsOf("expired"), found: /expired at/ },
    { field: "tls.key", tls: { ca: "ca", cert: "cert" }, found: /got nothing/ },
    { field: "tls.ca", tls: { ...tlsOf("a"), ca: "" }, found: /path of a PEM file/ },
    { field: "tls.mutual", tls: { ...tlsOf("a"), mutual: "no" }, found: /got "no"/ },
    { field: "tls.watchMs", tls: { ...tlsOf("a"), watchMs: -1 }, found: /got -1/ },
    { field: "tls.serverName", tls: { ...tlsOf("a"), serverName: "" }, found: /a name/ },
    { field: "tls.certificate", tls: { ...tlsOf("a"), certificate: "x" }, found: /unknown option/ },
  ])("$field that cannot be honoured is an error at startup: $found", async (row) => {
    const opening = open("a", row.tls as TlsOptions);
    await expect(opening).rejects.toBeInstanceOf(InvalidArgumentError);
    await expect(opening).rejects.toMatchObject({ field: row.field });
    await expect(opening).rejects.toThrow(row.found);
  });
});

describe("TLS files in common formats", () => {
  /** Files of its own for a node, made of those of another by `change`. */
  function copies(
    change: (bytes: Buffer) => Uint8Array,
    more: Partial<TlsOptions> = {},
  ): TlsOptions {
    const directory = temporaryDirectory();
    const from: TlsOptions = { ...tlsOf("a"), ...more };
    const copy = (name: "ca" | "cert" | "key"): string => {
      const path = join(directory, name);
      writeFileSync(path, change(readFileSync(from[name])));
      return path;
    };
    return { ca: copy("ca"), cert: copy("cert"), key: copy("key") };
  }

  async function expectReached(tls: TlsOptions, logger?: Logger): Promise<void> {
    const a = await open("a", tls, logger);
    const b = await open("b", tlsOf("b"));
    b.handle("echo", (payload) => Promise.resolve(payload));
    const target = { address: await b.listen() };
    expect(await a.call(target, "echo", { payload: bytesOf("x") })).toEqual(bytesOf("x"));
  }

  const text = (bytes: Buffer): string => bytes.toString("latin1");
  test.each<[string, (bytes: Buffer) => Uint8Array]>([
    ["a byte-order mark", (bytes) => Buffer.from(`\ufeff${text(bytes)}`)],
    ["lines that end as on Windows", (bytes) => Buffer.from(text(bytes).replaceAll("\n", "\r\n"))],
    ["words before them", (bytes) => Buffer.concat([Buffer.from("Größe: klein\n"), bytes])],
  ])("are read with %s", async (_what, change) => {
    await expectReached(copies(change));
  });

  test("are refused in UTF-16, with the file and the remedy", async () => {
    const tls = copies((bytes) => Buffer.from(`\ufeff${text(bytes)}`, "utf16le"));
    await expect(open("a", tls)).rejects.toThrow(/tls\.(\w+) \(.*\1\) .*Save it as UTF-8/);
  });

  test("may contain expired authorities next to a valid one, with a warning", async () => {
    const lines: LogLine[] = [];
    const expired = readFileSync(`${files}expired.pem`);
    const bundle = copies((bytes) => Buffer.concat([expired, bytes]));
    await expectReached({ ...tlsOf("a"), ca: bundle.ca }, recordingLogger(lines));
    expect(lines.filter(({ level }) => level === "warn")).toEqual([
      expect.objectContaining({
        message: "one of the certificates in a TLS file has expired",
        fields: expect.objectContaining({ path: bundle.ca, subject: "CN=expired" }),
      }),
    ]);
    const none = open("c", { ...tlsOf("a"), ca: `${files}expired.pem` });
    await expect(none).rejects.toThrow(/tls\.ca .*expired at/);
  });
});

describe("TLS files that change", () => {
  interface Place {
    readonly tls: TlsOptions;
    readonly put: (name: string) => void;
  }

  function place(more: Partial<TlsOptions> = {}): Place {
    const directory = temporaryDirectory();
    const tls = {
      ca: join(directory, "ca.pem"),
      cert: join(directory, "node.pem"),
      key: join(directory, "node.key"),
      ...more,
    };
    const put = (name: string): void => {
      copyFileSync(`${files}ca.pem`, tls.ca);
      copyFileSync(`${files}${name}.pem`, tls.cert);
      copyFileSync(`${files}${name}.key`, tls.key);
    };
    put("a");
    return { tls, put };
  }

  /** The subject of the certificate that a server shows. */
  function shown(address: string): Promise<string> {
    return new Promise((resolve, reject) => {
      const port = Number(address.split(":")[1]);
      const { ca, cert, key } = {
        ca: readFileSync(`${files}ca.pem`),
        cert: readFileSync(`${files}b.pem`),
        key: readFileSync(`${files}b.key`),
      };
      const socket = connect({ host: "127.0.0.1", port, ca, cert, key, ALPNProtocols: ["h2"] });
      socket.on("error", reject);
      socket.on("secureConnect", () => {
        const { raw } = socket.getPeerCertificate();
        socket.destroy();
        resolve(new X509Certificate(raw).subject);
      });
    });
  }

  test("reload uses new files for new connections on both sides, and keeps the old ones if the new are invalid", async () => {
    const { tls, put } = place({ watchMs: 0 });
    const a = await open("a", tls);
    const address = await a.listen();
    expect(await shown(address)).toBe("CN=a");
    put("a-renewed");
    expect(await shown(address)).toBe("CN=a");
    await a.reload();
    expect(await shown(address)).toBe("CN=a-renewed");
    const b = await open("b", tlsOf("b"));
    b.handle("echo", (payload) => Promise.resolve(payload));
    const target = { address: await b.listen() };
    expect(await a.call(target, "echo", { payload: bytesOf("x") })).toEqual(bytesOf("x"));
    writeFileSync(tls.key, "nothing");
    await expect(a.reload()).rejects.toMatchObject({ field: "tls.key" });
    expect(await shown(address)).toBe("CN=a-renewed");
  });

  test("changed files are detected, and invalid files are reported and not used", async () => {
    const { tls, put } = place({ watchMs: "5ms" });
    const waiting: { message: string; resolve: () => void }[] = [];
    const receive = (_fields: object, message: string): void => {
      for (const one of waiting) if (one.message === message) one.resolve();
    };
    const output = (message: string): Promise<void> =>
      new Promise((resolve) => {
        waiting.push({ message, resolve });
      });
    const logger: Logger = { ...silentLogger, info: receive, error: receive, child: () => logger };
    const a = await open("a", tls, logger);
    const address = await a.listen();
    const bad = output("the changed TLS files are invalid; keeping the previous ones");
    writeFileSync(tls.cert, "nothing");
    await bad;
    expect(await shown(address)).toBe("CN=a");
    const good = output("TLS files reloaded");
    put("a-renewed");
    await good;
    expect(await shown(address)).toBe("CN=a-renewed");
  });
});
