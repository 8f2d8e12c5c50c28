/**
 * The options that a file or the environment can set, and how each is parsed. RuntimeOptions
 * documents their meaning, and ServeOptions that of the server's.
 */

/**
 * How the text of an option is parsed. `choice` and `signals` ignore case; `nodes` is a list of
 * `nodeId=host:port`; `data` is a structured value in JSON or YAML.
 */
export type OptionKind =
  | "text"
  | "path"
  | "choice"
  | "signals"
  | "number"
  | "bytes"
  | "switch"
  | "duration"
  | "list"
  | "nodes"
  | "data";

/** Kinds by option path, such as `listen.port`. */
export const OPTION_KINDS: ReadonlyMap<string, OptionKind> = new Map<string, OptionKind>([
  ["nodeId", "text"],
  ["dataDir", "path"],
  ["allowEphemeralDataDir", "switch"],
  ["log.url", "text"],
  ["log.passwordFile", "path"],
  ["log.schema", "text"],
  ["log.environment", "text"],
  ["log.lease", "duration"],
  ["log.archive", "switch"],
  ["log.snapshotAfterBytes", "bytes"],
  ["encryption.keyFile", "path"],
  ["encryption.refreshInterval", "duration"],
  ["logLevel", "choice"],
  ["logFormat", "choice"],
  ["redactErrors", "switch"],
  ["replay", "choice"],
  ["verifyDeterminism", "choice"],
  ["turnTimeout", "duration"],
  ["onStuckTurn", "choice"],
  ["stallTimeout", "duration"],
  ["idleEviction", "duration"],
  ["checkSleepingRuns", "switch"],
  ["maxResidentRuns", "number"],
  ["maxResidentBytes", "bytes"],
  ["stepConcurrency", "number"],
  ["graphNodeConcurrency", "number"],
  ["labels", "list"],
  ["retention.age", "duration"],
  ["retention.runs", "number"],
  ["payloadBytesMax", "bytes"],
  ["historyEventsMax", "number"],
  ["historyBytesMax", "bytes"],
  ["inFlightBytesMax", "bytes"],
  ["callTimeout", "duration"],
  ["lockTimeout", "duration"],
  ["drain", "duration"],
  ["closeOn", "signals"],
  ["raftHost", "choice"],
  ["watchdog", "duration"],
  ["busyPoll", "switch"],
  ["listen.host", "text"],
  ["listen.port", "number"],
  ["listen.advertise", "text"],
  ["cluster.name", "text"],
  ["cluster.initialNodes", "nodes"],
  ["cluster.join", "list"],
  ["cluster.policy", "choice"],
  ["cluster.discovery", "data"],
  ["cluster.bootstrapExpect", "number"],
  ["cluster.votersMax", "number"],
  ["cluster.replaceVoterAfter", "duration"],
  ["cluster.secret", "text"],
  ["cluster.tls", "choice"],
  ["cluster.tls.ca", "path"],
  ["cluster.tls.cert", "path"],
  ["cluster.tls.key", "path"],
  ["cluster.tls.mutual", "switch"],
  ["cluster.tls.serverName", "text"],
  ["cluster.tls.verifyNodeId", "switch"],
  ["cluster.tls.ciphers", "list"],
  ["cluster.tls.minVersion", "text"],
  ["cluster.tls.watchMs", "duration"],
  ["cluster.compression", "choice"],
  ["server.listen", "switch"],
  ["server.host", "text"],
  ["server.port", "number"],
  ["server.basePath", "text"],
  ["server.publicUrl", "text"],
  ["server.tls", "choice"],
  ["server.certFile", "path"],
  ["server.keyFile", "path"],
  ["server.auth.tokensFile", "path"],
  ["server.auth.anonymous", "choice"],
  ["server.cors", "list"],
  ["server.audit.keyFile", "path"],
  ["server.values", "choice"],
  ["server.sharedRequests", "switch"],
  ["server.dashboard", "switch"],
  ["server.editor", "choice"],
]);

/** Options whose values are never shown. */
export const SECRET_OPTIONS: ReadonlySet<string> = new Set([
  "cluster.secret",
  "cluster.tls.key",
  "log.url",
]);

/**
 * Options without which a node starts all the same, but with less protection or apart from its
 * data. An empty value, as from a variable that a template did not find, must not unset them.
 */
export const PROTECTIVE_OPTIONS: ReadonlySet<string> = new Set([
  "log.url",
  "log.schema",
  "log.environment",
  "encryption.keyFile",
  "retention.age",
  "retention.runs",
  "cluster.name",
  "cluster.initialNodes",
  "cluster.join",
  "cluster.discovery",
  "cluster.secret",
  "server.publicUrl",
  "server.auth.tokensFile",
  "server.audit.keyFile",
  "server.values",
]);

/** Removes database URLs from a message, because they may contain a password. */
export function withoutDatabaseUrls(text: string): string {
  return text.replaceAll(/(postgres(?:ql)?:\/\/)(?!user:password@)[^\n]+/gi, "$1…");
}

/** Returns the environment variable for an option: `RAFTWORK_LISTEN_PORT` for `listen.port`. */
export function variableOf(path: string): string {
  return `RAFTWORK_${flagOf(path).slice(2).replaceAll("-", "_").toUpperCase()}`;
}

/**
 * Returns the command-line flag for an option: `--listen-port` for `listen.port`, but `--log` for
 * `log.url`.
 */
export function flagOf(path: string): string {
  if (path === "log.url") return "--log";
  return `--${path
    .replaceAll(/([a-z])([A-Z])/g, "$1-$2")
    .replaceAll(".", "-")
    .toLowerCase()}`;
}
