/**
 * Route is one row of the table that the server serves, checks and documents: method, path, role,
 * schemas and handler.
 */
import type * as v from "valibot";
import type { Access, RequestBindings } from "./access.ts";
import type { Role } from "./answers.ts";
import type { ChangeFeed } from "./changes.ts";
import type { Figures } from "./figures.ts";
import type { ServedNode } from "./served-node.ts";
import type { ValueView } from "./values.ts";

/** Who has sent a request. */
export interface Caller {
  /** For the audit log and the page. */
  readonly name: string;
  readonly role: Role;
  /** Whether a cookie says who it is. */
  readonly hasSession: boolean;
}

/** What routes have in common. */
export interface RouteParts {
  readonly node: ServedNode;
  readonly access: Access;
  readonly changes: ChangeFeed;
  readonly figures: Figures;
  /** Path below which the server is reached; `/` for none. */
  readonly basePath: string;
}

/** A request that has been checked. */
export interface RouteCall<Query, Body> extends RouteParts {
  readonly caller: Caller;
  /** Decoded parts of the path by name. */
  readonly path: Readonly<Record<string, string>>;
  readonly query: Query;
  readonly body: Body;
  readonly request: Request;
  /** The socket of the request, where there is one. */
  readonly env: RequestBindings;
  readonly view: ValueView;
}

/** What a handler answers; one without `body` has none. A Response is sent as it is. */
export type RouteAnswer<Answer> =
  | { readonly status: number; readonly body?: Answer | undefined }
  | Response;

/** Schemas of the parameters behind the question mark. One that is given several times is a list. */
export type QueryEntries = Readonly<
  Record<string, v.GenericSchema<string | string[] | undefined, unknown>>
>;

/** A row of the table as its file writes it. */
export interface TypedRoute<Query extends QueryEntries, Body, Answer> {
  readonly method: "GET" | "POST" | "DELETE";
  /** Below `/api/v1`, with names in braces: `/runs/{id}`. */
  readonly path: string;
  /** Null for who has none yet. */
  readonly role: Role | null;
  /** One line for the document. */
  readonly summary: string;
  /** Meaning of the header `idempotency-key`, for the document; absent if the route ignores it. */
  readonly idempotencyKey?: string | undefined;
  readonly query?: Query | undefined;
  readonly body?: v.GenericSchema<unknown, Body> | undefined;
  /** By status; null for an answer without a body. */
  readonly answers: Readonly<Record<number, v.GenericSchema<Answer> | null>>;
  handle(
    call: RouteCall<{ readonly [K in keyof Query]: v.InferOutput<Query[K]> }, Body>,
  ): Promise<RouteAnswer<Answer>> | RouteAnswer<Answer>;
}

/** A row of the table, whatever its types. */
export type Route = TypedRoute<QueryEntries, never, unknown>;

/** Checks the types of a row and forgets them. */
export function route<Query extends QueryEntries, Body, Answer>(
  typed: TypedRoute<Query, Body, Answer>,
): Route {
  return typed as unknown as Route;
}
