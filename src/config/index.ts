/** `raftwork/config`: options from a file and from the environment. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { InvalidArgumentError } from "../errors/index.ts";
import type { PostgresLogOptions } from "../postgres/postgres-log.ts";
import { expandHome, unquoted } from "../runtime/options/option-expansion.ts";
import type { AnyLogger } from "../runtime/options/user-logger.ts";
import type { RuntimeOptions } from "../runtime/options.ts";
import { CONFIG_FILES, readConfigFile } from "./config-file.ts";
import { type FoundOption, FoundOptions, unknownOption } from "./found-options.ts";
import { flagOf, OPTION_KINDS, variableOf } from "./option-kinds.ts";

/** Where `loadConfig` and `readConfig` look for options. */
export interface ConfigSources {
  /**
   * Path of a YAML or JSON file, or of a module whose default export has the options.
   * @defaultValue the variable `RAFTWORK_CONFIG`, or else the first of `raftwork.yaml`,
   * `raftwork.yml`, `raftwork.json`, `raftwork.config.js` and `raftwork.config.mjs` in `directory`
   */
  file?: string | undefined;
  /** Environment variables to read. @defaultValue `process.env` */
  environment?: Readonly<Record<string, string | undefined>> | undefined;
  /** Directory in which to look for the file. @defaultValue the working directory */
  directory?: string | undefined;
  /**
   * Options from a command line, such as `{ "listen.port": "7001" }`. They take precedence over all
   * other sources.
   */
  flags?: Readonly<Record<string, string>> | undefined;
  /**
   * @internal Reads only the options whose path starts with this, so that the variables of the
   * others need not be set.
   */
  prefix?: string | undefined;
}

/**
 * The options below `server`, for the HTTP server that `raftwork start` opens. They are those of
 * `ServeOptions`, but name files instead of holding their contents.
 */
export interface ServerConfig {
  /** If false, no server is opened. @defaultValue true */
  readonly listen?: boolean | undefined;
  /**
   * Address to listen on. Any address other than loopback requires `auth` and TLS.
   * @defaultValue "127.0.0.1"
   */
  readonly host?: string | undefined;
  /** Port to listen on. @defaultValue 7480, or the first free port up to 7489 */
  readonly port?: number | undefined;
  /** Path prefix under which everything is served, such as `/raftwork`. @defaultValue "/" */
  readonly basePath?: string | undefined;
  /** Public URL of the dashboard when it is behind a proxy. */
  readonly publicUrl?: string | undefined;
  /** Set it to `terminatedElsewhere` if a proxy terminates TLS. It has no other value. */
  readonly tls?: string | undefined;
  /** PEM file with the server's TLS certificate. Set it together with `keyFile`. */
  readonly certFile?: string | undefined;
  /** PEM file with the private key of that certificate. */
  readonly keyFile?: string | undefined;
  /**
   * The file of the tokens, and the role of callers without one. One of them is required in
   * production and behind a proxy. See `AuthOptions`.
   */
  readonly auth?:
    | { readonly tokensFile?: string | undefined; readonly anonymous?: string | undefined }
    | undefined;
  /** Origins whose pages may call the API, such as `https://admin.example.com`. */
  readonly cors?: readonly string[] | undefined;
  /** The file with the key of the audit log. See `AuditOptions`. */
  readonly audit?: { readonly keyFile?: string | undefined } | undefined;
  /** With `hidden`, only admins see inputs, results and variables. @defaultValue "shown" */
  readonly values?: string | undefined;
  /**
   * If true, a client may send several calls in one request.
   * @defaultValue true, except behind a proxy
   */
  readonly sharedRequests?: boolean | undefined;
  /** If false, the API is served without the dashboard. @defaultValue true */
  readonly dashboard?: boolean | undefined;
  /** Editor that opens the lines of stack traces: `vscode` or `cursor`. @defaultValue "none" */
  readonly editor?: string | undefined;
}

/** The result of `readConfig`: the options, and where each came from. */
export interface LoadedConfig {
  /** The options for `WorkflowRuntime.open`, as `loadConfig` returns them. */
  readonly options: RuntimeOptions;
  readonly server: ServerConfig;
  /** Each option that a source has set, by its path, such as `listen.port`. */
  readonly found: ReadonlyMap<string, FoundOption>;
  /** Warnings about values that are valid but probably a mistake, such as `nodeId: $(POD_NAME)`. */
  readonly warnings: readonly string[];
}

/** The options that `loadConfig` returns. Sizes such as "4MiB" have become numbers of bytes. */
export type LoadedOptions = RuntimeOptions & {
  [Size in "maxResidentBytes" | "payloadBytesMax" | "historyBytesMax" | "inFlightBytesMax"]?:
    | number
    | undefined;
};

