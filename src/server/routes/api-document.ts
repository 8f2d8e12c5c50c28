/** Generates the OpenAPI 3.1 document from the route table. */
import type { JsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { ownVersion } from "../../util/own-version.ts";
import * as answers from "../base/answer-schemas.ts";
import { API_PATH } from "../base/paths.ts";
import { ONCE, type Route } from "./route.ts";

/** An OpenAPI 3.1 document, as JSON. */
export interface ApiDocument {
  readonly openapi: "3.1.0";
  readonly info: { readonly title: string; readonly version: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, object>>>>;
  readonly [part: string]: unknown;
}

/** Schemas that have a name in the document. */
const NAMED: Readonly<Record<string, v.GenericSchema>> = {
  Runs: answers.runsAnswer,
  RunCounts: answers.runCountsAnswer,
  Run: answers.runAnswer,
  History: answers.historyAnswer,
  Result: answers.resultAnswer,
  Schedules: answers.schedulesAnswer,
  Schedule: answers.scheduleAnswer,
  Workflows: answers.workflowsAnswer,
  Cluster: answers.clusterAnswer,
  Changes: answers.changesEvent,
  Me: answers.meAnswer,
  Started: answers.startedAnswer,
  Message: answers.messageAnswer,
  Problem: answers.problemAnswer,
};

const PART_TEXTS: Readonly<Record<string, string>> = {
  nodeId: "Node id, percent-encoded",
  step: "Name or key of a step, percent-encoded",
  id: "Workflow id, percent-encoded; or ~ followed by the id in base64url, which `.` and `..` require",
  schedule: "Schedule id, encoded like a workflow id",
  promiseId: "Id of the promise, as ctx.promise returns it",
  promise: "Name of a promise that the run waits for, or its operation key; percent-encoded",
  bulkId: "Id of the bulk operation",
  updateId: "Id of the update, percent-encoded",
  name: "Name of the signal, query or update, percent-encoded",
};

/** Query parameter that every route accepts. */
const VALUES = {
  name: "values",
  in: "query",
  description: "exact: values in requests and responses use superjson's { json, meta }",
  schema: { enum: ["plain", "exact"], default: "plain" },
};

/** Query parameter of routes that deduplicate requests. */
const REQUEST_ID = {
  name: "requestId",
  in: "query",
  description: `${ONCE}. Unlike the header idempotency-key, it is refused by nodes that would ignore it`,
  schema: { type: "string", pattern: "^[\\w.-]{1,64}$" },
};

const PROBLEM = {
  description: "Error; programs should check `code`",
  content: { "application/problem+json": { schema: refTo("Problem") } },
};

/** Builds the OpenAPI document for the routes. */
export async function apiDocument(routes: readonly Route[]): Promise<ApiDocument> {
  const { toJsonSchema } = await import("@valibot/to-json-schema");
  const schemaOf = (schema: v.GenericSchema, typeMode: "input" | "output"): JsonSchema => {
    const options = { target: "draft-2020-12", errorMode: "ignore", typeMode } as const;
    const { $schema: _dialect, ...made } = toJsonSchema(schema, options);
    return made;
  };
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    const path = `${API_PATH}${route.path}`;
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: operationOf(route, schemaOf) };
  }
  const schemas = Object.entries(NAMED).map(([name, schema]) => [name, schemaOf(schema, "output")]);
  return {
    openapi: "3.1.0",
    info: { title: "Raftwork", version: ownVersion() },
    // Relative to this document, so it stays correct under `basePath` and behind a proxy that adds a prefix.
    servers: [{ url: "../.." }],
    security: [{ token: [] }, {}],
    paths,
    components: {
      schemas: Object.fromEntries(schemas) as object,
      securitySchemes: { token: { type: "http", scheme: "bearer" } },
    },
  };
}

type SchemaOf = (schema: v.GenericSchema, typeMode: "input" | "output") => JsonSchema;

function operationOf(route: Route, schemaOf: SchemaOf): object {
  const { role, summary, body } = route;
  const parts = [...route.path.matchAll(/\{(\w+)\}/g)].map(([, name = ""]) => ({
    name,
    in: "path",
    required: true,
    description: PART_TEXTS[name],
    schema: { type: "string" },
  }));
  const query = Object.entries(route.query ?? {}).map(([name, schema]) => ({
    name,
    in: "query",
    schema: schemaOf(schema, "input"),
  }));
  const responses = Object.entries(route.answers).map(([status, schema]) => [
    status,
    schema === null ? { description: "Done" } : answerOf(schema, schemaOf),
  ]);
  const { idempotencyKey: description } = route;
  const key = { name: "idempotency-key", in: "header", description, schema: { type: "string" } };
  return {
    operationId: operationIdOf(route),
    summary,
    description: role === null ? "Requires no role." : `Requires role ${role}.`,
    parameters: [
      ...parts,
      ...query,
      VALUES,
      ...(description === undefined ? [] : [key, REQUEST_ID]),
    ],
    ...(body === undefined
      ? {}
      : { requestBody: { content: { "application/json": { schema: schemaOf(body, "input") } } } }),
    responses: { ...(Object.fromEntries(responses) as object), default: PROBLEM },
  };
}

/** `GET /runs/{id}/history` is `getRunsByIdHistory`. Generated clients name their methods after it. */
function operationIdOf({ method, path }: Route): string {
  const words = path.replaceAll("{", "by/").match(/[a-z\d]+/gi) ?? [];
  const capitalized = words.map((word) => word.charAt(0).toUpperCase() + word.slice(1));
  return method.toLowerCase() + capitalized.join("");
}

function answerOf(schema: v.GenericSchema, schemaOf: SchemaOf): object {
  if (schema === answers.backupAnswer) {
    return { description: "Backup file", content: { "application/octet-stream": {} } };
  }
  const name = Object.keys(NAMED).find((one) => NAMED[one] === schema);
  const shown = name === undefined ? schemaOf(schema, "output") : refTo(name);
  const type = schema === answers.changesEvent ? "text/event-stream" : "application/json";
  return { description: name ?? "Response", content: { [type]: { schema: shown } } };
}

function refTo(name: string): object {
  return { $ref: `#/components/schemas/${name}` };
}
