/**
 * TLS between nodes: the options, reading and validating the files, and detecting changes to them.
 *
 * Invariant: TLS fails closed. At startup, a missing, unreadable, expired or mismatched file is an
 * error. On a later reload, the previous files stay in use. There is no fallback to plaintext.
 */

import { createPrivateKey, X509Certificate } from "node:crypto";
import type { PeerCertificate, SecureContextOptions } from "node:tls";
import { errorMessage } from "../../../errors/base.ts";
import { InvalidArgumentError } from "../../../errors/index.ts";
import { readFile, stat } from "../../../util/system/files.ts";
import { type Duration, parseDuration } from "../../../util/text/duration.ts";
import { fileText } from "../../../util/text/file-text.ts";

/**
 * TLS settings of a cluster. The same certificate authorities sign the certificates of all nodes.
 */
export interface TlsOptions {
  /** Path of a PEM file with the certificates of the trusted certificate authorities. */
  readonly ca: string;
  /** Path of a PEM file with this node's certificate and any intermediate certificates. */
  readonly cert: string;
  /** Path of a PEM file with this node's private key, without a passphrase. */
  readonly key: string;
  /**
   * Whether connecting nodes must also present a certificate (mutual TLS). If not, any process that
   * reaches the port can join.
   * @defaultValue true
   */
  readonly mutual?: boolean | undefined;
  /** Name expected in the certificates of all nodes. @defaultValue the host of each address */
  readonly serverName?: string | undefined;
  /**
   * Whether to refuse a node whose id is not the common name (CN) of its certificate. Requires
   * `mutual`.
   * @defaultValue false
   */
  readonly verifyNodeId?: boolean | undefined;
  /**
   * Allowed cipher suites by their OpenSSL names, in order of preference. A TLS version without a
   * listed suite is disabled.
   * @defaultValue those of Node.js
   */
  readonly ciphers?: readonly string[] | undefined;
  /** Oldest TLS version that is allowed. @defaultValue "TLSv1.2" */
  readonly minVersion?: "TLSv1.2" | "TLSv1.3" | undefined;
  /** Interval between checks for changed files; 0 disables them. @defaultValue 10 s */
  readonly watchMs?: Duration | undefined;
}

/** An expired certificate in a file that also has valid ones. */
export interface ExpiredCertificate {
  readonly path: string;
  readonly subject: string;
  readonly validTo: string;
}

/** The validated contents of the files. */
export interface TlsMaterial {
  readonly context: SecureContextOptions;
  /**
   * Expired certificates found next to valid ones. They are not an error, because they may be
   * unused.
   */
  readonly expired: readonly ExpiredCertificate[];
  /** The node's chain, and the longest-lived authority that has signed it. */
  readonly inUse: readonly X509Certificate[];
  /** A fingerprint that changes when any of the files does. */
  readonly version: string;
}

const FILES = ["ca", "cert", "key"] as const;
const CERTIFICATES = /-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----[^-]*-----END \1-----/g;
const KNOWN_OPTIONS: ReadonlySet<string> = new Set([
  ...FILES,
  "mutual",
  "serverName",
  "verifyNodeId",
  "ciphers",
  "minVersion",
  "watchMs",
]);

/**
 * Checks the options, but not the files. @throws {InvalidArgumentError} naming the field and its
 * value.
 */
export function checkTlsOptions(options: TlsOptions): void {
  // Untyped callers can pass anything, including null, which must not be taken to mean "no TLS".
  const object: unknown = options;
  if (typeof object !== "object" || object === null) {
    throw new InvalidArgumentError({
      field: "tls",
      expected: 'an object with ca, cert and key, or "none"',
      found: formatValue(object),
    });
  }
  const entries = Object.entries(options) as [string, unknown][];
  for (const [name, value] of entries) {
    if (!KNOWN_OPTIONS.has(name))
      refuse(name, `one of ${[...KNOWN_OPTIONS].join(", ")}`, "an unknown option");
    if (
      (name === "mutual" || name === "verifyNodeId") &&
      value !== undefined &&
      typeof value !== "boolean"
    ) {
      refuse(name, "true or false", formatValue(value));
    }
  }
  for (const name of FILES) {
    const value: unknown = options[name];
    if (typeof value !== "string" || value === "") {
      refuse(name, "the path of a PEM file", value === undefined ? "nothing" : formatValue(value));
    }
  }
  const { serverName } = options;
  const isName: boolean =
    serverName === undefined || (typeof serverName === "string" && serverName !== "");
  if (!isName) refuse("serverName", "a name", formatValue(serverName));
  watchIntervalMs(options);
  if (options.verifyNodeId === true && options.mutual === false) {
    refuse("mutual", "true when verifyNodeId is set", "false");
  }
  protocolOptions(options);
}

