/** Client for the HTTP API of a node. It maps failures to exit codes. */
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { ProblemAnswer, ResultAnswer } from "../server/answers.ts";
import { fileText } from "../util/file-text.ts";
import { pathPart } from "../util/path-part.ts";
import { CommandError, EXIT, type ExitCode } from "./command-error.ts";
import { type AddressFlags, type ServerAddresses, serverAddresses } from "./server-address.ts";

/** Flags of every command that calls a server. */
export interface ServerFlags extends AddressFlags {
  readonly tokenFile?: string | undefined;
  /** Undefined for a command that does not have the flag. */
  readonly consistency?: "linearizable" | "local" | undefined;
}

/** Query parameters. Undefined ones are omitted, and a list is sent as a repeated parameter. */
export type Parameters = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

/** Options of a request. */
export interface ApiRequest {
  readonly query?: Parameters | undefined;
  /** If set, the request is a POST. */
  readonly body?: object | undefined;
  /** Sends a DELETE. @defaultValue false */
  readonly isDelete?: true | undefined;
  /** Idempotency key: requests with the same key take effect once. */
  readonly key?: string | undefined;
  readonly accept?: string | undefined;
  /** Timeout in ms; null for none. */
  readonly timeoutMs?: number | null | undefined;
}

/** JSON lines of a run to follow until the run ends. */
export interface FollowedLines<T> {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Path segments after the run's path. */
  readonly parts: readonly string[];
  /** Position of the first line. */
  readonly from: number | string | undefined;
  readonly positionOf: (line: T) => number;
  /** Delay before reconnecting, in ms. @defaultValue 1000 */
  readonly reconnectMs?: number | undefined;
}

const TIMEOUT_MS = 60_000;
/** A command gives up after this many consecutive attempts that reach no node. */
const RECONNECTS_MAX = 60;

/** Network errors that guarantee that no server received the request. */
const UNSENT: ReadonlyMap<string, string> = new Map([
  ["ECONNREFUSED", "connection refused"],
  ["ENOTFOUND", "no such host"],
  ["EAI_AGAIN", "temporary DNS failure"],
  ["EHOSTUNREACH", "host unreachable"],
  ["ENETUNREACH", "network unreachable"],
  ["UND_ERR_CONNECT_TIMEOUT", "timed out"],
  ["ETIMEDOUT", "timed out"],
]);

const EXIT_BY_CODE: ReadonlyMap<string, ExitCode> = new Map<string, ExitCode>([
  ["ERR_INVALID_ARGUMENT", EXIT.usage],
  ["ERR_QUERY_FAILED", EXIT.failed],
  ["ERR_UPDATE_FAILED", EXIT.failed],
]);
const EXIT_BY_STATUS: ReadonlyMap<number, ExitCode> = new Map<number, ExitCode>([
  [404, EXIT.notFound],
  [502, EXIT.unreached],
  [503, EXIT.unreached],
  [504, EXIT.unreached],
]);

/** The connection was lost in the middle of a response. */
class BrokenAnswerError extends CommandError {
  constructor(cause: unknown) {
    super(`The response was interrupted: ${reasonOf(cause).text}`, EXIT.unreached);
  }
}

/** Sends requests to one cluster, trying its addresses in order. */
export class ApiClient {
  readonly #addresses: ServerAddresses;
  readonly #token: string | null;
  readonly #consistency: ServerFlags["consistency"];

  private constructor(addresses: ServerAddresses, token: string | null, flags: ServerFlags) {
    this.#consistency = flags.consistency;
    this.#addresses = addresses;
    this.#token = token;
  }

  /** Resolves the addresses and the token, without sending a request. @throws {CommandError} */
  static async open(flags: ServerFlags): Promise<ApiClient> {
    const { env } = process;
    const addresses = await serverAddresses(flags, env);
    const tokenFile = flags.tokenFile ?? addresses.tokenFile;
    const token = tokenFile === undefined ? env["RAFTWORK_TOKEN"] : await tokenOf(tokenFile);
    const sent = token === undefined || token === "" ? null : token.trim();
    if (sent !== null && !/^[\x21-\x7e]+$/.test(sent)) {
      const from = tokenFile ?? "RAFTWORK_TOKEN";
      throw new CommandError(`${from}: expected one token, found other text`, EXIT.usage);
    }
    return new ApiClient(addresses, sent, flags);
  }

  /** Returns the first address at which a server responds, with any status. @throws {CommandError} if none does. */
  async reached(): Promise<URL> {
    const { url } = await this.#fetchFirst((base) => new URL("live", base), {});
    return new URL(".", url);
  }

  /** The server addresses, in the order in which they are tried. */
  get addresses(): readonly string[] {
    return this.#addresses.urls.map(({ href }) => href);
  }

