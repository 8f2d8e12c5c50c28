/**
 * Goal: an import whose service is down does not fill the heap, however its runs arrive. Method: processes with a small heap and default
 * options. The service answers only when all runs have been started.
 */
import { Pool } from "pg";
import { inbox } from "raftwork/postgres";
import { describe, expect, test } from "vitest";
import { temporaryDirectory } from "../support/directories.ts";
import { reservePorts } from "../support/ports.ts";
import { PostgresServer } from "../support/postgres.ts";
import { ImportingNode } from "./importing.ts";

const TIMEOUT_MS = 600_000;
const IMPORTS = [128, 256].flatMap((heap) => [
  { heap, count: 50_000, bytes: 10 },
  { heap, count: 3000, bytes: 100_000 },
]);

describe.each(IMPORTS)("$count runs of $bytes bytes complete in $heap MiB", (size) => {
  const { heap, count, bytes } = size;

  test("on one node", { timeout: TIMEOUT_MS }, async () => {
    const node = new ImportingNode(heap);
    await node.ask("start", size);
    expect(await node.finish()).toBe(count);
  });

  test("through the inbox", { timeout: TIMEOUT_MS }, async () => {
    await using server = await PostgresServer.start();
    const url = await server.createDatabase();
    const node = new ImportingNode(heap, { url });
    await node.ask("leader");
    const pool = new Pool({ connectionString: url });
    const input = "x".repeat(bytes);
    const starts = Array.from({ length: 1000 }, () => ({ input }));
    for (let sent = 0; sent < count; sent += starts.length)
      await inbox().startWorkflows(pool, "convert", starts);
    await pool.end();
    await node.ask("running", size);
    expect(await node.finish()).toBe(count);
    await node.kill();
  });

  test("on three nodes whose leader is killed", { timeout: TIMEOUT_MS }, async () => {
    const ports = await reservePorts(3);
    const initialNodes = ports.map((port, at) => ({
      nodeId: `${at}`,
      address: `127.0.0.1:${port}`,
    }));
    const nodes = ports.map((port, at) => {
      const own = { nodeId: `${at}`, dataDir: temporaryDirectory() };
      const listen = { host: "127.0.0.1", port };
      return new ImportingNode(heap, { ...own, listen, cluster: { initialNodes } });
    });
    await nodes[0]?.ask("start", size);
    await Promise.all(nodes.map((node) => node.ask("running", size)));
    await nodes.splice(Number(await nodes[0]?.ask("leader")), 1)[0]?.kill();
    // A start succeeds only once there is a new leader.
    await nodes[0]?.ask("start", { count: 1, bytes });
    const answers = await Promise.all(nodes.map((node) => node.finish()));
    expect(answers).toEqual([count + 1, count + 1]);
  });
});

test.each([
  { name: "300 texts of 900 kB", count: 300, bytes: 900_000 },
  { name: "1,500 lists of small objects of 100 kB", count: 1500, bytes: 100_000, shape: "rows" },
])("$name complete in 128 MiB", { timeout: TIMEOUT_MS }, async (size) => {
  const node = new ImportingNode(128);
  await node.ask("start", size);
  expect(await node.finish()).toBe(size.count);
});
