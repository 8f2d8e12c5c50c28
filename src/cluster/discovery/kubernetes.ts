/**
 * KubernetesDiscovery lists and watches the EndpointSlices of a service. It needs the optional package `@kubernetes/client-node`, and
 * the right to get, list and watch `endpointslices` of `discovery.k8s.io` in its namespace.
 *
 * Endpoints that are not ready count: a node is ready only when it has found the others.
 */
import { readFile } from "node:fs/promises";
import { InvalidArgumentError } from "../../errors/index.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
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

/** The parts of the client library that are used; its own types would make it a dependency of ours. */
interface Informer {
  on(event: "add" | "update" | "delete", listener: () => void): void;
  on(event: "error", listener: (error: unknown) => void): void;
  list(): readonly unknown[];
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** An informer that ended is started again after this, in ms. */
const START_AGAIN_MS = 1000;
const NAMESPACE_FILE = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";

/** Nodes by the endpoints of a service. */
export class KubernetesDiscovery implements Discovery {
  readonly #options: KubernetesDiscoveryOptions;
  readonly #client: ClientLibrary;
  readonly #list = new CandidateList();
  #informer: Informer | null = null;
  #timer: TimerHandle | null = null;
  #isStopped = false;
  /** What went wrong last, as it was logged: the same thing every second is said once. */
  #said: string | null = null;

  private constructor(options: KubernetesDiscoveryOptions, client: ClientLibrary) {
    this.#options = options;
    this.#client = client;
  }

  /** @throws {InvalidArgumentError} when the optional package is not installed. */
  static async open(
    options: KubernetesDiscoveryOptions,
    load: () => Promise<ClientLibrary> = loadClient,
  ): Promise<KubernetesDiscovery> {
    return new KubernetesDiscovery(options, await load());
  }

  async start(): Promise<void> {
    const { candidatesOf } = await import("./endpoint-slice.ts");
    const { service, port, logger } = this.#options;
    const read = (slice: unknown): Candidate[] => {
      try {
        return candidatesOf(slice, port);
      } catch (error) {
        logger.warn({ service, err: error }, "ignoring a malformed EndpointSlice");
        return [];
      }
    };
    const informer = await this.#makeInformer();
    this.#informer = informer;
    const changed = (): void => {
      this.#said = null;
      this.#list.set(informer.list().flatMap(read));
    };
    for (const event of ["add", "update", "delete"] as const) informer.on(event, changed);
    informer.on("error", (error) => {
      this.#again(error);
    });
    await this.#begin();
  }

  peers(): readonly Candidate[] {
    return this.#list.candidates;
  }

  subscribe(changed: () => void): () => void {
    return this.#list.subscribe(changed);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    await this.#informer?.stop();
  }

  async #begin(): Promise<void> {
    if (this.#isStopped) return;
    try {
      await this.#informer?.start();
      // The library begins to watch when it has listed, also when it was stopped meanwhile.
      if (this.#isStopped) await this.#informer?.stop();
    } catch (error) {
      this.#again(error);
    }
  }

  /** Any error but an expired version ends the informer: it lists and watches anew after a pause, and the last list stays. */
  #again(error: unknown): void {
    if (this.#isStopped || this.#timer !== null) return;
    const { service, logger, scheduler } = this.#options;
    const level = String(error) === this.#said ? "debug" : "warn";
    this.#said = String(error);
    logger[level](
      { service, err: error },
      "Kubernetes does not say where other nodes are; asked again",
    );
    this.#timer = scheduler.setTimeout(() => {
      this.#timer = null;
      void this.#begin();
    }, START_AGAIN_MS);
  }

  async #makeInformer(): Promise<Informer> {
    const { service } = this.#options;
    const client = this.#client;
    const config = new client.KubeConfig();
    // Without a cluster or a file the library's own default is a server on localhost.
    if (process.env["KUBERNETES_SERVICE_HOST"] === undefined) config.loadFromDefault();
    else config.loadFromCluster();
    const namespace = this.#options.namespace ?? (await ownNamespace());
    const api = config.makeApiClient(client.DiscoveryV1Api);
    const labelSelector = `kubernetes.io/service-name=${service}`;
    const path = `/apis/discovery.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/endpointslices`;
    const list = (): Promise<unknown> =>
      api.listNamespacedEndpointSlice({ namespace, labelSelector });
    return client.makeInformer(config, path, list, labelSelector);
  }
}

async function ownNamespace(): Promise<string> {
  const text = await readFile(NAMESPACE_FILE, "utf8").catch(() => "default");
  return text.trim();
}

/** What is used of the package. */
export interface ClientLibrary {
  readonly KubeConfig: new () => {
    loadFromDefault(): void;
    loadFromCluster(): void;
    makeApiClient(api: unknown): {
      listNamespacedEndpointSlice(request: object): Promise<unknown>;
    };
  };
  readonly DiscoveryV1Api: unknown;
  makeInformer(config: unknown, path: string, list: unknown, labelSelector: string): Informer;
}

async function loadClient(): Promise<ClientLibrary> {
  // The name is a variable, so that neither bundlers nor type checkers ask for what may not be there.
  const name = "@kubernetes/client-node";
  try {
    return (await import(name)) as ClientLibrary;
  } catch (cause) {
    const expected = `used beside the package ${name}: npm install ${name}@1`;
    const found = "none that loads";
    throw new InvalidArgumentError({ field: "cluster.discovery", expected, found }, { cause });
  }
}
