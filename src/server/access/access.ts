/**
 * Authentication and authorization of requests.
 *
 * Without `auth`, local callers may do everything and all others are refused: a request must arrive
 * at the server's own port over loopback, and show no sign of a proxy. A local request without
 * credentials must also ask for a known host, so that a page of another site cannot direct a
 * browser here (DNS rebinding).
 */
import type { IncomingMessage } from "node:http";
import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { parse as parseCookies } from "hono/utils/cookie";
import type { RateLimiterMemory } from "rate-limiter-flexible";
import type { RateOptions } from "../../api/workflows/queue.ts";
import type { Role } from "../../http-api/answers.ts";
import { NotSignedInError, RequestRefusedError, RoleTooLowError } from "../../http-api/errors.ts";
import {
  type AdmittedRate,
  checkRequestRate,
  RateLimits,
  type RequestRate,
} from "./rate-limits.ts";
import type { CheckedOptions, KnownCaller } from "./serve-options.ts";
import type { KnownToken, Tokens } from "./tokens.ts";
import { mayDo } from "./tokens.ts";

/** Context of a request, besides the request itself. */
export interface RequestBindings {
  /** The node:http request. */
  readonly incoming?:
    | Pick<IncomingMessage, "socket" | "httpVersion" | "httpVersionMajor" | "readableFlowing">
    | undefined;
}

/** Name of the session cookie that a token is exchanged for. */
export const SESSION_COOKIE = "raftwork_session";

/**
 * Limit on wrong tokens per address and minute. Further wrong ones get 429. Valid ones pass,
 * because callers may share an address.
 */
const WRONG_TOKENS_MAX = 10;
const MINUTE_S = 60;
/** Interval at which `authenticate` is asked again about a request that stays open, in ms. */
const AUTHENTICATE_INTERVAL_MS = 15_000;
/** Headers in which proxies name the client, besides `forwarded`. */
const CLIENT_HEADERS = ["x-forwarded-for", "x-real-ip", "x-client-ip", "cf-connecting-ip"];

const LOCAL_NAME = /^(localhost|127(\.\d+){3}|\[::1\])$/i;
const LOCAL_ADDRESS = /^(::ffff:)?127\.|^::1$/;

export interface AccessOptions
  extends Pick<CheckedOptions, "auth" | "cors" | "isOnNetwork" | "publicUrl" | "tls" | "values"> {
  /** Null if there is no tokens file. */
  readonly tokens: Tokens | null;
}

/** Identifies callers and checks their roles. */
export class Access {
  readonly #options: AccessOptions;
  readonly #rates = new RateLimits();
  #limiter: RateLimiterMemory | null = null;

  constructor(options: AccessOptions) {
    this.#options = options;
  }

  /**
   * Returns the caller.
   * @throws {NotSignedInError}
   * @throws {RateLimitedError}
   * @throws {RequestRefusedError}
   */
  async identify(request: Request, env: RequestBindings): Promise<Caller> {
    const caller = await this.#callerOf(request, env);
    if (caller === null) throw new NotSignedInError("none");
    return caller;
  }

  /** Returns the origin of a request from another site that `cors` allows; otherwise null. */
  corsOrigin(request: Request): string | null {
    const { cors } = this.#options;
    const origin = cors.length === 0 ? null : request.headers.get("origin");
    return origin !== null && cors.includes(origin) && !this.#isOwn(origin, request)
      ? origin
      : null;
  }

  #isOwn(origin: string, request: Request): boolean {
    if (origin === this.#options.publicUrl?.origin) return true;
    return URL.canParse(origin) && new URL(origin).host === hostOf(request).host;
  }