/** Returns the interval between checks for changed files. @throws {InvalidArgumentError} */
export function watchIntervalMs({ watchMs = "10s" }: TlsOptions): number {
  // A number may exceed the longest duration, as in `Number.MAX_SAFE_INTEGER` for "never".
  if (Number.isSafeInteger(watchMs) && Number(watchMs) >= 0) return Number(watchMs);
  return parseDuration(watchMs, "tls.watchMs");
}

/**
 * Returns the versions and cipher suites in the form of node:tls.
 * @throws {InvalidArgumentError} for an unknown one.
 */
function protocolOptions(options: TlsOptions): SecureContextOptions {
  const { ciphers, minVersion = "TLSv1.2" } = options;
  if (!["TLSv1.2", "TLSv1.3"].includes(minVersion)) {
    refuse("minVersion", '"TLSv1.2" or "TLSv1.3"', formatValue(minVersion));
  }
  if (ciphers === undefined) return { minVersion };
  if (!Array.isArray(ciphers) || ciphers.length === 0) {
    refuse("ciphers", "a list of at least one cipher suite", formatValue(ciphers));
  }
  // OpenSSL skips unknown names silently.
  const known = loadTls().getCiphers();
  const names = Array.from(ciphers, (name: unknown, at) => {
    if (typeof name === "string" && known.includes(name.toLowerCase())) return name.toUpperCase();
    return refuse(
      `ciphers[${at}]`,
      "a cipher suite that tls.getCiphers() lists",
      formatValue(name),
    );
  });
  const hasTls13 = names.some((name) => name.startsWith("TLS_"));
  if (!hasTls13 && minVersion === "TLSv1.3") {
    refuse("ciphers", 'a TLS 1.3 suite when minVersion is "TLSv1.3"', names.join(", "));
  }
  // Without a listed TLS 1.3 suite, Node.js would negotiate TLS 1.3 with its default suites.
  return { ciphers: names.join(":"), minVersion, maxVersion: hasTls13 ? "TLSv1.3" : "TLSv1.2" };
}

/**
 * Returns the node id in a certificate: the common name of its subject. Returns "" if it has none,
 * or several.
 */
export function certifiedIdOf(certificate: Partial<PeerCertificate> | undefined): string {
  const name: unknown = certificate?.subject?.CN;
  return typeof name === "string" ? name : "";
}

/**
 * Reads and checks the files.
 *
 * @throws {InvalidArgumentError} naming `tls.ca`, `tls.cert` or `tls.key`, the path and what is
 * wrong with the file.
 */
