/** Resolves the address of the server that a command calls. */
import { resolve } from "node:path";
import { isLoopback } from "../../replication/transport/base/address.ts";
import { expandHome } from "../../runtime/options/option-expansion.ts";
import { readServerFile } from "../../server/server-file.ts";
import { CommandError, EXIT } from "./command-error.ts";
import { contextNamed, readContexts } from "./contexts.ts";

/** Flags that select a server. They are mutually exclusive. */
export interface AddressFlags {
  /** Comma-separated addresses. */
  readonly url?: string | undefined;
  /** Name of a context created with `raftwork context add`. */
  readonly context?: string | undefined;
  /** Data directory of a node on this machine. */
  readonly dataDir?: string | undefined;
}

/** Addresses of one cluster, and their source. */
export interface ServerAddresses {
  /** URLs with a trailing slash, in the order in which they are tried. */
  readonly urls: readonly URL[];
  /** Source, such as `--url`, `RAFTWORK_URL` or `raftwork.yaml:4`; null for the default address. */
  readonly from: string | null;
  /** Token file of the context, if it has one. */
  readonly tokenFile?: string | undefined;
}

/** Defaults of `serve()`. */
const HOST_DEFAULT = "127.0.0.1";
const PORT_DEFAULT = 7480;
/** Options that determine the address. The first one that is set is reported as its source. */
const OPTIONS = ["server.publicUrl", "server.port", "server.host", "server.basePath"];

/**
 * Returns the addresses from the first source that has one: a flag, an environment variable, the
 * current context, the configured data directory, then the configuration with which
 * `raftwork start` would open a server.
 *
 * @throws {CommandError} if the address is invalid.
 * @throws {InvalidArgumentError} if the configuration cannot be read.
 */
export async function serverAddresses(
  flags: AddressFlags,
  environment: NodeJS.ProcessEnv,
  directory: string = process.cwd(),
): Promise<ServerAddresses> {
  const { url, context, dataDir } = flags;
  const entries = Object.entries({ "--url": url, "--context": context, "--data-dir": dataDir });
  const names = entries.flatMap(([name, value]) => (value === undefined ? [] : [name]));
  if (names.length > 1) {
    throw new CommandError(`Expected one of ${names.join(" and ")}, found both`, EXIT.usage);
  }
  if (url !== undefined) return addresses(url, "--url");
  if (context !== undefined) return ofContext(context, "--context", environment);
  if (dataDir !== undefined) return ofNode(dataDir);
  const { RAFTWORK_URL: variable, RAFTWORK_CONTEXT: name } = environment;
  if (variable) return addresses(variable, "RAFTWORK_URL");
  if (name) return ofContext(name, "RAFTWORK_CONTEXT", environment);
  const { current } = await readContexts(environment);
  if (current !== null) return ofContext(current, "raftwork context use", environment);
  return ofConfiguration(environment, directory);
}

async function ofContext(
  name: string,
  from: string,
  environment: NodeJS.ProcessEnv,
): Promise<ServerAddresses> {
  const { url, tokenFile } = contextNamed(await readContexts(environment), name, from);
  return { ...addresses(url, `context ${name}`), tokenFile };
}

async function ofNode(dataDir: string): Promise<ServerAddresses> {
  const noted = (await readServerFile(dataDir)) ?? (await readServerFile(expandHome(dataDir)));
  if (noted !== null) return addresses(noted, `--data-dir ${dataDir}`);
  const expected = "the data directory of a running node with a server";
  throw new CommandError(
    `--data-dir: expected ${expected}, found no address in ${dataDir}`,
    EXIT.unreached,
  );
}

async function ofConfiguration(
  environment: NodeJS.ProcessEnv,
  directory: string,
): Promise<ServerAddresses> {
  const { readConfig } = await import("../../config/index.ts");
  // A caller need not have the variables of the other options, such as the cluster's secret.
  const { dataDir } = (await readConfig({ environment, directory, prefix: "dataDir" })).options;
  const { server, found } = await readConfig({ environment, directory, prefix: "server." });
  const noted = dataDir === undefined ? null : await readServerFile(resolve(directory, dataDir));
  if (noted !== null) return addresses(noted, `the node of ${dataDir}`);
  const named = OPTIONS.find((option) => found.has(option));
  const from = named === undefined ? null : (found.get(named)?.from ?? null);
  const { publicUrl, certFile, basePath = "/", host = HOST_DEFAULT, port = PORT_DEFAULT } = server;
  if (publicUrl !== undefined) return addresses(publicUrl, from);
  // A server that listens on all interfaces is also reachable over loopback.
  const near = host === "0.0.0.0" || host === "::" ? HOST_DEFAULT : host;
  const scheme = certFile === undefined ? "http" : "https";
  const shown = near.includes(":") ? `[${near}]` : near;
  return addresses(`${scheme}://${shown}:${port}${basePath}`, from);
}

function addresses(text: string, from: string | null): ServerAddresses {
  return { urls: parseUrls(text, from ?? "default"), from };
}

/** Parses comma-separated addresses. @throws {CommandError} if one is invalid. */
export function parseUrls(text: string, from: string): URL[] {
  return text.split(",").map((one) => parseUrl(one.trim(), from));
}

function parseUrl(text: string, from: string): URL {
  const full = /^[a-z][a-z+.-]*:\/\//i.test(text) ? text : withScheme(text);
  const url = URL.canParse(full) ? new URL(full) : null;
  const hasLogin = url !== null && url.username + url.password !== "";
  if (url === null || text === "" || hasLogin || !/^https?:$/.test(url.protocol)) {
    const expected = "a URL such as https://flows.example.com, or several separated by commas";
    // Do not print an address that may contain a password.
    const found = hasLogin ? "one with credentials" : text || "none";
    throw new CommandError(`${from}: expected ${expected}, found ${found}`, EXIT.usage);
  }
  url.search = "";
  url.hash = "";
  if (!url.pathname.endsWith("/")) url.pathname += "/";
  return url;
}

/** A token crosses the network in plain text only if the user has written `http://`. */
function withScheme(address: string): string {
  const host = URL.parse(`http://${address}`)?.hostname ?? "";
  return `${isLoopback(host) ? "http" : "https"}://${address}`;
}
