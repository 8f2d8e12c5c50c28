/** Where commands look for a server. */
import { resolve } from "node:path";
import { expandHome } from "../runtime/host/written-options.ts";
import { notedServer } from "../server/server-note.ts";
import { CommandError, EXIT } from "./command-error.ts";
import { contextNamed, readContexts } from "./contexts.ts";

/** Flags that name a server; one of them at a time. */
export interface AddressFlags {
  /** Addresses with commas between. */
  readonly url?: string | undefined;
  /** Name that `raftwork context add` has given. */
  readonly context?: string | undefined;
  /** That of a node on this machine. */
  readonly dataDir?: string | undefined;
}

/** Addresses of one cluster, and who named them. */
export interface ServerAddresses {
  /** With a slash at the end. They are tried in this order. */
  readonly urls: readonly URL[];
  /** `--url`, `RAFTWORK_URL`, `raftwork.yaml:4`; null when nobody did. */
  readonly from: string | null;
  /** File with the token for them, where a context has one. */
  readonly tokenFile?: string | undefined;
}

/** What serve() takes when nobody says anything else. */
const HOST_DEFAULT = "127.0.0.1";
const PORT_DEFAULT = 7480;
/** Options of the server of which one is enough to look for it by the configuration. */
const OPTIONS = ["server.publicUrl", "server.port", "server.host", "server.basePath"];

/**
 * The first place that names an address decides: a flag, a variable, the context in use, the node of
 * the data directory here, then the configuration with which `raftwork start` would open a server.
 *
 * @throws {CommandError} when it is none.
 * @throws {InvalidArgumentError} when the configuration cannot be read.
 */
export async function serverAddresses(
  flags: AddressFlags,
  environment: NodeJS.ProcessEnv,
  directory: string = process.cwd(),
): Promise<ServerAddresses> {
  const { url, context, dataDir } = flags;
  const given = Object.entries({ "--url": url, "--context": context, "--data-dir": dataDir });
  const names = given.flatMap(([name, value]) => (value === undefined ? [] : [name]));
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
  const noted = (await notedServer(dataDir)) ?? (await notedServer(expandHome(dataDir)));
  if (noted !== null) return addresses(noted, `--data-dir ${dataDir}`);
  const expected = "the data directory of a node that runs and has a server";
  throw new CommandError(
    `--data-dir: expected ${expected}, found no address in ${dataDir}`,
    EXIT.unreached,
  );
}

async function ofConfiguration(
  environment: NodeJS.ProcessEnv,
  directory: string,
): Promise<ServerAddresses> {
  const { readConfig } = await import("../config/index.ts");
  const { options, server, found } = await readConfig({ environment, directory });
  const { dataDir } = options;
  const noted = dataDir === undefined ? null : await notedServer(resolve(directory, dataDir));
  if (noted !== null) return addresses(noted, `the node of ${dataDir}`);
  const named = OPTIONS.find((option) => found.has(option));
  const from = named === undefined ? null : (found.get(named)?.from ?? null);
  const { publicUrl, certFile, basePath = "/", host = HOST_DEFAULT, port = PORT_DEFAULT } = server;
  if (publicUrl !== undefined) return addresses(publicUrl, from);
  // A server that listens everywhere is here, too.
  const near = host === "0.0.0.0" || host === "::" ? HOST_DEFAULT : host;
  const scheme = certFile === undefined ? "http" : "https";
  const shown = near.includes(":") ? `[${near}]` : near;
  return addresses(`${scheme}://${shown}:${port}${basePath}`, from);
}

function addresses(given: string, from: string | null): ServerAddresses {
  return { urls: urlsOf(given, from ?? "default"), from };
}

/** Addresses with commas between. @throws {CommandError} when one is none. */
export function urlsOf(given: string, from: string): URL[] {
  return given.split(",").map((one) => urlOf(one.trim(), from));
}

function urlOf(text: string, from: string): URL {
  const full = /^[a-z][a-z+.-]*:\/\//i.test(text) ? text : `http://${text}`;
  const url = URL.canParse(full) ? new URL(full) : null;
  const hasLogin = url !== null && url.username + url.password !== "";
  if (url === null || text === "" || hasLogin || !/^https?:$/.test(url.protocol)) {
    const expected = "an address such as http://10.0.0.1:7480, several with commas between";
    // A password in it is not repeated.
    const found = hasLogin ? "one with a login" : text || "none";
    throw new CommandError(`${from}: expected ${expected}, found ${found}`, EXIT.usage);
  }
  url.search = "";
  url.hash = "";
  if (!url.pathname.endsWith("/")) url.pathname += "/";
  return url;
}
