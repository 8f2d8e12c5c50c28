/**
 * Access says who a caller is and what they may do.
 *
 * Without `auth` everything is allowed to this machine, and only there: requests must have come over
 * its loopback and name it as their host, so that no page of another site can lead a browser here.
 */
import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { parse as parseCookies } from "hono/utils/cookie";
import type { RateLimiterMemory } from "rate-limiter-flexible";
import type { Role } from "./answers.ts";
import { NotSignedInError, RequestRefusedError, RoleTooLowError } from "./errors.ts";
import type { Caller } from "./route.ts";
import type { CheckedOptions } from "./serve-options.ts";
import type { KnownToken, Tokens } from "./tokens.ts";
import { mayDo } from "./tokens.ts";

/** What is known of a request beside itself. */
export interface RequestBindings {
  /** The request of node:http, of which only the socket is looked at. */
  readonly incoming?: Pick<IncomingMessage, "socket"> | undefined;
}

/** Name of the cookie for which a token is traded. */
export const SESSION_COOKIE = "raftwork_session";

/** Wrong tokens from one address in a minute. More are not looked at. */
const WRONG_TOKENS_MAX = 10;
const MINUTE_S = 60;

const LOCAL_NAME = /^(localhost|127\.0\.0\.1|\[::1\])$/i;
const LOCAL_ADDRESS = /^(::ffff:)?127\.|^::1$/;

/** What access stands on. */
export interface AccessOptions
  extends Pick<CheckedOptions, "auth" | "publicUrl" | "tls" | "values"> {
  /** Null when there is no file of them. */
  readonly tokens: Tokens | null;
}

/** Who may do what. */
export class Access {
  readonly #options: AccessOptions;
  #limiter: RateLimiterMemory | null = null;

  constructor(options: AccessOptions) {
    this.#options = options;
  }

  /**
   * The caller, who may do what `needed` may.
   *
   * @throws {NotSignedInError} @throws {RoleTooLowError} @throws {RequestRefusedError}
   */
  async allow(request: Request, env: RequestBindings, needed: Role): Promise<Caller> {
    const caller = await this.#callerOf(request, env);
    if (caller === null) throw new NotSignedInError("none");
    if (mayDo(caller.role, needed)) return caller;
    throw new RoleTooLowError({ neededRole: needed, role: caller.role });
  }

  /** Refuses what a page of another site can make a browser send. */
  checkChange(request: Request): void {
    const type = request.headers.get("content-type") ?? "none";
    if (request.method === "POST" && !/^application\/json\s*(;|$)/i.test(type)) {
      const expected = "content-type: application/json";
      throw new RequestRefusedError({ status: 415, expected, found: JSON.stringify(type) });
    }
    const origin = request.headers.get("origin");
    if (origin === null) return;
    const { publicUrl } = this.#options;
    const isOwn = URL.canParse(origin) && new URL(origin).host === hostOf(request).host;
    if (isOwn || origin === publicUrl?.origin) return;
    const expected = "a request of this server's own page";
    throw new RequestRefusedError({ status: 403, expected, found: `origin ${origin}` });
  }

  /** Whether a caller sees no inputs, results and variables. */
  areValuesHidden({ role }: Pick<Caller, "role">): boolean {
    return this.#options.values === "hidden" && role !== "admin";
  }

  /** The address from which a request has come, as far as it is known. */
  addressOf(request: Request, env: RequestBindings): string {
    const forwarded = request.headers.get("x-forwarded-for");
    // The last one is what the proxy itself has seen; those before it are said by the caller.
    const seen = this.#options.tls === "terminatedElsewhere" ? forwarded?.split(",").at(-1) : null;
    return seen?.trim() ?? env.incoming?.socket.remoteAddress ?? "unknown";
  }

  /** A token, and the value of the cookie that stands for it. @throws {NotSignedInError} when it is wrong. */
  async signIn(
    given: string,
    request: Request,
    env: RequestBindings,
  ): Promise<{ readonly token: KnownToken; readonly session: string }> {
    const { tokens } = this.#options;
    const token = await this.#tokenOf(given, this.addressOf(request, env));
    return { token, session: tokens?.session(token) ?? "" };
  }

