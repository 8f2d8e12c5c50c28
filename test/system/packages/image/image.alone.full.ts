/**
 * Goal: deploy/Dockerfile builds, the image runs as each file of deploy/ describes it, and
 * Prometheus scrapes the metrics that the alerts use. Method: buildah builds the image of a project
 * that installed the package from a file. The test stands in for the engine and the kubelet
 * (containers.ts), and a real Prometheus reads deploy/prometheus.yaml.
 */
import { readFileSync } from "node:fs";
import { copyFile, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { parse } from "yaml";
import { suiteDirectory } from "../../../support/processes/directories.ts";
import { PostgresServer, serverDirectory } from "../../../support/processes/postgres.ts";
import { Project } from "../project.ts";
import { Builder, checkMachine, type Image, run } from "./build.ts";
import { Container, Network, POLLING } from "./containers.ts";
import {
  type ContainerSpec,
  composeServices,
  DEPLOY,
  podsOf,
  systemdService,
} from "./manifests.ts";

const PORT = 7480;
const ALERTS = readFileSync(join(DEPLOY, "alerts.yaml"), "utf8");
/** Metrics of the alerts that have samples only with blocked runs or TLS. */
const WITHOUT_SAMPLES = /^raftwork_(runs_blocked|certificate_)/;
/** Forwards the port 5432 of a test network to a Unix socket, which any network can reach. */
const RELAY = `const net = require("node:net");
net.createServer((near) => {
  const far = net.connect(process.argv[1]);
  require("node:stream").pipeline(near, far, near, () => { near.destroy(); far.destroy(); });
}).listen(5432, () => console.log("listening"));`;

const directory = suiteDirectory();
const builder = new Builder(directory);
let project: Project;
let image: Image;
/** The tokens of Prometheus and of an operator, and the file with their lines. */
const tokens = { metrics: "", operate: "", file: "" };

beforeAll(async () => {
  await checkMachine();
  project = await Project.empty();
  for (const name of ["Dockerfile", "workflows.mjs"]) {
    await copyFile(join(DEPLOY, name), join(project.folder, name));
  }
  await builder.createBase(join(DEPLOY, "Dockerfile"));
  image = await builder.build("orders", project, [await project.pack()]);
  tokens.file = await readFile(join(DEPLOY, "tokens.yaml"), "utf8");
  for (const role of ["metrics", "operate"] as const) {
    const json = await project.run("raftwork", "token", "create", role, "--role", role, "--json");
    const { token, line } = JSON.parse(json) as { token: string; line: string };
    tokens[role] = token;
    tokens.file += `${line}\n`;
  }
}, 900_000);

afterAll(() => project?.remove());

async function deploy(network: Network, specs: ContainerSpec[], own = image): Promise<Container[]> {
  await network.serveNames(specs);
  const containers = specs.map(
    (spec, at) =>
      new Container({ image: own, spec, network, host: network.hosts[at], tokens: tokens.file }),
  );
  await start(containers);
  return containers;
}

async function start(containers: readonly Container[]): Promise<void> {
  for (const container of containers) await container.start();
  for (const container of containers) await container.ready();
}

/** Runs the workflow of deploy/workflows.mjs with the command line. */
async function greet(network: Network, { address }: Container, name: string): Promise<void> {
  const command = join(project.folder, "node_modules/.bin/raftwork");
  const args = ["run", "greet", `"${name}"`, `--id=${name}`, "--wait"];
  const env = ["env", `RAFTWORK_URL=http://${address}:${PORT}`, `RAFTWORK_TOKEN=${tokens.operate}`];
  expect(await run([...network.outside.within, ...env, command, ...args])).toContain(
    `Hello ${name}`,
  );
}

/** Stops all containers with SIGTERM, then kills all, and finds the earlier runs after each. */
async function expectRestarts(network: Network, containers: readonly Container[]): Promise<void> {
  const names: string[] = [];
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    names.push(`before-${signal}`);
    await greet(network, containers[0], `before-${signal}`);
    const codes = await Promise.all(containers.map((container) => container.stop(signal)));
    if (signal === "SIGTERM") expect(codes).toEqual(containers.map(() => 0));
    await start(containers);
    for (const { address } of containers) {
      for (const name of names) {
        const url = `http://${address}:${PORT}/api/v1/runs/${name}/result`;
        expect((await network.get(url, tokens.operate)).body).toContain(`Hello ${name}`);
      }
    }
  }
  await greet(network, containers[1], "afterwards");
}

