/** Translates the errors of `pg` into typed errors. The codes are those of appendix A of the PostgreSQL manual. */
import {
  DatabaseAccessDeniedError,
  DatabaseUnavailableError,
  RaftworkError,
} from "../errors/index.ts";

/** Returns the SQLSTATE of an error from the server, or the code of a socket error; "" if it has neither. */
export function codeOf(error: unknown): string {
  const isCoded = typeof error === "object" && error !== null && "code" in error;
  return isCoded && typeof error.code === "string" ? error.code : "";
}

/** Returns the typed error for a failed statement of Raftwork's own. `database` names the server and must not contain a password. */
export function databaseError(cause: unknown, database: string): RaftworkError {
  if (cause instanceof RaftworkError) return cause;
  const code = codeOf(cause);
  // A failure to connect to all addresses of a host is an AggregateError without a message.
  const message = (cause instanceof Error && cause.message) || code || String(cause);
  if (code === "42501") {
    const reason = `${message}. Grant the privilege, or have the tables created from \`raftwork postgres sql\``;
    return new DatabaseAccessDeniedError({ database, reason, cause });
  }
  if (code.startsWith("28") || message.startsWith("SASL")) {
    const reason = `${message}. Check the user and the password`;
    return new DatabaseAccessDeniedError({ database, reason, cause });
  }
  const advice = ADVICE[code] ?? "Check the address, and that the server is running";
  return new DatabaseUnavailableError({ database, reason: `${message}. ${advice}`, cause });
}

const ADVICE: Readonly<Record<string, string>> = {
  "25006": "Connect to the primary server",
  "3D000": "Create the database, or correct its name",
  "53100": "Free disk space on the server",
  "53300": "Raise max_connections, or connect through a pooler",
};
