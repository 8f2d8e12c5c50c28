/**
 * Restate's servers with their default settings. This process serves the workflows and starts them
 * through the first server.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get, request } from "node:http";
import { createRequire } from "node:module";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pinned, retry, startServer } from "../servers.mjs";
import { checksum, STEPS, step } from "../workloads.mjs";

// The SDK reads this when it loads. By default it logs two lines for each run.
process.env.RESTATE_LOGGING = "WARN";
const restate = await import("@restatedev/restate-sdk");

const SERVER = createRequire(import.meta.url).resolve(
  `@restatedev/restate-server-linux-${process.arch}/bin/restate-server`,
);
/** Ports of the first server; each further server adds one. */
const PORTS = { node: 5122, ingress: 8080, admin: 9070 };
const SERVICE_PORT = 9080;
/** Restate's default. */
const PARTITIONS = 24;

async function sequential(ctx, run) {
  const results = [];
  for (let index = 0; index < STEPS.sequential; index += 1) {
    results.push(await ctx.run("step", () => step(run, index)));
  }
  return checksum(results);
}

async function parallel(ctx, run) {
  const steps = Array.from({ length: STEPS.parallel }, (_, index) =>
    ctx.run("step", () => step(run, index)),
  );
  return checksum(await restate.RestatePromise.all(steps));
}

/** Uses node:http, which costs less processor time than the `fetch` of Restate's client. */
async function post(port, path, body) {
  const headers = { "content-type": "application/json", accept: "application/json" };
  const sent = request({ host: "127.0.0.1", port, path, method: "POST", headers });
  const [response] = await once(sent.end(JSON.stringify(body)), "response");
  const answer = await text(response);
  if (response.statusCode >= 300) throw new Error(`${path}: ${response.statusCode} ${answer}`);
  return JSON.parse(answer);
}

function configuration(directory, nodes, index) {
  const address = (other) => `"http://127.0.0.1:${PORTS.node + other}"`;
  return `
    node-name = "n${index}"
    base-dir = ${JSON.stringify(directory)}
    disable-telemetry = true
    log-filter = "warn"
    log-disable-ansi-codes = true
    listen-mode = "tcp"
    bind-address = "127.0.0.1:${PORTS.node + index}"
    advertised-address = ${address(index)}
    auto-provision = ${index === 0}
    default-replication = ${Math.floor(nodes / 2) + 1}
    metadata-client.addresses = [${Array.from({ length: nodes }, (_, other) => address(other)).join()}]
    ingress.bind-address = "127.0.0.1:${PORTS.ingress + index}"
    admin.bind-address = "127.0.0.1:${PORTS.admin + index}"
    log-server.rocksdb-disable-wal-fsync = false
  `;
}

/** Throws unless every partition has one leader and every server leads some. */
async function expectLeaders(nodes) {
  const leaders = [];
  for (let index = 0; index < nodes; index += 1) {
    const [response] = await once(
      get(`http://127.0.0.1:${PORTS.node + index}/metrics`),
      "response",
    );
    const metrics = await text(response);
    leaders.push(Number(/^restate_num_active_partition_leaders\S* (\d+)/m.exec(metrics)?.[1]));
  }
  if (leaders.includes(0) || leaders.reduce((sum, count) => sum + count) !== PARTITIONS) {
    throw new Error(`Expected ${PARTITIONS} partition leaders, got ${leaders.join(" + ")}`);
  }
}

export async function start({ directory, nodes }) {
  for (let index = 0; index < nodes; index += 1) {
    const file = join(directory, `n${index}.toml`);
    writeFileSync(file, configuration(directory, nodes, index));
    startServer(SERVER, ["--no-logo", "--config-file", file], { env: { DO_NOT_TRACK: "1" } });
  }
  const services = Object.entries({ sequential, parallel }).map(([name, run]) =>
    restate.workflow({ name, handlers: { run } }),
  );
  await restate.serve({ services, port: SERVICE_PORT });
  await retry(() => expectLeaders(nodes));
  await retry(() => post(PORTS.admin, "/deployments", { uri: `http://127.0.0.1:${SERVICE_PORT}` }));
  return {
    title: `Restate ${pinned["@restatedev/restate-server"]}`,
    run: (workflow, run) => post(PORTS.ingress, `/${workflow}/${run}/run`, run),
  };
}