/** Asks the kernel for the user, the capabilities and the root of each container. */
async function expectRestricted(containers: readonly Container[]): Promise<void> {
  for (const { pid } of containers) {
    const status = await readFile(`/proc/${pid}/status`, "utf8");
    expect(status).toMatch(/^Uid:(\s+1000){4}$/m);
    expect(status).toMatch(/^CapEff:\s+0+$/m);
    await expect(writeFile(`/proc/${pid}/cwd/file`, "")).rejects.toThrow("EROFS");
  }
}

/** The API needs a token, and that of Prometheus reads no run. */
async function expectClosed(network: Network, { address }: Container): Promise<void> {
  const statusOf = async (path: string, token?: string): Promise<number> =>
    (await network.get(`http://${address}:${PORT}${path}`, token)).status;
  for (const path of ["/metrics", "/health", "/api/v1/runs", "/api/v1/openapi.json"]) {
    expect(await statusOf(path), path).toBe(401);
  }
  expect(await statusOf("/metrics", tokens.metrics)).toBe(200);
  expect(await statusOf("/api/v1/runs", tokens.metrics)).toBe(403);
}

/** Starts Prometheus with one job of deploy/prometheus.yaml, and returns a client of its API. */
async function startPrometheus(network: Network, job: string) {
  const config = parse(await readFile(join(DEPLOY, "prometheus.yaml"), "utf8")) as {
    scrape_configs: Array<{ job_name: string }>;
  };
  const files = {
    "alerts.yaml": ALERTS,
    "raftwork-token": `${tokens.metrics}\n`,
    "prometheus.yaml": JSON.stringify({
      ...config,
      global: { scrape_interval: "2s", evaluation_interval: "1s" },
      scrape_configs: config.scrape_configs.filter(({ job_name }) => job_name === job),
    }),
  };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(network.directory, name), text);
  }
  const prometheus = network.start("prometheus", [
    `--config.file=${network.directory}/prometheus.yaml`,
    `--storage.tsdb.path=${network.directory}/prometheus`,
    "--web.listen-address=127.0.0.1:9090",
  ]);
  await prometheus.line("Server is ready", "stderr");
  return async <T>(path: string): Promise<T> =>
    (JSON.parse((await network.get(`http://127.0.0.1:9090/api/v1/${path}`)).body) as { data: T })
      .data;
}

/**
 * Prometheus scrapes every node, has the alerts' metrics, and notices when the nodes stop. `absent`
 * matches the metrics that this kind of deployment does not have.
 */
async function expectScraped(
  network: Network,
  containers: readonly Container[],
  { job, absent }: { job: string; absent: RegExp },
): Promise<void> {
  const api = await startPrometheus(network, job);
  const query = async (expression: string): Promise<Array<Record<string, string>>> => {
    type Answer = { result: Array<{ metric: Record<string, string> }> };
    const { result } = await api<Answer>(`query?query=${encodeURIComponent(expression)}`);
    return result.map(({ metric }) => metric);
  };
  await vi.waitFor(async () => {
    const { activeTargets } = await api<{ activeTargets: object[] }>("targets");
    const up = { labels: { job }, health: "up", lastError: "" };
    expect(activeTargets).toMatchObject(containers.map(() => up));
  }, POLLING);

  const used = [...new Set(ALERTS.match(/raftwork_\w+/g))].filter((name) => !absent.test(name));
  const declared = Object.keys(await api<object>("metadata"));
  expect(used.filter((name) => !declared.includes(name.replace(/_bucket$/, "")))).toEqual([]);
  await vi.waitFor(async () => {
    const scraped = new Set((await query(`{job="${job}"}`)).map((one) => one["__name__"]));
    expect(used.filter((name) => !scraped.has(name) && !WITHOUT_SAMPLES.test(name))).toEqual([]);
    const { groups } = await api<{ groups: Array<{ rules: object[] }> }>("rules");
    const quiet = { health: "ok", state: "inactive" };
    expect(groups[0].rules).toMatchObject(ALERTS.match(/- alert:/g)?.map(() => quiet) ?? []);
  }, POLLING);

  await Promise.all(containers.map((container) => container.stop("SIGTERM")));
  await vi.waitFor(async () => {
    expect(await query("ALERTS")).toMatchObject([{ alertname: "RaftworkNoLeader", job }]);
  }, POLLING);
}

test("the image names its user by number, so that Kubernetes can verify runAsNonRoot", () => {
  expect(image.User).toBe("1000");
});

