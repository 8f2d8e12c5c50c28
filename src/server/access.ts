/**
 * Authentication and authorization of requests.
 *
 * Without `auth`, local callers may do everything and all others are refused: a request must arrive over loopback and have a local name as
 * its host, so that a page of another site cannot direct a browser here.
 */
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { parse as parseCookies } from "hono/utils/cookie";
import type { RateLimiterMemory } from "rate-limiter-flexible";
import type { RateOptions } from "../api/queue.ts";
import type { Role } from "./answers.ts";
import { NotSignedInError, RequestRefusedError, RoleTooLowError } from "./errors.ts";
import { checkRequestRate, RateLimits, type RequestRate } from "./rate-limits.ts";
import type { Caller } from "./route.ts";
import type { CheckedOptions, KnownCaller } from "./serve-options.ts";
import type { KnownToken, Tokens } from "./tokens.ts";
import { mayDo } from "./tokens.ts";

/** Context of a request, besides the request itself. */
export interface RequestBindings {
  /** The node:http request. Only its socket is used. */
  readonly incoming?: Pick<IncomingMessage, "socket"> | undefined;
}

/** Name of the session cookie that a token is exchanged for. */
export const SESSION_COOKIE = "raftwork_session";

/** Limit on wrong tokens per address and minute. Further tokens are refused unchecked. */
const WRONG_TOKENS_MAX = 10;
const MINUTE_S = 60;

const LOCAL_NAME = /^(localhost|127\.0\.0\.1|\[::1\])$/i;
const LOCAL_ADDRESS = /^(::ffff:)?127\.|^::1$/;