  /** Sends a request and returns the parsed JSON response; undefined if it has no body. @throws {CommandError} */
  async request<T>(path: string, request: ApiRequest = {}): Promise<T> {
    const response = await this.#send(path, request);
    const text = await response.text().catch((error: unknown) => {
      throw new BrokenAnswerError(error);
    });
    return (text === "" ? undefined : JSON.parse(text)) as T;
  }

  /** Returns a response of the media type `accept` as text. @throws {CommandError} */
  async text(path: string, query: Parameters, accept: string): Promise<string> {
    const response = await this.#send(path, { query, accept });
    const text = await response.text().catch((error: unknown) => {
      throw new BrokenAnswerError(error);
    });
    if (response.headers.get("content-type")?.startsWith(accept) === true) return text;
    const message = "This node runs an older version that does not support the command";
    throw new CommandError(message, EXIT.refused);
  }

  /** Yields each line of a streamed response, parsed as JSON. @throws {CommandError} */
  async *lines<T>(path: string, query: Parameters): AsyncGenerator<T, void, undefined> {
    const accept = "application/x-ndjson; heartbeat=true";
    const { body } = await this.#send(path, { query, accept, timeoutMs: null });
    let rest = "";
    const texts = (body ?? new ReadableStream<Uint8Array>()).pipeThrough(new TextDecoderStream());
    try {
      for await (const text of texts as unknown as AsyncIterable<string>) {
        const lines = (rest + text).split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) if (line !== "") yield JSON.parse(line) as T;
      }
    } catch (error) {
      throw new BrokenAnswerError(error);
    }
  }

  /** Yields lines until the run has ended. After a lost connection it resumes with the next line. @throws {CommandError} */
  async *follow<T>(followed: FollowedLines<T>): AsyncGenerator<T, void, undefined> {
    const { workflowId, runNumber: run, parts, positionOf, reconnectMs = 1000 } = followed;
    let { from } = followed;
    let hasEnded = false;
    for (let failures = 0; ; ) {
      try {
        const query = { run, from, follow: true };
        for await (const line of this.lines<T>(runPath(workflowId, ...parts), query)) {
          from = positionOf(line) + 1;
          yield line;
        }
        if (hasEnded) return;
        // A proxy can end a broken response as if it were complete. Only a response that started after the run ended is known to have all
        // lines.
        const result = await this.request<ResultAnswer>(runPath(workflowId, "result"), {
          query: { run },
        });
        hasEnded = result.status !== "running";
        failures = 0;
      } catch (error) {
        const isLost = error instanceof CommandError && error.exitCode === EXIT.unreached;
        // An interrupted response means that a node was reached, so the count restarts.
        failures = error instanceof BrokenAnswerError ? 1 : failures + 1;
        if (!isLost || failures > RECONNECTS_MAX) throw error;
        if (failures === 1) process.stderr.write("Connection lost, reconnecting.\n");
      }
      if (!hasEnded || failures > 0) await delay(reconnectMs);
    }
  }

  async #send(path: string, request: ApiRequest): Promise<Response> {
    // The default is not sent, because older nodes refuse the parameter.
    const consistency = this.#consistency === "local" ? "local" : undefined;
    const query = { ...request.query, consistency };
    const response = await this.#fetchFirst((base) => urlOf(base, path, query), request);
    return checkResponse(response, this.#consistency !== undefined);
  }

  /** Tries each address in order and returns the first response. */
  async #fetchFirst(urlAt: (base: URL) => URL, request: ApiRequest): Promise<Response> {
    const tried: string[] = [];
    for (const base of this.#addresses.urls) {
      try {
        return await fetch(urlAt(base), this.#init(request));
      } catch (error) {
        const { text, isUnsent } = reasonOf(error);
        tried.push(`${base.href.replace(/\/$/, "")} (${text})`);
        // This node may have applied the change, so a retry on another node could apply it twice.
        if (!isUnsent && (request.body !== undefined || request.isDelete === true)) {
          const message = `${tried.join(", ")}: the outcome of the request is unknown`;
          throw new CommandError(message, EXIT.unreached);
        }
      }
    }
    throw new CommandError(
      `Cannot reach a node at ${tried.join(" or ")}. ${this.#origin()}`,
      EXIT.unreached,
    );
  }

  #init({ body, isDelete, key, accept, timeoutMs = TIMEOUT_MS }: ApiRequest): RequestInit {
    const headers = new Headers({ accept: accept ?? "application/json" });
    if (this.#token !== null) headers.set("authorization", `Bearer ${this.#token}`);
    if (key !== undefined) headers.set("idempotency-key", key);
    const init: RequestInit = { headers, redirect: "manual" };
    if (timeoutMs !== null) init.signal = AbortSignal.timeout(timeoutMs);
    if (isDelete === true) return { ...init, method: "DELETE" };
    if (body === undefined) return init;
    headers.set("content-type", "application/json");
    return { ...init, method: "POST", body: JSON.stringify(body) };
  }

  #origin(): string {
    const { from, urls } = this.#addresses;
    if (from !== null) {
      return `The ${urls.length === 1 ? "address" : "addresses"} came from ${from}.`;
    }
    return "This is the default address: no flag, environment variable, context or configuration file sets one.";
  }
}