export async function readTls(options: TlsOptions, nodeId: string): Promise<TlsMaterial> {
  const version = await tlsVersion(options);
  const ca = await readPem(options, "ca");
  const cert = await readPem(options, "cert");
  const key = await readPem(options, "key");
  const authorities = certificates(ca, "ca", options.ca);
  const chain = certificates(cert, "cert", options.cert);
  const [own] = chain;
  const trusted = authorities.filter(isValid);
  for (const [name, found, isUsable] of [
    ["ca", authorities[0], trusted.length > 0],
    ["cert", own, isValid(own)],
  ] as const) {
    if (isUsable) continue;
    refuse(name, "a valid certificate", `${options[name]}: expired at ${found.validTo}`);
  }
  if (!matchesKey(own, key, options.key)) {
    refuse(
      "key",
      `the private key of ${options.cert}`,
      `${options.key}: the key of another certificate`,
    );
  }
  const certifiedId = certifiedIdOf(own.toLegacyObject());
  if (options.verifyNodeId === true && certifiedId !== nodeId) {
    const expected = `a certificate with the common name ${JSON.stringify(nodeId)}, the id of this node`;
    refuse("cert", expected, `${options.cert}: ${JSON.stringify(certifiedId)}`);
  }
  const context: SecureContextOptions = {
    ca: trusted.map((one) => one.toString()),
    cert,
    key,
    ...protocolOptions(options),
  };
  try {
    loadTls().createSecureContext(context);
  } catch (cause) {
    const found = errorMessage(cause);
    throw new InvalidArgumentError(
      { field: "tls", expected: "files that match each other", found },
      { cause },
    );
  }
  const expired = [
    ...authorities.map((one) => [options.ca, one] as const),
    ...chain.map((one) => [options.cert, one] as const),
  ].filter(([, one]) => !isValid(one));
  const issuers = trusted
    .filter((authority) => chain.some((one) => one.checkIssued(authority)))
    .sort((one, other) => Date.parse(other.validTo) - Date.parse(one.validTo));
  return {
    context,
    version,
    inUse: [...chain.filter(isValid), ...issuers.slice(0, 1)],
    expired: expired.map(([path, { subject, validTo }]) => ({ path, subject, validTo })),
  };
}

/**
 * Returns a fingerprint that changes when any of the files does.
 * @throws {InvalidArgumentError} when one is missing.
 */
export async function tlsVersion(options: TlsOptions): Promise<string> {
  const parts: string[] = [];
  // Sequential, so that the error always names the first missing file.
  for (const name of FILES) {
    try {
      const { mtimeMs, size, ino } = await stat(options[name]);
      parts.push(`${mtimeMs}/${size}/${ino}`);
    } catch (cause) {
      unreadable(name, options[name], cause);
    }
  }
  return parts.join(" ");
}

/** Reads a file without its byte-order mark. */
async function readPem(options: TlsOptions, name: (typeof FILES)[number]): Promise<Buffer> {
  const path = options[name];
  const bytes = await readFile(path).catch((cause: unknown) => unreadable(name, path, cause));
  return Buffer.from(fileText(bytes, `tls.${name} (${path})`));
}

/**
 * Parses the certificates of a file. The first must be readable. Later unreadable ones are skipped:
 * OpenSSL does not trust them either.
 */
function certificates(
  pem: Buffer,
  name: string,
  path: string,
): readonly [X509Certificate, ...X509Certificate[]] {
  try {
    const [first = "", ...others] = pem.toString("latin1").match(CERTIFICATES) ?? [];
    return [new X509Certificate(first), ...others.flatMap(readable)];
  } catch (cause) {
    throw new InvalidArgumentError(
      { field: `tls.${name}`, expected: "a PEM file with a certificate", found: `${path}: none` },
      { cause },
    );
  }
}

function readable(pem: string): X509Certificate[] {
  try {
    return [new X509Certificate(pem)];
  } catch {
    return [];
  }
}

function isValid({ validTo }: X509Certificate): boolean {
  return Date.parse(validTo) > Date.now();
}

function matchesKey(own: X509Certificate, key: Buffer, path: string): boolean {
  try {
    return own.checkPrivateKey(createPrivateKey(key));
  } catch (cause) {
    throw new InvalidArgumentError(
      {
        field: "tls.key",
        expected: "a PEM file with a private key and no passphrase",
        found: `${path}: none`,
      },
      { cause },
    );
  }
}

function unreadable(name: string, path: string, cause: unknown): never {
  const why = Error.isError(cause) && "code" in cause ? String(cause.code) : String(cause);
  throw new InvalidArgumentError(
    { field: `tls.${name}`, expected: "a readable file", found: `${path}: ${why}` },
    { cause },
  );
}

/** Formats any value for an error message. */
function formatValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "number" || typeof value === "bigint") return `${value}`;
  if (value === null || typeof value === "boolean") return `${value}`;
  return typeof value;
}

function refuse(name: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field: `tls.${name}`, expected, found });
}

/** Every node loads this file to check its options, but only those that use TLS need the module. */
function loadTls(): typeof import("node:tls") {
  return process.getBuiltinModule("node:tls");
}