  /**
   * Refuses cross-site requests (CSRF protection), except those of an origin in `cors` that
   * `identify` has authenticated.
   */
  checkChange(request: Request, isAuthenticated: boolean): void {
    const type = request.headers.get("content-type") ?? "none";
    if (
      request.method === "POST" &&
      !/^application\/json\s*(;|$)/i.test(type) &&
      !isBare(request)
    ) {
      const expected = "content-type: application/json";
      throw new RequestRefusedError({ status: 415, expected, found: JSON.stringify(type) });
    }
    const origin = request.headers.get("origin");
    if (origin === null || this.#isOwn(origin, request)) return;
    if (isAuthenticated && this.corsOrigin(request) !== null) return;
    const expected =
      "a same-origin request (behind a proxy, set publicUrl or pass the Host header on)";
    throw new RequestRefusedError({ status: 403, expected, found: `origin ${origin}` });
  }

  /** Returns true if inputs, results and variables are hidden from the caller. */
  areValuesHidden({ role }: Pick<Caller, "role">): boolean {
    return this.#options.values === "hidden" && role !== "admin";
  }

  /** Returns the client's address, or "unknown". */
  addressOf(request: Request, env: RequestBindings): string {
    const forwarded = request.headers.get("x-forwarded-for");
    // The proxy appends the address that it saw. Earlier entries come from the caller and cannot be
    // trusted.
    const seen = this.#options.tls === "terminatedElsewhere" ? forwarded?.split(",").at(-1) : null;
    const address = bareAddress(seen ?? "");
    return isIP(address) === 0 ? (env.incoming?.socket.remoteAddress ?? "unknown") : address;
  }

  /**
   * Returns the matching token and the value of its session cookie.
   * @throws {NotSignedInError} if the token is wrong.
   */
  async signIn(
    text: string,
    request: Request,
    env: RequestBindings,
  ): Promise<{ readonly token: KnownToken; readonly session: string }> {
    const { tokens } = this.#options;
    const token = await this.#tokenOf(text, this.addressOf(request, env));
    return { token, session: tokens?.session(token, text) ?? "" };
  }

  /** Returns true if the browser uses TLS. Only then does it store a `Secure` cookie. */
  isOverTls(request: Request): boolean {
    const { tls } = this.#options;
    // Behind a proxy that no option declares, only the page's origin shows it.
    const urls = [request.url, request.headers.get("origin")];
    return tls === "terminatedElsewhere" || urls.some((url) => url?.startsWith("https:"));
  }

  async #callerOf(request: Request, env: RequestBindings): Promise<Caller | null> {
    const { auth, tokens } = this.#options;
    if (auth === null) return this.#localCaller(request, env);
    const bearer = /^Bearer +(\S+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
    // A browser adds cookies and client certificates by itself, so from another origin only a token
    // counts.
    const isForeign = this.corsOrigin(request) !== null;
    if (isForeign && bearer === undefined) return null;
    const authenticate = async (): Promise<KnownCaller | null | undefined> =>
      auth.authenticate?.(isForeign ? withoutCookies(request) : request);
    const own = await authenticate();
    if (own) return { ...(await this.#admitNamed(own)), hasRole: roleCheck(own, authenticate) };
    if (bearer !== undefined) {
      const token = await this.#tokenOf(bearer, this.addressOf(request, env));
      return this.#admitToken(token, false, async () => tokens?.find(bearer));
    }
    const cookies = parseCookies(request.headers.get("cookie") ?? "", SESSION_COOKIE);
    const session = cookies[SESSION_COOKIE];
    const ofSession = async (): Promise<KnownToken | null | undefined> =>
      session === undefined ? null : tokens?.ofSession(session);
    const known = await ofSession();
    if (known) return this.#admitToken(known, true, ofSession);
    const client = this.#clientOf(env);
    if (client !== null) return this.#admitNamed(client);
    const { anonymous = "none" } = auth;
    if (anonymous === "none") return null;
    // A framework may hide the socket, and the request may then be a local one.
    const socket = env.incoming?.socket;
    const mayBeLocal = socket?.remoteAddress === undefined || isOverLoopback(socket);
    if (mayBeLocal && !this.#options.isOnNetwork) this.#checkHost(request);
    return { name: "anonymous", role: anonymous, hasSession: false };
  }

  /**
   * Counts a request against its token's rate. Sessions count with the token that they were
   * exchanged for.
   */
  async #admitToken(token: KnownToken, hasSession: boolean, lookUp: LookUp): Promise<Caller> {
    const { name, role, sha256, rate } = token;
    const admitted =
      rate === null ? undefined : await this.#rates.count(`token ${sha256}`, name, rate);
    return { name, role, hasSession, rate: admitted, hasRole: roleCheck(token, lookUp, 0) };
  }

  /** Counts a request against the rate of a caller from `authenticate` or `clients`. */
  async #admitNamed({ name, role, rate }: KnownCaller): Promise<Caller> {
    const admitted =
      rate === undefined
        ? undefined
        : await this.#rates.count(`name ${name}`, name, rateInCode(rate));
    return { name, role, hasSession: false, rate: admitted };
  }

  #localCaller(request: Request, env: RequestBindings): Caller {
    if (!isOverLoopback(env.incoming?.socket)) throw authRequired("from other machines", "none");
    if (isHttp10(env)) throw authRequired("through a proxy", "none, and a request in HTTP/1.0");
    const forwarded = forwardedFor(request).find((address) => !LOCAL_ADDRESS.test(address));
    if (forwarded !== undefined)
      throw authRequired("through a proxy", `none, and a request for ${JSON.stringify(forwarded)}`);
    this.#checkHost(request);
    return { name: "this machine", role: "admin", hasSession: false };
  }

  #checkHost(request: Request): void {
    const { host, hostname } = hostOf(request);
    if (LOCAL_NAME.test(hostname) || host === this.#options.publicUrl?.host) return;
    const expected =
      "the host localhost, 127.0.0.1, [::1] or that of the option publicUrl in a request without credentials";
    throw new RequestRefusedError({ status: 421, expected, found: JSON.stringify(host) });
  }

  async #tokenOf(token: string, address: string): Promise<KnownToken> {
    const found = (await this.#options.tokens?.find(token)) ?? null;
    if (found !== null) return found;
    const seen = await (await this.#tokenLimiter()).penalty(address);
    if (seen.consumedPoints <= WRONG_TOKENS_MAX) throw new NotSignedInError("an unknown token");
    throw new RequestRefusedError({
      status: 429,
      expected: `at most ${WRONG_TOKENS_MAX} invalid tokens per minute from one address`,
      found: "more",
      retryAfterS: Math.ceil(seen.msBeforeNext / 1000),
    });
  }

  async #tokenLimiter(): Promise<RateLimiterMemory> {
    if (this.#limiter === null) {
      const limits = await import("rate-limiter-flexible");
      const options = { points: WRONG_TOKENS_MAX, duration: MINUTE_S };
      this.#limiter ??= new limits.RateLimiterMemory(options);
    }
    return this.#limiter;
  }

  /**
   * Returns the caller if it presented a certificate signed by the client CA and is listed in
   * `auth.clients`.
   */
  #clientOf({ incoming }: RequestBindings): KnownCaller | null {
    const socket = incoming?.socket as Partial<TLSSocket> | undefined;
    if (socket?.authorized !== true) return null;
    const name = socket.getPeerCertificate?.().subject.CN;
    return this.#options.auth?.clients?.find((one) => one.name === name) ?? null;
  }
}

