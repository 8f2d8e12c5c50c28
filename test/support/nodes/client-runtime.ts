/**
 * A client outside of three nodes on virtual time, behind the interface of a test runtime. Its
 * requests go through a balancer that takes turns between the nodes, and through their HTTP
 * handlers. Only the sockets are left out.
 */
import { once } from "node:events";
import { onTestFinished, vi } from "vitest";
import type { AnyWorkflow } from "../../../src/api/workflows/definition.ts";
import { type ConnectOptions, HttpClient } from "../../../src/client/connect.ts";
import { SharedRequests } from "../../../src/client/shared-requests.ts";
import type { NodeCore } from "../../../src/runtime/node-core.ts";
import { Access } from "../../../src/server/access/access.ts";
import { checkServeOptions } from "../../../src/server/access/serve-options.ts";
import { ServerApp, type ServerAppOptions } from "../../../src/server/app.ts";
import { ServedNode } from "../../../src/server/base/served-node.ts";
import { isStreamed } from "../../../src/server/base/streaming.ts";
import { OpenRequests } from "../../../src/server/open-requests.ts";
import { ROUTES } from "../../../src/server/routes/routes.ts";
import { BulkOperations } from "../../../src/server/routes/runs/bulk-operations.ts";
import { Causes } from "../../../src/server/stats/causes.ts";
import { silentLogger } from "../../../src/util/base/logger.ts";
import { SeededIds } from "../../../src/util/bytes/ids.ts";
import { SeededRandom } from "../../../src/util/system/random.ts";
import type { Scheduler, TimerHandle } from "../../../src/util/system/scheduler.ts";
import type { Duration } from "../../../src/util/text/duration.ts";
import { type ClusterMode, ClusterRuntime, type ClusterRuntimeOptions } from "./cluster-runtime.ts";

export type Fetch = NonNullable<ConnectOptions["fetch"]>;

/** By default, calls share a request if they are made together. */
type ClientMode = ClusterMode & { readonly sharing?: "always" | "never" };

/** Scenarios wait for years, which must not take millions of requests. */
const POLL_MS = 30 * 86_400_000;

class PatientNode extends ServedNode {
  override allowedWait(waitMs: number): number {
    return waitMs;
  }
}

export class ClientRuntime extends HttpClient {
  /** The same cluster, as its members see it. */
  readonly inside: ClusterRuntime;

  private constructor(inside: ClusterRuntime, mode: ClientMode, through: (fetch: Fetch) => Fetch) {
    const scheduler = pumped(inside);
    const ids = new SeededIds(new SeededRandom(mode.seed + 2));
    const options = {
      urls: "http://balancer.test",
      fetch: through(balancer(inside, mode.sharing !== "never")),
    };
    super(
      { ...options, interceptors: inside.cluster.interceptors },
      { scheduler, ids, pollMs: POLL_MS },
    );
    this.inside = inside;
    if (mode.sharing === "always") shareAlways();
  }

  /** `through` may disturb the requests. */
  static async open(
    mode: ClientMode,
    options: ClusterRuntimeOptions,
    through = (fetch: Fetch): Fetch => fetch,
  ): Promise<ClientRuntime> {
    // A client loads this on demand, which takes real time.
    await import("../../../src/client/histories.ts");
    return new ClientRuntime(await ClusterRuntime.openIn(mode, options), mode, through);
  }

  get events(): ClusterRuntime["events"] {
    return this.inside.events;
  }

  now(): number {
    return this.inside.now();
  }

  sleep(duration: Duration): Promise<void> {
    return this.inside.sleep(duration);
  }

  executions(stepName: string): number {
    return this.inside.executions(stepName);
  }

  restart(options?: Parameters<ClusterRuntime["restart"]>[0]): Promise<void> {
    return this.inside.restart(options);
  }

  registerWorkflow<W extends AnyWorkflow>(definition: W): W {
    return this.inside.registerWorkflow(definition);
  }

  override async close(): Promise<void> {
    await super.close();
    await this.inside.close();
  }
}

