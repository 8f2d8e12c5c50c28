/** Client for the HTTP API of the node that serves the page. */
import { signal } from "@preact/signals";
import type { AsOf, ProblemAnswer } from "../../src/server/answers.ts";
import { pathPart } from "../../src/util/path-part.ts";
import { syncClock } from "./clock.ts";

/** Base URL of the API. It is relative to this script, so it does not depend on the page's URL. */
export const API: string = new URL("api/v1", import.meta.url).href;

/** Query parameters. Null and "" are omitted, and a list is sent as a repeated parameter. */
export type Params = Readonly<Record<string, string | number | boolean | readonly string[] | null>>;

/** The server refused a call; `problem` has the reason. */
export class ProblemError extends Error {
  readonly problem: ProblemAnswer;

  constructor(problem: ProblemAnswer) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** The request did not reach the node, or its response was cut off. */
export class UnreachableError extends Error {}

const SLOW_MS = 3000;

/** Number of reads that have been in flight for more than three seconds. */
export const slowReads = signal(0);

/** Sends a GET request. @throws {ProblemError} if the server refuses it, {UnreachableError} if it cannot be reached. */
export async function read<T extends object>(
  path: string,
  params: Params = {},
  abortSignal: AbortSignal | null = null,
): Promise<T> {
  let isSlow = false;
  const timer = setTimeout(() => {
    isSlow = true;
    slowReads.value += 1;
  }, SLOW_MS);
  try {
    const answer = (await call(path + queryOf(params), { signal: abortSignal })) as T;
    if ("asOf" in answer) syncClock((answer.asOf as AsOf).time);
    return answer;
  } finally {
    clearTimeout(timer);
    if (isSlow) slowReads.value -= 1;
  }
}

/** Sends a mutating request with a new idempotency key, so that a retransmission takes effect once. */
export async function send<T>(
  path: string,
  body: unknown = {},
  { method = "POST", params = {} }: { method?: string; params?: Params } = {},
): Promise<T> {
  // `crypto.randomUUID` exists only on https and localhost.
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const headers = { "content-type": "application/json", "idempotency-key": key };
  const options = { method, headers, body: JSON.stringify(body) };
  return (await call(path + queryOf(params), options)) as T;
}

/** Returns the API path of a run, with its id encoded. */
export function runPath(workflowId: string, rest = ""): string {
  return `/runs/${pathPart(workflowId)}${rest}`;
}

/** Formats an error for display. */
export function errorText(error: unknown): string {
  if (error instanceof ProblemError) {
    const issues = (error.problem.issues ?? []).map(({ path, message }) => `${path}: ${message}`);
    return [error.message, ...issues].join("\n");
  }
  return error instanceof Error ? error.message : String(error);
}

async function call(url: string, options: RequestInit): Promise<unknown> {
  const response = await fetch(`${API}${url}`, options).catch(unreachable);
  const text = await response.text().catch(unreachable);
  const isJson = response.headers.get("content-type")?.includes("json") === true;
  const answer: unknown = isJson && text !== "" ? JSON.parse(text) : undefined;
  if (response.ok) return answer;
  const { status } = response;
  const plain = { type: "", status, code: "", detail: `${status} ${text}`, retryable: false };
  throw new ProblemError((answer as ProblemAnswer | undefined) ?? plain);
}

/** `fetch` reports network errors as TypeError. Convert them here, because any other TypeError is a bug in the page. */
function unreachable(error: unknown): never {
  throw error instanceof TypeError ? new UnreachableError("The node is not responding.") : error;
}

function queryOf(params: Params): string {
  const entries = Object.entries(params).flatMap(([name, value]) =>
    [value].flat().map((one) => [name, one] as const),
  );
  const nonEmpty = entries.filter(([, value]) => value !== null && value !== "");
  const text = new URLSearchParams(
    nonEmpty.map(([name, value]) => [name, String(value)]),
  ).toString();
  return text === "" ? "" : `?${text}`;
}
