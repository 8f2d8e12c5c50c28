/** The output of `raftwork postgres sql`: statements that create all of Raftwork's tables, and can be run twice. */
import { ARCHIVE_TABLES } from "./archive-table.ts";
import { inboxSql } from "./inbox-table.ts";
import { quoted } from "./schema.ts";
import { LOG_TABLES } from "./tables.ts";
import { stepsSql } from "./transactions.ts";

const TABLE_NAMES = /(?<=table if not exists )\S+/g;
const VIEW_NAMES = /(?<=create or replace view )\S+/g;

/** Returns the statements for a schema with a checked name. If `role` is given, they grant it what a node needs. */
export function migrationSql(name: string, role: string | undefined): string {
  const schema = quoted(name);
  const repeatable = (sql: string): string =>
    sql
      .replaceAll(/^create (unlogged table|table|index) /gm, "$&if not exists ")
      .replace("create view", "create or replace view")
      .replaceAll("raftwork.", `${schema}.`);
  const grant = (what: string, on: readonly string[] | null): string =>
    role === undefined || on === null
      ? ""
      : `grant ${what} on ${on.join(", ")} to ${quoted(role)};\n`;
  const grants = (sql: string): string =>
    grant("select, insert, update, delete", sql.match(TABLE_NAMES)) +
    grant("select", sql.match(VIEW_NAMES));
  const required = `${stepsSql(name)}\n${repeatable(LOG_TABLES)}`;
  const optional = { archive: repeatable(ARCHIVE_TABLES), inbox: inboxSql(schema) };
  return [
    `create schema if not exists ${schema};\n`,
    required,
    ...Object.entries(optional).map(([feature, sql]) => unlessTaken(feature, sql, grants(sql))),
    grant("usage", [`schema ${schema}`]),
    grants(required),
  ].join("");
}

/**
 * Wraps the statements of an optional feature, so that they do nothing if the application uses one of its names. A constraint marks the
 * feature's first table as Raftwork's.
 */
function unlessTaken(feature: string, sql: string, grants: string): string {
  const names = [...sql.matchAll(TABLE_NAMES), ...sql.matchAll(VIEW_NAMES)].map(([name]) => name);
  const found = names.map((name) => `to_regclass('${name}')`);
  let quote = "$$";
  while (grants.includes(quote)) quote = `$_${quote.slice(1)}`;
  return `do ${quote} begin
if coalesce(${found.join(", ")}) is not null and not exists (select from pg_constraint where conname = 'raftwork_${feature}_v1' and conrelid = ${found[0]}) then
  raise notice '${names.join(" or ")} belongs to the application, so Raftwork has no ${feature} in this schema';
  return;
end if;
${sql}${grants}end ${quote};
`;
}