/**
 * Until the test ends, gives each call that may share a request a companion: the wait for the
 * result of a run that does not exist.
 */
function shareAlways(): void {
  const send = Reflect.get(SharedRequests.prototype, "send");
  if (vi.isMockFunction(send)) return;
  const spy = vi.spyOn(SharedRequests.prototype, "send").mockImplementation(function (call) {
    const { base, bearer, request } = call;
    send.call(this, call);
    if (request.isShareable !== true) return;
    const end = () => ((companion.isOver = true), companion.onEnded?.());
    const companion = {
      base,
      bearer,
      request: { ...request, body: undefined, workflowId: undefined },
      isOver: false,
      onEnded: null as (() => void) | null,
      sharedText: () => JSON.stringify({ method: "GET", path: "/runs/companion/result" }),
      answer: end,
      sendAlone: end,
    };
    send.call(this, companion);
  });
  onTestFinished(() => spy.mockRestore());
}

function balancer(inside: ClusterRuntime, isSharing: boolean): Fetch {
  const cluster = inside.cluster.nodes;
  const apps = new WeakMap<NodeCore, ServerApp>();
  let turn = 0;
  return async (url, init) => {
    turn += 1;
    const nodeId = cluster.living[turn % cluster.living.length];
    if (nodeId === undefined) return new Response(null, { status: 503 });
    const core = cluster.core(nodeId);
    const app = apps.get(core) ?? appOf(new PatientNode(cluster.node(nodeId), core));
    apps.set(core, app);
    // The death of a node breaks its responses, also one that has begun.
    const { signal } = cluster.host(nodeId).dying;
    const ended = new AbortController();
    const died = once(signal, "abort", ended).then(() => null);
    const response = await Promise.race([
      app.fetch(new Request(url, init), {}, undefined, isSharing),
      died,
    ]).finally(() => ended.abort());
    if (response === null || signal.aborted) return new Response(null, { status: 502 });
    if (!isStreamed(response)) return response;
    return new Response(response.body?.pipeThrough(new TransformStream(), { signal }), response);
  };
}

/**
 * Returns a handler without the parts that run on real time: metrics, figures and the change feed.
 */
function appOf(node: ServedNode): ServerApp {
  // No other call of a client may need more than `operate`.
  const authenticate = ({ url }: Request) =>
    ({
      name: "client",
      role: new URL(url).pathname.endsWith("/delete") ? "admin" : "operate",
    }) as const;
  const checked = checkServeOptions({ listen: false, auth: { authenticate } });
  const access = new Access({ ...checked, tokens: null });
  const unused = { metrics: { answered: () => {} }, figures: { stepsOf: () => [] }, page: null };
  const repairs = { causes: new Causes(node), bulk: new BulkOperations() };
  const parts = { ...unused, node, access, routes: ROUTES, audit: silentLogger, basePath: "/" };
  const open = new OpenRequests(silentLogger);
  return new ServerApp({ ...parts, ...repairs, open } as unknown as ServerAppOptions);
}

/** Time passes while the client has a timer, which it has during each request and each pause. */
function pumped({ cluster }: ClusterRuntime): Scheduler {
  const time = cluster.clock.scheduler;
  const ends = new WeakMap<TimerHandle, () => void>();
  return {
    now: () => time.now(),
    wallMs: () => time.wallMs(),
    setImmediate: (callback) => {
      const handle = time.setImmediate(callback);
      void cluster.during(new Promise<void>((resolve) => time.setImmediate(resolve)));
      return handle;
    },
    clearImmediate: (handle) => time.clearImmediate(handle),
    setTimeout: (callback, delayMs) => {
      const handle = time.setTimeout(() => {
        callback();
        ends.get(handle)?.();
      }, delayMs);
      void cluster.during(new Promise<void>((resolve) => ends.set(handle, resolve)));
      return handle;
    },
    clearTimeout: (handle) => {
      time.clearTimeout(handle);
      ends.get(handle)?.();
    },
  };
}
