/** `postgresLog` and its options. No error quotes an option's value that may contain a password. */
import { describeValue, optionsObject } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { ExternalLog } from "../runtime/log-option.ts";
import { type Duration, parseDuration } from "../util/duration.ts";
import type { PostgresSettings } from "./open.ts";
import { checkSchema } from "./schema.ts";

/** Options of `postgresLog`. */
export interface PostgresLogOptions {
  /** Address of the primary server or a pooler, in the form that `pg` reads: `postgres://user:password@host:5432/database?sslmode=…`. */
  url: string | undefined;
  /** Schema of the tables, which are created if they are missing. Each schema is a cluster of its own. @defaultValue "raftwork" */
  schema?: string | undefined;
  /**
   * Time after which a node without heartbeats loses leadership and its running steps, 200 ms to 5 min. Set the same value on all nodes.
   * @defaultValue 2 s
   */
  lease?: Duration | undefined;
  /**
   * Growth of the log after which the leader writes a snapshot and trims the log, at least 1 KiB. A new node replays up to this much. It
   * is raised to twice the size of the newest snapshot.
   * @defaultValue 32 MiB
   */
  snapshotAfterBytes?: number | undefined;
}

const KNOWN = ["url", "schema", "lease", "snapshotAfterBytes"];
/** A "/", "?" or "#" in a password would move the rest of it into the host or the database, which messages show. */
const URL_FORM = /^postgres(ql)?:\/\/[^/?#]*(\/[^?#@]*)?(\?(\w+=[^#&]*(&|$))*)?$/i;

/**
 * Returns a value for the option `log` that keeps the log in PostgreSQL. All processes with the same database and schema form one
 * cluster, and need no `dataDir`, `nodeId` or `listen`. Requires the package `pg`.
 * @throws {InvalidArgumentError} for an unknown option or a value out of range.
 *
 * @example
 * ```ts
 * const log = postgresLog({ url: process.env["DATABASE_URL"] });
 * await using runtime = await WorkflowRuntime.open({ log });
 * ```
 */
export function postgresLog(options: PostgresLogOptions): ExternalLog {
  const settings = checkSettings(options);
  // Loaded lazily, because programs that only use `transactions` need none of it.
  const load = () => import("./open.ts");
  return Object.freeze<ExternalLog>({
    type: "postgres",
    open: async (node) => (await load()).openNode(node, settings),
    restore: async (state, confirm) => (await load()).restoreInto(settings, state, confirm),
  });
}

function checkSettings(options: PostgresLogOptions): PostgresSettings {
  if (typeof options !== "object" || options === null) {
    refuse("postgresLog", "an object such as { url }", `a value of type ${typeof options}`);
  }
  const present = Object.entries(options).filter(([, value]) => value !== undefined);
  const hidden = Object.fromEntries(present.map(([key]) => [key, "…"]));
  optionsObject("postgresLog", hidden, { known: KNOWN });
  const { lease = "2s", snapshotAfterBytes = 32 * 1024 * 1024 } = options;
  const url = typeof options.url === "string" ? options.url.trim() : "";
  if (!URL_FORM.test(url)) {
    const expected =
      "postgres://user:password@host:port/database, with special characters percent-encoded";
    refuse("postgresLog.url", expected, url === "" ? "no URL" : "another form");
  }
  const leaseMs = parseDuration(lease, "postgresLog.lease");
  if (leaseMs < 200 || leaseMs > 300_000) {
    refuse("postgresLog.lease", "200 ms to 5 min", describeValue(lease));
  }
  if (!Number.isSafeInteger(snapshotAfterBytes) || snapshotAfterBytes < 1024) {
    const expected = "a whole number of at least 1024";
    refuse("postgresLog.snapshotAfterBytes", expected, describeValue(snapshotAfterBytes));
  }
  const schema = checkSchema("postgresLog.schema", options.schema);
  return { url, schema, leaseMs, snapshotAfterBytes };
}

function refuse(field: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field, expected, found });
}