/** Returns the path of a run or of one of its subresources. @throws {CommandError} for an empty id. */
export function runPath(workflowId: string, ...parts: readonly string[]): string {
  return pathOf("runs", workflowId, ...parts);
}

/** Builds a path from segments, encoding each. @throws {CommandError} for an empty segment. */
export function pathOf(...parts: readonly string[]): string {
  return parts.map((part) => `/${partOf(part)}`).join("");
}

/** Returns the path of a schedule or of one of its subresources. @throws {CommandError} for an empty id. */
export function schedulePath(scheduleId: string, ...parts: readonly string[]): string {
  return ["/schedules", ...[scheduleId, ...parts].map(partOf)].join("/");
}

function partOf(text: string): string {
  if (text === "") throw new CommandError("Expected an id or a name, found none", EXIT.usage);
  return pathPart(text);
}

function urlOf(base: URL, path: string, query: Parameters = {}): URL {
  const url = new URL(`api/v1${path}`, base);
  for (const [name, value] of Object.entries(query)) {
    const values = Array.isArray(value) ? value : [value];
    for (const one of values) if (one !== undefined) url.searchParams.append(name, `${one}`);
  }
  return url;
}

async function checkResponse(response: Response, hasConsistencyFlag: boolean): Promise<Response> {
  const type = response.headers.get("content-type") ?? "";
  if (response.ok && (response.status === 204 || /json|x-raftwork/.test(type))) return response;
  if (!type.startsWith("application/problem+json")) {
    await response.body?.cancel();
    throw foreignAnswer(response);
  }
  const { code, detail, status, hint, issues = [] } = (await response.json()) as ProblemAnswer;
  const lines = issues.map(({ path, message }) => `\n  ${path || "(root)"}: ${message}`);
  if (code === "ERR_NO_QUORUM" && hint !== undefined && hasConsistencyFlag) {
    lines.push("\nAdd --consistency local to read this node's state, which may be stale.");
  }
  // An unknown route must not be reported as a missing run.
  const isUnknown = code === "ERR_REQUEST_REFUSED" && (status === 404 || status === 405);
  const exitCode = EXIT_BY_CODE.get(code) ?? EXIT_BY_STATUS.get(status) ?? EXIT.refused;
  const text = isUnknown
    ? "This node runs an older version that does not support the command"
    : detail;
  throw new CommandError(`${text} (${code})${lines.join("")}`, isUnknown ? EXIT.refused : exitCode);
}

/** The error for a response that is not from a node: it is from a proxy, or from another program. */
function foreignAnswer({ url, status, headers }: Response): CommandError {
  const { origin } = new URL(url);
  const location = headers.get("location");
  if (status >= 300 && status < 400 && location !== null && URL.canParse(location, url)) {
    // Redirects are not followed, so that the token goes only where the user has sent it.
    const { origin: to, pathname } = new URL(location, url);
    const [base = ""] = pathname.split("/api/v1/");
    const advice = base === pathname ? "" : ": use that address with --url";
    const message = `${origin} redirects to ${to}${base} (status ${status})${advice}`;
    return new CommandError(message, EXIT.refused);
  }
  if (EXIT_BY_STATUS.get(status) === EXIT.unreached) {
    return new CommandError(
      `${origin} responds, but cannot reach a node: status ${status}`,
      EXIT.unreached,
    );
  }
  const found = `status ${status}, ${headers.get("content-type") ?? "no content type"}`;
  return new CommandError(`${origin} responds, but is not a Raftwork node: ${found}`, EXIT.refused);
}

function reasonOf(error: unknown): { readonly text: string; readonly isUnsent: boolean } {
  const outer = error instanceof Error ? error : new Error(String(error));
  if (outer.name === "TimeoutError") return { text: "timed out", isUnsent: false };
  const cause = (outer.cause ?? outer) as Error & { readonly code?: string };
  const known = UNSENT.get(cause.code ?? "");
  return { text: known ?? (cause.message || outer.message), isUnsent: known !== undefined };
}

async function tokenOf(file: string): Promise<string> {
  try {
    return fileText(await readFile(file));
  } catch (error) {
    const found = error instanceof Error ? error.message : String(error);
    throw new CommandError(`${file}: expected a readable token file, found ${found}`, EXIT.usage);
  }
}
