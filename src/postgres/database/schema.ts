/** The name of the PostgreSQL schema that holds Raftwork's tables. */
import { describeValue } from "../../api/options.ts";
import { InvalidArgumentError } from "../../errors/index.ts";

/**
 * Prisma's `schema`, JDBC's `currentSchema`, and `search_path` as a parameter or within `options`.
 */
const URL_SCHEMA = /[?&](current)?schema=|\?.*search_path/i;

/**
 * Returns the name, or "raftwork" for undefined. It contains no quote or `$`.
 * @throws {InvalidArgumentError}
 */
export function checkSchema(field: string, value: unknown = "raftwork"): string {
  // PostgreSQL truncates longer names, and reserves the prefix.
  if (typeof value === "string" && /^(?!pg_)[\w-]{1,63}$/.test(value)) return value;
  const expected = 'a name of 1 to 63 letters, digits, "_" or "-" that does not start with "pg_"';
  throw new InvalidArgumentError({ field, expected, found: describeValue(value) });
}

/**
 * Refuses a URL that selects a schema while the option is missing. Deployments that differ only in
 * that part of their URLs would share Raftwork's tables.
 * @throws {InvalidArgumentError}
 */
export function checkUrlSchema(field: string, option: unknown, url: unknown): void {
  if (option !== undefined || typeof url !== "string" || !URL_SCHEMA.test(url)) return;
  const message = `Expected ${field} to be set, got none: the URL's schema or search_path does not apply to Raftwork's tables, so deployments in one database would share them. Give each deployment its own name; "raftwork" keeps the data that was stored without the option`;
  throw new InvalidArgumentError({ field, message });
}

/** Returns the URL of a pool of `pg`, or undefined for any other value. */
export function urlOfPool(pool: unknown): unknown {
  return (pool as { options?: { connectionString?: unknown } } | null)?.options?.connectionString;
}

/** Returns a name as an SQL identifier. */
export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