/** Variables with the RAFTWORK_ prefix that are not options. */
const OTHER_VARIABLES: ReadonlySet<string> = new Set([
  "RAFTWORK_CONFIG",
  // Used by the CLI commands that call a server.
  "RAFTWORK_URL",
  "RAFTWORK_CONTEXT",
  "RAFTWORK_TOKEN",
]);
/** A password in a URL, unless it is a variable that has yet to be expanded. */
const URL_PASSWORD = /:\/\/[^/:@]*:(?!\$[{A-Z])[^/]+@|[?&]password=(?!\$[{A-Z])/;
/** Variables that Kubernetes sets in every pod for a service whose name starts with "raftwork". */
const SERVICE_LINK =
  /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?$/;

/**
 * Loads the options of a runtime from the environment and from a file. The environment takes
 * precedence. The name of a variable follows from the option's path, such as `RAFTWORK_LISTEN_PORT`
 * for `listen.port`. A value that is valid but probably a mistake causes a process warning.
 *
 * @throws {InvalidArgumentError} for an unknown option or `RAFTWORK_` variable, a value that is
 * missing, lacks its unit or cannot be parsed, or a file that cannot be read or parsed. The message
 * names the variable, or the file and line.
 * @example
 * ```ts
 * const config = await loadConfig();
 * await using runtime = await WorkflowRuntime.open({ ...config, workflows: [processOrder] });
 * ```
 */
export async function loadConfig(sources: ConfigSources = {}): Promise<LoadedOptions> {
  const { options, warnings } = await readConfig(sources);
  for (const warning of warnings) process.emitWarning(warning, { code: "RAFTWORK_CONFIG" });
  return options as LoadedOptions;
}

/**
 * Loads options as {@link loadConfig} does, and also returns the options of the server and the
 * origin of each option. It returns the warnings instead of emitting them.
 *
 * @throws {InvalidArgumentError} in the same cases as `loadConfig`.
 * @example
 * ```ts
 * const { found, warnings } = await readConfig({ file: "raftwork.yaml" });
 * for (const [path, { from }] of found) console.log(`${path} is set in ${from}`);
 * for (const warning of warnings) console.warn(warning);
 * ```
 */
export async function readConfig(sources: ConfigSources = {}): Promise<LoadedConfig> {
  const { environment = process.env, directory = process.cwd() } = sources;
  const options = new FoundOptions(environment, sources.prefix);
  for (const [path, text] of Object.entries(sources.flags ?? {})) {
    options.add(path, text, flagOf(path), "flag");
    if (path === "log.url" && URL_PASSWORD.test(text)) {
      const field = "log.url (--log)";
      const message = `${field}: other users can read its password in the list of processes. Set RAFTWORK_LOG instead`;
      throw new InvalidArgumentError({ field, message });
    }
  }
  readEnvironment(environment, options);
  const named =
    sources.file ??
    (unquoted(environment["RAFTWORK_CONFIG"] ?? "", "RAFTWORK_CONFIG") || undefined);
  const file = named ?? CONFIG_FILES.find((name) => existsSync(join(directory, name)));
  if (file !== undefined) await readConfigFile(resolve(directory, expandHome(file)), options);
  const loaded = { ...options.finish(), found: options.found, warnings: options.warnings };
  if (loaded.options.log === undefined) return loaded;
  return { ...loaded, options: { ...loaded.options, log: await loadLog(loaded) } };
}

/**
 * Converts the options below `log` to a log. A module may have set `log` to the result of
 * `postgresLog` itself.
 */
async function loadLog({ options, found }: LoadedConfig): Promise<RuntimeOptions["log"]> {
  const input = options.log as unknown as PostgresLogOptions;
  const { url, ...others } = input;
  if (typeof url === "object" && Object.keys(others).length === 0) return url;
  const { postgresLog } = await import("../postgres/postgres-log.ts");
  try {
    return postgresLog(input);
  } catch (error) {
    // Name the option and its source instead of the function's argument.
    const { field, message } = error as InvalidArgumentError;
    const path = field.replace("postgresLog", "log");
    const from = found.get(path)?.from ?? variableOf(path);
    const named = `${path} (${from})`;
    throw new InvalidArgumentError({ field: named, message: message.replace(field, () => named) });
  }
}

/**
 * Lets your editor check and complete the options in a configuration module such as
 * `raftwork.config.js`. Make the result the module's default export.
 *
 * @example
 * ```ts
 * const config = defineConfig({ dataDir: "./data", retention: { age: "30d" } });
 * ```
 */
export function defineConfig(options: RuntimeOptions): RuntimeOptions;
/** Returns the options unchanged. They may include a logger such as `console`. */
export function defineConfig(options: RuntimeOptions<AnyLogger>): RuntimeOptions<AnyLogger>;
export function defineConfig(options: RuntimeOptions<AnyLogger>): RuntimeOptions<AnyLogger> {
  return options;
}

function readEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  options: FoundOptions,
): void {
  const paths = new Map([...OPTION_KINDS.keys()].map((path) => [variableOf(path), path]));
  for (const [name, value] of Object.entries(environment)) {
    if (!name.startsWith("RAFTWORK_") || value === undefined) continue;
    const path = paths.get(name);
    // For a service called raftwork-server, Kubernetes sets RAFTWORK_SERVER_PORT to such a value.
    if (path !== undefined && !/^(tcp|udp|sctp):\/\//.test(value)) {
      options.add(path, value, name, "variable");
    } else if (value !== "" && !OTHER_VARIABLES.has(name) && !SERVICE_LINK.test(name)) {
      unknownOption(name, "environment", paths.keys());
    }
  }
}
