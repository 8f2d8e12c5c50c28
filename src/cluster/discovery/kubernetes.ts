/**
 * KubernetesDiscovery lists and watches the EndpointSlices of a service. It needs permission to
 * list and watch `endpointslices` of `discovery.k8s.io` in its namespace. Endpoints that are not
 * ready count: a node is ready only when it has found the others.
 *
 * The optional package `@kubernetes/client-node` supplies the server's address and the credentials.
 * Its informer is not used: that restarts watches in promises that it does not await, so an
 * unreadable token or a malformed event ends the process.
 *
 * Invariants: a failure keeps the last list. Each kind of failure is one warning, until a round has
 * ended without a failure.
 */
import { readFile } from "node:fs/promises";
import type { IncomingMessage, RequestOptions } from "node:http";
import { InvalidArgumentError } from "../../errors/index.ts";
import type { Logger } from "../../util/base/logger.ts";
import { importModule } from "../../util/system/import-module.cjs";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import type * as Schemas from "./endpoint-slice.ts";
import { type Candidate, CandidateList, type Discovery } from "./source.ts";

/** Checked options of a KubernetesDiscovery. */
export interface KubernetesDiscoveryOptions {
  readonly service: string;
  /** Null for the namespace that this pod runs in. */
  readonly namespace: string | null;
  /** Name of the port in the service. */
  readonly port: string;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

interface KubeConfig {
  loadFromDefault(): void;
  loadFromCluster(): void;
  getCurrentCluster(): { readonly server: string } | null;
  /** Adds the agent and the credentials, which it reads from files. */
  applyToHTTPSOptions(options: RequestOptions): Promise<void>;
}

/** The part of the package that is used. Importing its own types would make it a dependency. */
export interface ClientLibrary {
  readonly KubeConfig: new () => KubeConfig;
}

/** Pause between two rounds, in ms. A round is one list and one watch. */
const RETRY_DELAY_MS = 1000;
/**
 * Time limit of a list, and grace for a watch to end, in ms. It detects a connection that died
 * silently.
 */
const TIMEOUT_MS = 30_000;
/** The server ends a watch after this time, in s. */
const WATCH_S = 300;
/**
 * A service may have no endpoints for this long without a warning, in ms: pods are listed shortly
 * after they start.
 */
const EMPTY_WARNING_MS = 10_000;
const NAMESPACE_FILE = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";

/** The API server refused a request. */
class StatusError extends Error {
  readonly code: number;

  constructor(code: number, detail: string) {
    super(`the Kubernetes API server answered ${code}: ${detail.trim().slice(0, 500)}`);
    this.code = code;
  }
}

/** Finds nodes by the endpoints of a service. */
export class KubernetesDiscovery implements Discovery {
  readonly #options: KubernetesDiscoveryOptions;
  readonly #config: KubeConfig;
  readonly #schemas: typeof Schemas;
  readonly #list = new CandidateList();
  /** Candidates by the name of their slice. */
  readonly #slices = new Map<string, readonly Candidate[]>();
  /** Kinds of failure that were logged as a warning. */
  readonly #warned = new Set<string>();
  #namespace = "";
  #request: AbortController | null = null;
  #roundTimer: TimerHandle | null = null;
  #emptyTimer: TimerHandle | null = null;
  #isStopped = false;

  private constructor(
    options: KubernetesDiscoveryOptions,
    config: KubeConfig,
    schemas: typeof Schemas,
  ) {
    this.#options = options;
    this.#config = config;
    this.#schemas = schemas;
  }

  /** @throws {InvalidArgumentError} when the optional package is not installed. */
  static async open(
    options: KubernetesDiscoveryOptions,
    load: () => Promise<ClientLibrary> = loadClient,
  ): Promise<KubernetesDiscovery> {
    const { KubeConfig } = await load();
    return new KubernetesDiscovery(options, new KubeConfig(), await import("./endpoint-slice.ts"));
  }

  async start(): Promise<void> {
    // Without a cluster or a file the library's own default is a server on localhost.
    if (process.env["KUBERNETES_SERVICE_HOST"] === undefined) this.#config.loadFromDefault();
    else this.#config.loadFromCluster();
    this.#namespace = this.#options.namespace ?? (await ownNamespace());
    void this.#round();
  }

  peers(): readonly Candidate[] {
    return this.#list.candidates;
  }

  subscribe(changed: () => void): () => void {
    return this.#list.subscribe(changed);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#request?.abort();
    for (const timer of [this.#roundTimer, this.#emptyTimer]) {
      if (timer !== null) this.#options.scheduler.clearTimeout(timer);
    }
    return Promise.resolve();
  }

  /** Lists, watches until the watch ends, and schedules the next round. Never rejects. */
  async #round(): Promise<void> {
    try {
      await this.#watch(await this.#listSlices());
      this.#warned.clear();
    } catch (error) {
      if (!this.#isStopped) this.#reportFailure(error);
    }
    if (this.#isStopped) return;
    this.#roundTimer = this.#options.scheduler.setTimeout(() => {
      void this.#round();
    }, RETRY_DELAY_MS);
  }

  /** Replaces all slices, and returns the version of the list. */
  async #listSlices(): Promise<string> {
    const body = await this.#get({}, TIMEOUT_MS, textOf);
    const { metadata, items } = this.#schemas.parseList(body);
    this.#slices.clear();
    for (const slice of items) this.#put(slice);
    this.#publish();
    return metadata.resourceVersion;
  }

