// Goal: multicast DNS discovery follows RFC 6762 in what it sends and when. Method: sockets in
// memory that pass encoded packets to each other, on virtual time.
import { EventEmitter } from "node:events";
import packet, { type Answer, type Packet } from "dns-packet";
import type { MulticastDNS } from "multicast-dns";
import { beforeEach, expect, test } from "vitest";
import { Discoveries } from "../../../src/cluster/discovery/discoveries.ts";
import { MdnsDiscovery } from "../../../src/cluster/discovery/mdns.ts";
import { movedAddress } from "../../../src/cluster/discovery/own-address.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { VirtualScheduler } from "../../support/virtual-scheduler.ts";

const TYPE = "_raftwork._tcp.local";
const MINUTE_MS = 60_000;

let scheduler: VirtualScheduler;
let sockets: Set<FakeSocket>;
let sent: Array<{ at: number; bytes: number; packet: Packet }>;
let lines: LogLine[];
let bindError: Error | null;

beforeEach(() => {
  scheduler = new VirtualScheduler();
  sockets = new Set();
  sent = [];
  lines = [];
  bindError = null;
});

class FakeSocket extends EventEmitter {
  isCutOff = false;

  constructor() {
    super();
    sockets.add(this);
    scheduler.setImmediate(() => {
      if (bindError === null) this.emit("networkInterface");
      else this.emit("error", bindError);
    });
  }

  query(message: Packet): void {
    this.#send({ ...message, type: "query" });
  }

  respond(message: Packet, done = (): void => {}): void {
    this.#send({ ...message, type: "response" });
    done();
  }

  destroy(done = (): void => {}): void {
    sockets.delete(this);
    done();
  }

  #send(message: Packet): void {
    if (this.isCutOff) return;
    const bytes = packet.encode(message);
    const decoded = packet.decode(bytes);
    sent.push({ at: scheduler.now(), bytes: bytes.length, packet: decoded });
    scheduler.setImmediate(() => {
      for (const one of sockets) if (!one.isCutOff) one.emit(decoded.type ?? "", decoded);
    });
  }
}

function start(nodeId: string, address: string, cluster = "shop"): Discoveries {
  const logger = recordingLogger(lines);
  const options = { cluster, service: "raftwork", interfaces: ["eth"], port: 1, scheduler, logger };
  const source = new MdnsDiscovery(
    options,
    async () => () => new FakeSocket() as unknown as MulticastDNS,
  );
  const discoveries = new Discoveries([source], logger);
  discoveries.start({ nodeId, address });
  return discoveries;
}

async function advance(ms: number): Promise<void> {
  await scheduler.run({ untilMs: scheduler.now() + ms });
}

function sentOf(type: "query" | "response"): typeof sent {
  return sent.filter((one) => one.packet.type === type);
}

function records(): Answer[] {
  return sentOf("response").flatMap((one) => one.packet.answers ?? []);
}

test("a node on loopback, which has no secret, does not find the nodes of other machines", async () => {
  const local = start("amber", "127.0.0.1:7400");
  start("birch", "localhost:7401");
  start("stranger", "10.0.0.9:7400");
  await advance(2000);
  expect(local.addresses().toSorted()).toEqual(["127.0.0.1:7400", "localhost:7401"]);
});

test("the pause between queries doubles from a second to an hour", async () => {
  start("amber", "10.0.0.1:7400");
  await advance(0);
  // Without records in its cache a node has nothing to refresh.
  for (const socket of sockets) socket.removeAllListeners("response");
  await advance(200 * MINUTE_MS);
  const times = sentOf("query").map(({ at }) => at / 1000);
  const pauses = times.slice(1).map((at, index) => at - (times[index] ?? 0));
  expect(pauses).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 3600, 3600]);
});

test.each([2, 8])(
  "each of %d nodes answers about once a minute, and none is lost",
  async (count) => {
    const nodes: Discoveries[] = [];
    for (let at = 0; at < count; at++) {
      nodes.push(start(`node-${at}`, `10.0.0.${at + 1}:7400`));
      await advance(137);
    }
    await advance(2000);
    expect(nodes.map((node) => node.addresses().length)).toEqual(Array(count).fill(count));
    await advance(5 * MINUTE_MS);
    let changes = 0;
    for (const node of nodes) node.onChange = () => changes++;
    sent = [];
    await advance(10 * MINUTE_MS);
    expect(changes).toBe(0);
    expect(sentOf("response").length).toBeLessThanOrEqual(count * 15);
  },
);

