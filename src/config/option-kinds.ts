/** The options that a file or the environment may give, and how each is read from text. What each means stands at RuntimeOptions, and at ServeOptions for those of the server. */

/**
 * How the text of an option becomes its value. `choice` and `signals` ignore case; `nodes` is a list of `nodeId=host:port`; `data` is a value of its own, written as
 * JSON or YAML.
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

/** Kinds by the path of the option, as `listen.port`. */
export const OPTION_KINDS: ReadonlyMap<string, OptionKind> = new Map<string, OptionKind>([
  ["nodeId", "text"],
  ["dataDir", "path"],
  ["logLevel", "choice"],
  ["logFormat", "choice"],
  ["replay", "choice"],
  ["nonDurableAwait", "choice"],
  ["verifyDeterminism", "choice"],
  ["turnTimeout", "duration"],
  ["onStuckTurn", "choice"],
  ["idleEviction", "duration"],
  ["maxResidentRuns", "number"],
  ["maxResidentBytes", "bytes"],
  ["stepConcurrency", "number"],
  ["labels", "list"],
  ["retention.age", "duration"],
  ["retention.runs", "number"],
  ["payloadBytesMax", "bytes"],
  ["historyEventsMax", "number"],
  ["historyBytesMax", "bytes"],
  ["inFlightBytesMax", "bytes"],
  ["callTimeout", "duration"],
  ["lockTimeout", "duration"],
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
  ["cluster.tls.ca", "path"],
  ["cluster.tls.cert", "path"],
  ["cluster.tls.key", "path"],
  ["cluster.tls.mutual", "switch"],
  ["cluster.tls.serverName", "text"],
  ["cluster.tls.watchMs", "number"],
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
  ["server.values", "choice"],
  ["server.dashboard", "switch"],
]);

/** Options whose values are never shown. */
export const SECRET_OPTIONS: ReadonlySet<string> = new Set(["cluster.tls.key"]);

/** The variable of an option: `RAFTWORK_LISTEN_PORT` for `listen.port`. */
export function variableOf(path: string): string {
  const words = path.replaceAll(/([a-z])([A-Z])/g, "$1_$2").replaceAll(".", "_");
  return `RAFTWORK_${words.toUpperCase()}`;
}

/** The flag of an option on the command line: `--listen-port` for `listen.port`. */
export function flagOf(path: string): string {
  return `--${path
    .replaceAll(/([a-z])([A-Z])/g, "$1-$2")
    .replaceAll(".", "-")
    .toLowerCase()}`;
}
