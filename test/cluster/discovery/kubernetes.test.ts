// Goal: Kubernetes discovery survives whatever the API server sends, and leaves nothing behind. Method: a fake informer in place of the
// client library; the tests in test/processes use the real one.
import { expect, test } from "vitest";
import {
  type ClientLibrary,
  KubernetesDiscovery,
} from "../../../src/cluster/discovery/kubernetes.ts";
import { silentLogger } from "../../../src/util/logger.ts";
import { VirtualScheduler } from "../../../src/util/virtual-scheduler.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

/** Watches as soon as it has listed, also when it was stopped meanwhile. */
class ListingInformer {
  isWatching = false;
  listed: () => void = () => {};
  readonly begun: Promise<void>;
  #begin: () => void = () => {};

  constructor() {
    this.begun = new Promise((resolve) => {
      this.#begin = resolve;
    });
  }

  on(): void {}

  list(): [] {
    return [];
  }

  async start(): Promise<void> {
    this.#begin();
    await new Promise<void>((resolve) => {
      this.listed = resolve;
    });
    this.isWatching = true;
  }

  async stop(): Promise<void> {
    this.isWatching = false;
  }
}

function open(informer: object, logger = silentLogger): Promise<KubernetesDiscovery> {
  const client = {
    KubeConfig: class {
      loadFromDefault(): void {}
      loadFromCluster(): void {}
      makeApiClient(): object {
        return {};
      }
    },
    DiscoveryV1Api: null,
    makeInformer: () => informer,
  } as unknown as ClientLibrary;
  const options = {
    service: "raftwork",
    namespace: "shop",
    port: "raft",
    scheduler: new VirtualScheduler(),
    logger,
  };
  return KubernetesDiscovery.open(options, async () => client);
}

test("discovery that is stopped while it lists does not watch", async () => {
  const informer = new ListingInformer();
  const discovery = await open(informer);
  const starting = discovery.start();
  await informer.begun;
  await discovery.stop();
  informer.listed();
  await starting;
  expect(informer.isWatching).toBe(false);
});

/** Starts discovery over an informer that has these slices, and reports a change as the library does. */
async function discover(slices: readonly unknown[]) {
  const listeners = new Map<string, () => void>();
  const lines: LogLine[] = [];
  const discovery = await open(
    {
      on: (event: string, listener: () => void) => listeners.set(event, listener),
      list: () => slices,
      start: async () => {},
      stop: async () => {},
    },
    recordingLogger(lines),
  );
  await discovery.start();
  listeners.get("update")?.();
  return { peers: discovery.peers(), warnings: lines.filter(({ level }) => level === "warn") };
}

const ports = [{ name: "raft", port: 7400 }];
const amber = { ports, endpoints: [{ addresses: ["10.0.0.1"], hostname: "amber" }] };

test.each([
  { name: "without ports and endpoints", slice: { ports: null, endpoints: null } },
  { name: "without endpoints", slice: { ports, endpoints: null } },
  { name: "without a port number", slice: { ...amber, ports: [{ name: "raft", port: null }] } },
  {
    name: "without addresses",
    slice: { ports, endpoints: [{ addresses: null, conditions: null }] },
  },
])("a slice $name, written with null, is empty", async ({ slice }) => {
  expect(await discover([slice, amber])).toEqual({
    peers: [{ address: "10.0.0.1:7400", nodeId: "amber" }],
    warnings: [],
  });
});

test.each([null, { ports: "raft" }, { ports, endpoints: [{ addresses: [7] }] }])(
  "a malformed slice is ignored with a warning, and the others count: %j",
  async (slice) => {
    const { peers, warnings } = await discover([slice, amber]);
    expect(peers).toEqual([{ address: "10.0.0.1:7400", nodeId: "amber" }]);
    expect(warnings).toMatchObject([{ fields: { service: "raftwork" } }]);
  },
);