export interface AccessOptions
  extends Pick<CheckedOptions, "auth" | "cors" | "publicUrl" | "tls" | "values"> {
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
   * Returns the caller, who must have the role `needed` or a higher one.
   *
   * @throws {NotSignedInError} @throws {RoleTooLowError} @throws {RateLimitedError} @throws {RequestRefusedError}
   */
  async allow(request: Request, env: RequestBindings, needed: Role): Promise<Caller> {
    const caller = await this.#callerOf(request, env);
    if (caller === null) throw new NotSignedInError("none");
    if (mayDo(caller.role, needed)) return caller;
    throw new RoleTooLowError({ neededRole: needed, role: caller.role });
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

  /** Refuses cross-site requests (CSRF protection), except those of an origin in `cors` that `allow` has authenticated. */
  checkChange(request: Request, isAuthenticated: boolean): void {
    const type = request.headers.get("content-type") ?? "none";
    if (request.method === "POST" && !/^application\/json\s*(;|$)/i.test(type)) {
      const expected = "content-type: application/json";
      throw new RequestRefusedError({ status: 415, expected, found: JSON.stringify(type) });
    }
    const origin = request.headers.get("origin");
    if (origin === null || this.#isOwn(origin, request)) return;
    if (isAuthenticated && this.corsOrigin(request) !== null) return;
    const expected = "a same-origin request";
    throw new RequestRefusedError({ status: 403, expected, found: `origin ${origin}` });
  }

  /** Returns true if inputs, results and variables are hidden from the caller. */
  areValuesHidden({ role }: Pick<Caller, "role">): boolean {
    return this.#options.values === "hidden" && role !== "admin";
  }

  /** Returns the client's address, or "unknown". */
  addressOf(request: Request, env: RequestBindings): string {
    const forwarded = request.headers.get("x-forwarded-for");
    // The proxy appends the address that it saw. Earlier entries come from the caller and cannot be trusted.
    const seen = this.#options.tls === "terminatedElsewhere" ? forwarded?.split(",").at(-1) : null;
    return seen?.trim() ?? env.incoming?.socket.remoteAddress ?? "unknown";
  }

  /** Returns the matching token and the value of its session cookie. @throws {NotSignedInError} if the token is wrong. */
  async signIn(
    given: string,
    request: Request,
    env: RequestBindings,
  ): Promise<{ readonly token: KnownToken; readonly session: string }> {
    const { tokens } = this.#options;
    const token = await this.#tokenOf(given, this.addressOf(request, env));
    return { token, session: tokens?.session(token) ?? "" };
  }

  /** Returns true if the browser uses TLS. Only then does it store a `Secure` cookie. */
  isOverTls(request: Request): boolean {
    const { tls } = this.#options;
    return tls === "terminatedElsewhere" || new URL(request.url).protocol === "https:";
  }

  async #callerOf(request: Request, env: RequestBindings): Promise<Caller | null> {
    const { auth, tokens } = this.#options;
    if (auth === null) return this.#localCaller(request, env);
    const bearer = /^Bearer +(\S+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
    // A browser adds cookies and client certificates by itself, so from another origin only a token counts.
    const isForeign = this.corsOrigin(request) !== null;
    if (isForeign && bearer === undefined) return null;
    const own = (await auth.authenticate?.(isForeign ? withoutCookies(request) : request)) ?? null;
    if (own !== null) return this.#admitNamed(own);
    if (bearer !== undefined) {
      return this.#admitToken(await this.#tokenOf(bearer, this.addressOf(request, env)), false);
    }
    const cookies = parseCookies(request.headers.get("cookie") ?? "", SESSION_COOKIE);
    const session = cookies[SESSION_COOKIE];
    const known = session === undefined ? null : ((await tokens?.ofSession(session)) ?? null);
    if (known !== null) return this.#admitToken(known, true);
    const client = this.#clientOf(env);
    if (client !== null) return this.#admitNamed(client);
    const { anonymous = "none" } = auth;
    return anonymous === "none" ? null : { name: "anonymous", role: anonymous, hasSession: false };
  }

  /** Counts a request against its token's rate. Sessions count with the token that they were exchanged for. */
  async #admitToken(token: KnownToken, hasSession: boolean): Promise<Caller> {
    const { name, role, sha256, rate } = token;
    if (rate !== null) await this.#rates.count(`token ${sha256}`, name, rate);
    return { name, role, hasSession };
  }

  /** Counts a request against the rate of a caller from `authenticate` or `clients`. */
  async #admitNamed({ name, role, rate }: KnownCaller): Promise<Caller> {
    if (rate !== undefined) await this.#rates.count(`name ${name}`, name, rateInCode(rate));
    return { name, role, hasSession: false };
  }

  #localCaller(request: Request, { incoming }: RequestBindings): Caller {
    const socket = incoming?.socket;
    const isLocal =
      LOCAL_ADDRESS.test(socket?.remoteAddress ?? "") &&
      LOCAL_ADDRESS.test(socket?.localAddress ?? "");
    if (!isLocal) {
      const expected = "the auth option of serve, which requests from other machines require";
      throw new RequestRefusedError({ status: 403, expected, found: "none" });
    }
    const { host, hostname } = hostOf(request);
    if (!LOCAL_NAME.test(hostname) && host !== this.#options.publicUrl?.host) {
      const expected = "the host localhost, 127.0.0.1, [::1] or that of publicUrl";
      throw new RequestRefusedError({ status: 421, expected, found: JSON.stringify(host) });
    }
    return { name: "this machine", role: "admin", hasSession: false };
  }

  async #tokenOf(token: string, address: string): Promise<KnownToken> {
    const limiter = await this.#tokenLimiter();
    const seen = await limiter.get(address);
    if (seen !== null && seen.consumedPoints >= WRONG_TOKENS_MAX) {
      throw new RequestRefusedError({
        status: 429,
        expected: `at most ${WRONG_TOKENS_MAX} invalid tokens per minute from one address`,
        found: "more",
        retryAfterS: Math.ceil(seen.msBeforeNext / 1000),
      });
    }
    const found = (await this.#options.tokens?.find(token)) ?? null;
    if (found !== null) return found;
    await limiter.penalty(address);
    throw new NotSignedInError("an unknown token");
  }

  async #tokenLimiter(): Promise<RateLimiterMemory> {
    if (this.#limiter === null) {
      const limits = await import("rate-limiter-flexible");
      const options = { points: WRONG_TOKENS_MAX, duration: MINUTE_S };
      this.#limiter ??= new limits.RateLimiterMemory(options);
    }
    return this.#limiter;
  }

  /** Returns the caller if it presented a certificate signed by the client CA and is listed in `auth.clients`. */
  #clientOf({ incoming }: RequestBindings): KnownCaller | null {
    const socket = incoming?.socket as Partial<TLSSocket> | undefined;
    if (socket?.authorized !== true) return null;
    const name = socket.getPeerCertificate?.().subject.CN;
    return this.#options.auth?.clients?.find((one) => one.name === name) ?? null;
  }
}

/** An invalid rate is the server's mistake, not the caller's, so it is logged and answered with 500. */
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
  const given = `${protocol}//${request.headers.get("host") ?? host}`;
  return new URL(URL.canParse(given) ? given : request.url);
}