test("the StatefulSet runs restricted, survives restarts, and is scraped", async () => {
  const pods = podsOf("kubernetes/raftwork.yaml");
  const network = new Network(pods.length);
  const containers = await deploy(network, pods);
  await expectRestricted(containers);
  await expectClosed(network, containers[0]);
  await expectRestarts(network, containers);
  await expectScraped(network, containers, { job: "raftwork", absent: /_inbox_/ });
});

test("the services of compose.yaml survive restarts, and are scraped", async () => {
  const services = composeServices();
  const network = new Network(services.length);
  const containers = await deploy(network, services);
  await expectClosed(network, containers[0]);
  await expectRestarts(network, containers);
  await expectScraped(network, containers, { job: "raftwork-compose", absent: /_inbox_/ });
});

test("a node of compose.yaml opens with the tokens file as it is shipped", async () => {
  const [service] = composeServices();
  const spec = {
    ...service,
    env: { ...service.env, RAFTWORK_CLUSTER_INITIAL_NODES: "amber=amber:7400" },
  };
  const network = new Network(1);
  await network.serveNames([spec]);
  const shipped = await readFile(join(DEPLOY, "tokens.yaml"), "utf8");
  const container = new Container({
    image,
    spec,
    network,
    host: network.hosts[0],
    tokens: shipped,
  });
  await start([container]);
  expect((await network.get(`http://${container.address}:${PORT}/metrics`)).status).toBe(401);
});

test("a node of compose.yaml without its secret does not start", async () => {
  const [service] = composeServices();
  const { RAFTWORK_CLUSTER_SECRET: _secret, ...env } = service.env;
  const network = new Network(1);
  const spec = { ...service, env };
  const container = new Container({ image, spec, network, host: network.hosts[0], tokens: "" });
  const stderr = expect.stringContaining("RAFTWORK_CLUSTER_SECRET") as string;
  expect(await (await container.start()).ended).toMatchObject({ code: 2, stderr });
});

test("the image alone needs a volume, and then answers only the probes", async () => {
  const network = new Network(0);
  const host = { ...network.outside, address: "127.0.0.1" };
  const probes = [`${PORT}/ready`];
  const containerWith = (mounts: ContainerSpec["mounts"]): Container => {
    const spec = { name: "alone", hostNames: [], env: {}, isReadOnly: false, mounts, probes };
    return new Container({ image, spec, network, host, tokens: "" });
  };
  const stderr = expect.stringMatching(/overlay.*volume/is) as string;
  expect(await (await containerWith([]).start()).ended).toMatchObject({ code: 2, stderr });
  await start([containerWith([{ type: "volume", path: "/data" }])]);
  expect((await network.get(`http://127.0.0.1:${PORT}/api/v1/runs`)).status).toBe(401);
});

test("a node with the settings of the systemd unit is scraped from its own machine", async () => {
  const network = new Network(0);
  const host = { ...network.outside, address: "127.0.0.1" };
  const spec = systemdService();
  const container = new Container({ image, spec, network, host, tokens: tokens.file });
  await start([container]);
  await expectClosed(network, container);
  await greet(network, container, "Ada");
  await expectScraped(network, [container], { job: "raftwork-systemd", absent: /_inbox_|_peer_/ });
});

test("a pod of the Deployment names the package pg if the image has none", async () => {
  const network = new Network(1);
  const [spec] = podsOf("kubernetes/postgres.yaml", `postgres://test@${network.outside.address}/x`);
  await network.serveNames([spec]);
  const container = new Container({ image, spec, network, host: network.hosts[0], tokens: "" });
  const stderr = expect.stringMatching(/^InvalidArgumentError.*npm install pg/) as string;
  expect(await (await container.start()).ended).toMatchObject({ code: 2, stderr });
});

test("the Deployment runs restricted with the oldest pg, survives restarts, and is scraped", async () => {
  const withPg = await builder.build("orders-pg", project, ["pg@8.11.0"]);
  const sockets = serverDirectory();
  onTestFinished(() => rm(sockets, { recursive: true }));
  await using database = await PostgresServer.start({ unix_socket_directories: sockets });
  const network = new Network(podsOf("kubernetes/postgres.yaml").length);
  const socket = join(sockets, `.s.PGSQL.${database.port}`);
  await network.start(process.execPath, ["-e", RELAY, socket]).line("listening");
  const url = `postgres://test@${network.outside.address}/postgres`;
  const containers = await deploy(network, podsOf("kubernetes/postgres.yaml", url), withPg);
  await expectRestricted(containers);
  await expectClosed(network, containers[0]);
  await expectRestarts(network, containers);
  await expectScraped(network, containers, { job: "raftwork-stateless", absent: /_peer_lag_/ });
}, 900_000);