  async #watch(resourceVersion: string): Promise<void> {
    const query = { watch: "true", resourceVersion, timeoutSeconds: `${WATCH_S}` };
    await this.#get(query, WATCH_S * 1000 + TIMEOUT_MS, async (response) => {
      for await (const line of linesOf(response)) {
        const event = this.#schemas.parseEvent(line);
        if (event.type === "BOOKMARK") continue;
        if (event.type === "ERROR") {
          // 410: the version is too old. The next round lists again.
          if (event.object.code === 410) return;
          throw new StatusError(event.object.code, event.object.message);
        }
        if (event.type === "DELETED") this.#slices.delete(event.object.metadata.name);
        else this.#put(event.object);
        this.#publish();
      }
    });
  }

  /** Requests the slices of the service, and passes a response with status 200 to `read`. */
  async #get<T>(
    query: Readonly<Record<string, string>>,
    timeoutMs: number,
    read: (response: IncomingMessage) => Promise<T>,
  ): Promise<T> {
    const { service, scheduler } = this.#options;
    const server = this.#config.getCurrentCluster()?.server;
    if (server === undefined) throw new Error("the kubeconfig has no current cluster");
    const labelSelector = `kubernetes.io/service-name=${service}`;
    const url = new URL(
      `${server.replace(/\/$/, "")}/apis/discovery.k8s.io/v1/namespaces/${encodeURIComponent(this.#namespace)}/endpointslices`,
    );
    url.search = new URLSearchParams({ labelSelector, ...query }).toString();
    const options: RequestOptions = {};
    await this.#config.applyToHTTPSOptions(options);
    const { get } = await (url.protocol === "http:" ? import("node:http") : import("node:https"));
    if (this.#isStopped) throw new Error("discovery has stopped");

    const request = new AbortController();
    this.#request = request;
    const timer = scheduler.setTimeout(() => {
      request.abort(new Error(`no complete answer within ${timeoutMs} ms`));
    }, timeoutMs);
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        get(url, { ...options, signal: request.signal }, resolve)
          .on("error", reject)
          // Probes keep an idle watch open through NAT, and find a dead server before the timeout
          // does.
          .on("socket", (socket) => socket.setKeepAlive(true, TIMEOUT_MS));
      });
      if (response.statusCode === 200) return await read(response);
      throw new StatusError(response.statusCode ?? 0, await textOf(response));
    } finally {
      scheduler.clearTimeout(timer);
      this.#request = null;
    }
  }

  #put(slice: Schemas.NamedSlice): void {
    const { name } = slice.metadata;
    try {
      this.#slices.set(name, this.#schemas.parseCandidates(slice, this.#options.port));
    } catch (error) {
      this.#slices.delete(name);
      this.#warnOnce("slice", { slice: name, err: error }, "ignoring a malformed EndpointSlice");
    }
  }

  #publish(): void {
    if (this.#isStopped) return;
    const { service, port, scheduler, logger } = this.#options;
    const candidates = [...this.#slices.values()].flat();
    if (candidates.length === 0) {
      // The handle stays when the timer has fired, so the warning is not repeated.
      this.#emptyTimer ??= scheduler.setTimeout(() => {
        logger.warn(
          { service, namespace: this.#namespace, port },
          this.#slices.size === 0
            ? "Kubernetes has no such service; check the options service and namespace"
            : "the Kubernetes service has no endpoints; check its selector and the name of its port",
        );
      }, EMPTY_WARNING_MS);
    } else if (this.#emptyTimer !== null) {
      scheduler.clearTimeout(this.#emptyTimer);
      this.#emptyTimer = null;
    }
    this.#list.set(candidates);
  }

  #reportFailure(error: unknown): void {
    // Messages contain dates and request ids, so failures are compared by code.
    const { code, name } = Object(error) as { code?: unknown; name?: unknown };
    const message =
      code === 403
        ? "Kubernetes discovery needs permission to list and watch endpointslices.discovery.k8s.io; see the Role in deploy/kubernetes"
        : "Kubernetes discovery failed; retrying";
    this.#warnOnce(String(code ?? name), { err: error }, message);
  }

  #warnOnce(kind: string, fields: object, message: string): void {
    const { service, logger } = this.#options;
    const level = this.#warned.has(kind) ? "debug" : "warn";
    this.#warned.add(kind);
    logger[level]({ service, namespace: this.#namespace, ...fields }, message);
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) text += chunk as string;
  return text;
}

/**
 * Complete lines of a watch. A broken connection only ends them: proxies close idle watches, and
 * the next list finds a real failure.
 */
async function* linesOf(response: IncomingMessage): AsyncGenerator<string> {
  let rest = "";
  try {
    for await (const chunk of response.setEncoding("utf8")) {
      const lines = (rest + (chunk as string)).split("\n");
      rest = lines.pop() ?? "";
      yield* lines.filter((line) => line.trim() !== "");
    }
  } catch {
    return;
  }
}

async function ownNamespace(): Promise<string> {
  const text = await readFile(NAMESPACE_FILE, "utf8").catch(() => "default");
  return text.trim();
}

async function loadClient(): Promise<ClientLibrary> {
  const name = "@kubernetes/client-node";
  try {
    return (await importModule(name)) as ClientLibrary;
  } catch (cause) {
    const message = `cluster.discovery of type "kubernetes" needs the package ${name}, which could not be loaded. Run npm install ${name}`;
    throw new InvalidArgumentError({ field: "cluster.discovery", message }, { cause });
  }
}