test("a node does not answer a query that carries its record, and answers many queries once", async () => {
  start("amber", "10.0.0.1:7400");
  await advance(10_000);
  expect(sentOf("query").at(-1)?.packet.answers).toMatchObject([{ name: TYPE, type: "PTR" }]);
  // The two announcements.
  expect(sentOf("response")).toHaveLength(2);
  const other = new FakeSocket();
  for (let count = 0; count < 10; count++)
    other.query({ questions: [{ name: TYPE, type: "PTR" }] });
  await advance(2000);
  expect(sentOf("response")).toHaveLength(3);
});

test("the known answers of a large cluster are cut to fit into one frame", async () => {
  const amber = start("amber", "10.0.0.1:7400");
  await advance(0);
  const answers = Array.from({ length: 100 }, (_, at): Answer => {
    const data = ["cluster=shop", `node=node-${at}`, `address=10.0.1.${at}:7400`];
    return { name: `node-${at}.${TYPE}`, type: "TXT", ttl: 120, data };
  });
  new FakeSocket().respond({ answers });
  await advance(1500);
  expect(amber.addresses()).toHaveLength(101);
  expect(sentOf("query").at(-1)?.bytes).toSatisfy((bytes) => bytes > 1000 && bytes <= 1472);
});

test("a node that is cut off is forgotten after two minutes, and found again when it is back", async () => {
  const amber = start("amber", "10.0.0.1:7400");
  const birch = start("birch", "10.0.0.2:7400");
  await advance(20 * MINUTE_MS);
  const [, socket = new FakeSocket()] = sockets;
  socket.isCutOff = true;
  await advance(2 * MINUTE_MS + 1000);
  expect(amber.addresses()).toEqual(["10.0.0.1:7400"]);
  socket.isCutOff = false;
  await advance(2 * MINUTE_MS);
  expect([amber.addresses().length, birch.addresses().length]).toEqual([2, 2]);
});

test("a new address replaces the old one at once", async () => {
  const amber = start("amber", "10.0.0.1:7400");
  const birch = start("birch", "10.0.0.2:7400");
  await advance(20 * MINUTE_MS);
  sent = [];
  birch.start({ nodeId: "birch", address: "10.0.0.9:7400" });
  await advance(2000);
  expect(amber.addresses()).toEqual(["10.0.0.1:7400", "10.0.0.9:7400"]);
  expect(records()).toContainEqual(expect.objectContaining({ data: "10.0.0.2", ttl: 0 }));
});

test.each([
  { hosts: ["10.0.0.9"], moved: "10.0.0.9:7400" },
  { hosts: ["10.0.0.1"], moved: null },
  { hosts: ["172.17.0.1", "10.0.0.1"], moved: null },
  { hosts: ["172.17.0.1", "10.0.0.9"], moved: null },
  { hosts: [], moved: null },
])("with the interfaces $hosts, 10.0.0.1:7400 moves to $moved", ({ hosts, moved }) => {
  expect(movedAddress("10.0.0.1:7400", () => hosts)).toBe(moved);
});

test("a node claims neither a machine's name nor that of a node of another cluster", async () => {
  start("amber", "10.0.0.1:7400");
  start("amber", "10.0.0.2:7400", "bank");
  await advance(500);
  const owned = records().filter(({ type }) => type === "A" || type === "SRV");
  const names = owned.map(({ name }) => name);
  expect(new Set(names).size).toBe(4);
  expect(names).not.toContain("amber.local");
});

test("browsers get answers for the list of services, and for each record of the node", async () => {
  start("amber", "10.0.0.1:7400");
  await advance(10_000);
  const browser = new FakeSocket();
  const services = { name: "_services._dns-sd._udp.local", type: "PTR" } as const;
  for (const { name, type } of [services, ...records().slice(0, 4)]) {
    sent = [];
    browser.query({ questions: [{ name, type }] });
    await advance(1100);
    expect(records()).toContainEqual(expect.objectContaining({ name, type }));
  }
});

test("a port that cannot be bound causes one warning, and binding is retried", async () => {
  bindError = new Error("bind EADDRINUSE");
  const amber = start("amber", "10.0.0.1:7400");
  await advance(MINUTE_MS);
  bindError = null;
  await advance(6000);
  expect(amber.addresses()).toEqual(["10.0.0.1:7400"]);
  expect(lines.filter(({ level }) => level === "warn")).toHaveLength(1);
});

test("discovery that is stopped while it starts opens no socket", async () => {
  await start("amber", "10.0.0.1:7400").end();
  await advance(1000);
  expect([sockets.size, scheduler.waiting]).toEqual([0, 0]);
});
