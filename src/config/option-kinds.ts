/** The options that a file or the environment may give, and how each is read from text. What each means stands at RuntimeOptions, and at ServeOptions for those of the server. */

/**
 * How the text of an option becomes its value. `nodes` is a list of `nodeId=host:port`; `data` is a value of its own, written as
 * JSON or YAML.
 */
export type OptionKind = "text" | "number" | "switch" | "duration" | "list" | "nodes" | "data";

/** Kinds by the path of the option, as `listen.port`. */
export const OPTION_KINDS: ReadonlyMap<string, OptionKind> = new Map<string, OptionKind>([
  ["nodeId", "text"],
  ["dataDir", "text"],
  ["logLevel", "text"],
  ["replay", "text"],
  ["nonDurableAwait", "text"],
  ["verifyDeterminism", "text"],
  ["turnTimeout", "duration"],
  ["onStuckTurn", "text"],
  ["idleEviction", "duration"],
  ["maxResidentRuns", "number"],
  ["maxResidentBytes", "number"],
  ["stepConcurrency", "number"],
  ["labels", "list"],
  ["retention.age", "duration"],
  ["retention.runs", "number"],
  ["payloadBytesMax", "number"],
  ["historyEventsMax", "number"],
  ["historyBytesMax", "number"],
  ["inFlightBytesMax", "number"],
  ["callTimeout", "duration"],
  ["lockTimeout", "duration"],
  ["closeOn", "list"],
  ["raftHost", "text"],
  ["watchdog", "duration"],
  ["busyPoll", "switch"],
  ["listen.host", "text"],
  ["listen.port", "number"],
  ["listen.advertise", "text"],
  ["cluster.name", "text"],
  ["cluster.initialNodes", "nodes"],
  ["cluster.join", "list"],
  ["cluster.policy", "text"],
  ["cluster.discovery", "data"],
  ["cluster.bootstrapExpect", "number"],
  ["cluster.tls.ca", "text"],
  ["cluster.tls.cert", "text"],
  ["cluster.tls.key", "text"],
  ["cluster.tls.mutual", "switch"],
  ["cluster.tls.serverName", "text"],
  ["cluster.tls.watchMs", "number"],
  ["server.listen", "switch"],
  ["server.host", "text"],
  ["server.port", "number"],
  ["server.basePath", "text"],
  ["server.publicUrl", "text"],
  ["server.tls", "text"],
  ["server.certFile", "text"],
  ["server.keyFile", "text"],
  ["server.auth.tokensFile", "text"],
  ["server.auth.anonymous", "text"],
  ["server.values", "text"],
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
