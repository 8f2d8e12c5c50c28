/**
 * Translates the errors of `pg` into typed errors. The codes are those of appendix A of the
 * PostgreSQL manual.
 */
import {
  DatabaseAccessDeniedError,
  DatabaseUnavailableError,
  RaftworkError,
} from "../../errors/index.ts";

/**
 * Returns the SQLSTATE of an error from the server, or the code of a socket error; "" if it has
 * neither.
 */
export function codeOf(error: unknown): string {
  const isCoded = typeof error === "object" && error !== null && "code" in error;
  return isCoded && typeof error.code === "string" ? error.code : "";
}

/** True if the transaction lost a conflict with another one, and can be repeated. */
export function isConflict(error: unknown): boolean {
  return ["40001", "40P01"].includes(codeOf(error));
}

/** True if the connection has ended, so that another one may work at once. */
export function isBrokenConnection(error: unknown): boolean {
  const isReset = ["ECONNRESET", "EPIPE", "57P01", "57P05"].includes(codeOf(error));
  return isReset || (Error.isError(error) && error.message.startsWith("Connection terminated"));
}

/**
 * Returns the typed error for a failed statement of Raftwork's own. `database` names the server and
 * must not contain a password.
 */
export function databaseError(cause: unknown, database: string): RaftworkError {
  if (cause instanceof RaftworkError) return cause;
  const code = codeOf(cause);
  // A failure to connect to all addresses of a host is an AggregateError without a message.
  const message = (Error.isError(cause) && cause.message) || code || String(cause);
  const matches = ([pattern]: Advice): boolean => pattern.test(`${code} ${message}`);
  const denied = DENIED.find(matches);
  const [, advice] = denied ?? UNAVAILABLE.find(matches) ?? [];
  const details = { database, reason: advice ? `${message}. ${advice}` : message, cause };
  return denied ? new DatabaseAccessDeniedError(details) : new DatabaseUnavailableError(details);
}

/**
 * A pattern for "code message", and what to do. The first match counts. Poolers refuse logins with
 * 08P01 or XX000.
 */
type Advice = readonly [RegExp, string];

const DENIED: readonly Advice[] = [
  [/^42501/, "Grant the privilege, or have the tables created from `raftwork postgres sql`"],
  [
    /^(28000|08P01|XX000) .*(no encryption|SSL off|SSL.* required|insecure)/,
    "If the server requires TLS, add sslmode=verify-full to the URL, and sslrootcert=FILE for a private authority",
  ],
  [/^28000 .*certificate/, "Set sslcert and sslkey in the URL"],
  [/^28000 .*pg_hba/, "Allow this user and address on the server"],
  [/^ No password/, "Check the option password or passwordFile"],
  [/^28|^ SASL|^(08P01|XX000) .*authentication failed/, "Check the user and the password"],
];
const UNAVAILABLE: readonly Advice[] = [
  [/^25006/, "Connect to the primary server, and check default_transaction_read_only"],
  [/^3D000/, "Create the database, or correct its name"],
  [/^53100/, "Free disk space on the server"],
  [/^53300/, "Raise max_connections, or connect through a pooler"],
  [/^55P03/, "Look for a synchronous standby that is away, or a session that locks the tables"],
  [/^ERR_TLS_CERT_ALTNAME/, "Use a host name that the certificate has"],
  [
    /^(\w*SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY))/,
    "Set sslrootcert in the URL to the certificate file of the server's authority, with sslmode=verify-full",
  ],
  [/^ The server does not support SSL/, "Turn on TLS on the server, or set sslmode=disable"],
  [
    /^E(CONN|HOST|NET|ADDR|AI_|NOTFOUND|TIMEDOUT|PIPE)|^ENOENT connect|^ (Connection|timeout expired)/,
    "Check the address, and that the server is running",
  ],
];