/** @throws {RoleTooLowError} unless the caller has the role `needed` or a higher one. */
export function checkRole({ role }: Caller, needed: Role): void {
  if (!mayDo(role, needed)) throw new RoleTooLowError({ neededRole: needed, role });
}

type LookUp = () => Promise<Pick<Caller, "role"> | null | undefined>;

/** Returns a `hasRole` that looks the caller up at most once per interval. */
function roleCheck(
  { role }: Pick<Caller, "role">,
  lookUp: LookUp,
  intervalMs = AUTHENTICATE_INTERVAL_MS,
): () => Promise<boolean> {
  let checkedAt = Date.now();
  return async () => {
    if (Math.abs(Date.now() - checkedAt) < intervalMs) return true;
    checkedAt = Date.now();
    const found = await lookUp();
    return !!found && mayDo(found.role, role);
  };
}

/**
 * True for a request with neither a body nor a content type. A form always has a content type. A
 * script of another site can send such a request and is refused for its origin, so a browser's
 * request from which a proxy has removed `origin` does not count.
 */
function isBare({ headers }: Request): boolean {
  if (headers.has("sec-fetch-site") && !headers.has("origin")) return false;
  const hasBody = headers.has("transfer-encoding") || Number(headers.get("content-length")) > 0;
  return !hasBody && !headers.has("content-type");
}

/** Returns the refusal of a request that a server without `auth` must not answer. */
export function authRequired(requests: string, found: string): RequestRefusedError {
  const expected = `the auth option of serve, which requests ${requests} require: auth.tokensFile, or auth.authenticate behind your own login`;
  return new RequestRefusedError({ status: 403, expected, found });
}

function isOverLoopback(socket: Socket | undefined): boolean {
  const { remoteAddress = "", localAddress = "" } = socket ?? {};
  return LOCAL_ADDRESS.test(remoteAddress) && LOCAL_ADDRESS.test(localAddress);
}

/** True if a request shows that it has passed a proxy. Not every proxy leaves a sign. */
export function isProxied(request: Request, env: RequestBindings | undefined): boolean {
  return isHttp10(env) || forwardedFor(request).length > 0;
}

/** Unless it is configured, nginx before 1.29.7 speaks HTTP/1.0, and names no client. */
function isHttp10(env: RequestBindings | undefined): boolean {
  return env?.incoming?.httpVersion === "1.0";
}

/** Returns every client address that the forwarding headers name. */
function forwardedFor({ headers }: Request): string[] {
  const standard = headers.get("forwarded")?.match(/(?<=\bfor=)[^;,]+/gi) ?? [];
  const others = CLIENT_HEADERS.flatMap((name) => headers.get(name)?.split(",") ?? []);
  return [...standard, ...others].map(bareAddress).filter((address) => address !== "");
}

/** Removes quotes, brackets and the port from an address. */
function bareAddress(text: string): string {
  return text.replaceAll(/[\s"]/g, "").replace(/^\[(.*)\].*|^([\d.]+):\d+$/, "$1$2");
}

/**
 * An invalid rate is the server's mistake, not the caller's, so it is logged and answered with 500.
 */
function rateInCode(rate: RateOptions): RequestRate {
  try {
    return checkRequestRate(rate, "rate");
  } catch (cause) {
    throw new Error("serve.auth.authenticate returned an invalid rate", { cause });
  }
}

function withoutCookies({ url, method, headers }: Request): Request {
  return new Request(url, { method, headers: [...headers].filter(([name]) => name !== "cookie") });
}

function hostOf(request: Request): URL {
  const { protocol, host } = new URL(request.url);
  const input = `${protocol}//${request.headers.get("host") ?? host}`;
  return new URL(URL.canParse(input) ? input : request.url);
}

/** The sender of a request. */
export interface Caller {
  /** For the audit log and the page. */
  readonly name: string;
  readonly role: Role;
  /** True if the caller was authenticated by a session cookie. */
  readonly hasSession: boolean;
  /** Checks the credentials again, for a request that stays open. Absent if they cannot change. */
  readonly hasRole?: () => Promise<boolean>;
  /** Absent if the caller has no rate. */
  readonly rate?: AdmittedRate | undefined;
}
