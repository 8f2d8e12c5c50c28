/** Options of `serve`, and their checks. */
import { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { describeValue, oneOf, optionsObject } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { Role } from "./answers.ts";
import type { MetricsRegistry } from "./metrics.ts";
import { ROLES } from "./tokens.ts";

/** Somebody who calls, as a function of the user's own has found. */
export interface KnownCaller {
  /** For the audit log and the page. */
  readonly name: string;
  readonly role: Role;
}

/** Who may call, and what for. */
export interface AuthOptions {
  /**
   * YAML file with the tokens: name, role and SHA-256 of each. `raftwork token create` makes a token
   * and its line. It is read again when it changes.
   */
  readonly tokensFile?: string | undefined;
  /** Callers by the name (CN) in their certificate; needs `tls.clients`. */
  readonly clients?: readonly KnownCaller[] | undefined;
  /**
   * Role of callers who name nobody. "none" alone, without any other way to sign in, leaves the
   * probes. @defaultValue "none"
   */
  readonly anonymous?: Role | "none" | undefined;
  /**
   * Says who sends a request, by a login or a JWT of your own; null for one that it does not know,
   * who may still have a token.
   */
  readonly authenticate?:
    | ((request: Request) => KnownCaller | null | Promise<KnownCaller | null>)
    | undefined;
}

/** TLS of the server: contents of PEM files, not paths. */
export interface ServeTlsOptions {
  readonly cert: string | Uint8Array;
  readonly key: string | Uint8Array;
  /** Authority of the certificates of clients. Never that of the cluster's nodes. */
  readonly ca?: string | Uint8Array | undefined;
  /** Whether clients show a certificate. @defaultValue "none" */
  readonly clients?: "none" | "optional" | "required" | undefined;
}

/** Options of `serve`. */
export interface ServeOptions {
  /**
   * Address to listen at. Any other than one of this machine alone needs `auth` and `tls`.
   * @defaultValue "127.0.0.1"
   */
  readonly host?: string | undefined;
  /**
   * Port to listen at; 0 for any free one. @defaultValue 7480, or the next free one of the ten from
   * there on
   */
  readonly port?: number | undefined;
  /**
   * False opens no port: requests come by `fetch` and `handler` alone. @defaultValue true
   */
  readonly listen?: boolean | undefined;
  /** Path below which everything is served, such as `/raftwork`. @defaultValue "/" */
  readonly basePath?: string | undefined;
  /** Address at which people reach the page, behind a proxy. @defaultValue that of the server */
  readonly publicUrl?: string | undefined;
  /** `terminatedElsewhere`: a proxy in front speaks TLS. @defaultValue none: plain HTTP */
  readonly tls?: ServeTlsOptions | "terminatedElsewhere" | undefined;
  /** @defaultValue none: who calls from this machine may do everything */
  readonly auth?: AuthOptions | undefined;
  /**
   * `hidden`: nobody below admin sees inputs, results and variables. @defaultValue "shown"
   */
  readonly values?: "shown" | "hidden" | undefined;
  /** False serves the API without the page. @defaultValue true */
  readonly dashboard?: boolean | undefined;
  readonly metrics?: MetricsOptions | undefined;
}

/** Where figures go. */
export interface MetricsOptions {
  /** A registry of prom-client of your own, that gets ours, too. @defaultValue one of the server's */
  readonly registry?: MetricsRegistry | undefined;
  /** True answers `/metrics` to everybody. @defaultValue false */
  readonly anonymous?: boolean | undefined;
}

/** The same, checked and complete. */
export interface CheckedOptions {
  readonly host: string;
  readonly port: number;
  readonly isPortGiven: boolean;
  readonly listen: boolean;
  readonly basePath: string;
  readonly publicUrl: URL | null;
  readonly tls: ServeTlsOptions | "terminatedElsewhere" | null;
  readonly auth: AuthOptions | null;
  readonly values: "shown" | "hidden";
  readonly dashboard: boolean;
  readonly metrics: MetricsOptions;
}

const KNOWN = [
  "host",
  "port",
  "listen",
  "basePath",
  "publicUrl",
  "tls",
  "auth",
  "values",
  "dashboard",
  "metrics",
];
const PORT_DEFAULT = 7480;
const PORT_MAX = 65_535;
const LOOPBACK = /^(localhost|127(\.\d{1,3}){3}|::1)$/;
const BASE_PATH = /^(\/|(\/[\w.~-]+)+)$/;

/** @throws {InvalidArgumentError} naming the option. */
export function checkServeOptions(options: ServeOptions | undefined): CheckedOptions {
  const given = optionsObject("serve", options, { known: KNOWN });
  const { host = "127.0.0.1", port = PORT_DEFAULT, basePath = "/", tls = null } = given;
  if (typeof host !== "string" || host === "") refuse("host", "an address", host);
  if (!(Number.isInteger(port) && port >= 0 && port <= PORT_MAX)) {
    refuse("port", `a whole number of 0 to ${PORT_MAX}`, port);
  }
  if (typeof basePath !== "string" || !BASE_PATH.test(basePath)) {
    refuse("basePath", 'a path such as "/raftwork", without a slash at its end', basePath);
  }
  const checked = {
    host,
    port,
    isPortGiven: given.port !== undefined,
    listen: checkSwitch("listen", given.listen),
    basePath,
    publicUrl: checkUrl(given.publicUrl),
    tls: checkTls(tls),
    auth: checkAuth(given.auth, tls),
    values: oneOf("serve.values", given.values, ["shown", "hidden"]),
    dashboard: checkSwitch("dashboard", given.dashboard),
    metrics: checkMetrics(given.metrics),
  };
  if (checked.listen && !LOOPBACK.test(host)) checkOpenHost(checked);
  return checked;
}

/** Whoever can reach the server from elsewhere has to say who they are, and nobody may overhear it. */
function checkOpenHost({ auth, tls, host }: CheckedOptions): void {
  const where = `where others than this machine can call (host ${JSON.stringify(host)})`;
  const { tokensFile, clients, authenticate, anonymous = "none" } = auth ?? {};
  if (tokensFile === undefined && clients === undefined && authenticate === undefined) {
    // Probes are answered, and nobody has a secret that could be overheard.
    if (auth?.anonymous === "none") return;
    refuse("auth", `tokensFile, clients or authenticate ${where}`, auth ?? undefined);
  }
  if (anonymous === "operate" || anonymous === "admin") {
    refuse("auth.anonymous", `"none", "metrics" or "read" ${where}`, anonymous);
  }
  if (tls === null) refuse("tls", `cert and key, or "terminatedElsewhere", ${where}`, undefined);
}

function checkUrl(given: string | undefined): URL | null {
  if (given === undefined) return null;
  const url = typeof given === "string" && URL.canParse(given) ? new URL(given) : null;
  if (url !== null && /^https?:$/.test(url.protocol)) return url;
  return refuse("publicUrl", "an address such as https://flows.example.com/", given);
}

function checkTls(given: ServeOptions["tls"] | null): CheckedOptions["tls"] {
  if (given === null || given === undefined) return null;
  if (given === "terminatedElsewhere") return given;
  const tls = optionsObject("serve.tls", given, { known: ["cert", "key", "ca", "clients"] });
  for (const name of ["cert", "key"] as const) {
    if (!isPem(tls[name])) refuse(`tls.${name}`, "the contents of a PEM file", tls[name]);
  }
  const clients = oneOf("serve.tls.clients", tls.clients, ["none", "optional", "required"]);
  if (clients !== "none" && !isPem(tls.ca)) {
    refuse("tls.ca", "the contents of a PEM file: clients show certificates", tls.ca);
  }
  checkPair(tls);
  return { ...tls, clients };
}

/** The contents of a PEM file as node:tls takes them. */
export function asPem(given: string | Uint8Array | undefined): string | Buffer | undefined {
  return given instanceof Uint8Array ? Buffer.from(given) : given;
}

/** What Node says of files that it cannot use, it says without the name of the option. */
function checkPair({ cert, key }: ServeTlsOptions): void {
  try {
    createSecureContext({ cert: asPem(cert), key: asPem(key) });
  } catch (cause) {
    const found = cause instanceof Error ? cause.message : String(cause);
    const expected = "a certificate and the key that belongs to it, without a passphrase";
    throw new InvalidArgumentError({ field: "serve.tls", expected, found }, { cause });
  }
}

const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Refuses the authority of the cluster's nodes for clients: whoever has a certificate of it may say
 * that they are any node.
 *
 * @throws {InvalidArgumentError}
 */
export function checkAuthority({ ca }: ServeTlsOptions, clusterCa: string): void {
  const printsOf = (pem: string): readonly string[] =>
    (pem.match(CERTIFICATES) ?? []).map((one) => new X509Certificate(one).fingerprint256);
  const own = typeof ca === "string" ? ca : Buffer.from(ca ?? []).toString("latin1");
  const nodes = new Set(printsOf(clusterCa));
  if (!printsOf(own).some((print) => nodes.has(print))) return;
  refuse("tls.ca", "an authority of its own for clients", "that of the cluster's nodes");
}

function isPem(given: unknown): boolean {
  const text = given instanceof Uint8Array ? Buffer.from(given).toString("latin1") : given;
  return typeof text === "string" && text.includes("-----BEGIN ");
}

function checkAuth(
  given: AuthOptions | undefined,
  tls: ServeOptions["tls"] | null,
): AuthOptions | null {
  if (given === undefined) return null;
  const known = ["tokensFile", "clients", "anonymous", "authenticate"];
  const auth = optionsObject("serve.auth", given, { known });
  const { tokensFile, clients, authenticate, anonymous } = auth;
  if (tokensFile !== undefined && (typeof tokensFile !== "string" || tokensFile === "")) {
    refuse("auth.tokensFile", "the path of a file", tokensFile);
  }
  if (authenticate !== undefined && typeof authenticate !== "function") {
    refuse("auth.authenticate", "a function", authenticate);
  }
  oneOf("serve.auth.anonymous", anonymous, ["none", ...ROLES]);
  if (clients === undefined) return auth;
  if (!Array.isArray(clients)) refuse("auth.clients", "an array of { name, role }", clients);
  for (const [at, client] of clients.entries()) {
    const field = `serve.auth.clients[${at}]`;
    const { name, role } = optionsObject<Partial<KnownCaller>>(field, client, {
      known: ["name", "role"],
    });
    if (typeof name !== "string" || name === "") refuse(`auth.clients[${at}].name`, "a text", name);
    if (role === undefined) refuse(`auth.clients[${at}].role`, "a role", role);
    oneOf(`${field}.role`, role, ROLES);
  }
  const showsCertificates = typeof tls === "object" && (tls?.clients ?? "none") !== "none";
  if (!showsCertificates) refuse("auth.clients", "absent without tls.clients", clients);
  return auth;
}

function checkMetrics(given: MetricsOptions | undefined): MetricsOptions {
  const metrics = optionsObject("serve.metrics", given, { known: ["registry", "anonymous"] });
  const { registry, anonymous } = metrics;
  checkSwitch("metrics.anonymous", anonymous);
  if (registry !== undefined && typeof registry.registerMetric !== "function") {
    refuse("metrics.registry", "a Registry of prom-client", registry);
  }
  return metrics;
}

function checkSwitch(option: string, given: boolean | undefined): boolean {
  if (given === undefined || typeof given === "boolean") return given ?? true;
  return refuse(option, "a boolean", given);
}

function refuse(option: string, expected: string, found: unknown): never {
  throw new InvalidArgumentError({
    field: `serve.${option}`,
    expected,
    found: describeValue(found),
  });
}