  /** Whether the browser speaks TLS: only then it keeps a cookie that asks for it. */
  isOverTls(request: Request): boolean {
    const { tls } = this.#options;
    return tls === "terminatedElsewhere" || new URL(request.url).protocol === "https:";
  }

  async #callerOf(request: Request, env: RequestBindings): Promise<Caller | null> {
    const { auth, tokens } = this.#options;
    if (auth === null) return this.#localCaller(request, env);
    const own = (await auth.authenticate?.(request)) ?? null;
    if (own !== null) return { name: own.name, role: own.role, hasSession: false };
    const bearer = /^Bearer +(\S+)$/i.exec(request.headers.get("authorization") ?? "")?.[1];
    if (bearer !== undefined) {
      const { name, role } = await this.#tokenOf(bearer, this.addressOf(request, env));
      return { name, role, hasSession: false };
    }
    const cookies = parseCookies(request.headers.get("cookie") ?? "", SESSION_COOKIE);
    const session = cookies[SESSION_COOKIE];
    const known = session === undefined ? null : ((await tokens?.ofSession(session)) ?? null);
    if (known !== null) {
      return { name: known.name, role: known.role, hasSession: true };
    }
    const client = this.#clientOf(env);
    if (client !== null) return client;
    const { anonymous = "none" } = auth;
    return anonymous === "none" ? null : { name: "anonymous", role: anonymous, hasSession: false };
  }

  #localCaller(request: Request, { incoming }: RequestBindings): Caller {
    const socket = incoming?.socket;
    const isLocal =
      LOCAL_ADDRESS.test(socket?.remoteAddress ?? "") &&
      LOCAL_ADDRESS.test(socket?.localAddress ?? "");
    if (!isLocal) {
      const expected = "the option auth of serve, because requests do not come from this machine";
      throw new RequestRefusedError({ status: 403, expected, found: "none" });
    }
    const { host, hostname } = hostOf(request);
    if (!LOCAL_NAME.test(hostname) && host !== this.#options.publicUrl?.host) {
      const expected = "localhost, 127.0.0.1, [::1] or that of publicUrl as host";
      throw new RequestRefusedError({ status: 421, expected, found: JSON.stringify(host) });
    }
    return { name: "this machine", role: "admin", hasSession: false };
  }

  async #tokenOf(token: string, address: string): Promise<KnownToken> {
    const limiter = await this.#limiterOfTokens();
    const seen = await limiter.get(address);
    if (seen !== null && seen.consumedPoints >= WRONG_TOKENS_MAX) {
      throw new RequestRefusedError({
        status: 429,
        expected: `at most ${WRONG_TOKENS_MAX} wrong tokens a minute from one address`,
        found: "more",
        retryAfterS: Math.ceil(seen.msBeforeNext / 1000),
      });
    }
    const found = (await this.#options.tokens?.find(token)) ?? null;
    if (found !== null) return found;
    await limiter.penalty(address);
    throw new NotSignedInError("another one");
  }

  async #limiterOfTokens(): Promise<RateLimiterMemory> {
    if (this.#limiter === null) {
      const limits = await import("rate-limiter-flexible");
      const options = { points: WRONG_TOKENS_MAX, duration: MINUTE_S };
      this.#limiter ??= new limits.RateLimiterMemory(options);
    }
    return this.#limiter;
  }

  /** Who has shown a certificate of the authority for clients, and is named in the options. */
  #clientOf({ incoming }: RequestBindings): Caller | null {
    const socket = incoming?.socket as Partial<TLSSocket> | undefined;
    if (socket?.authorized !== true) return null;
    const name = socket.getPeerCertificate?.().subject.CN;
    const client = this.#options.auth?.clients?.find((one) => one.name === name);
    return client === undefined ? null : { ...client, hasSession: false };
  }
}

function hostOf(request: Request): URL {
  const { protocol, host } = new URL(request.url);
  const given = `${protocol}//${request.headers.get("host") ?? host}`;
  return new URL(URL.canParse(given) ? given : request.url);
}
