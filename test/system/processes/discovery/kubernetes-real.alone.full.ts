// Goal: a real Kubernetes accepts deploy/kubernetes, nodes find each other through it, and the
// stand-in of the other tests answers as it does. Method: etcd, kube-apiserver and
// kube-controller-manager in a network of the test's own. The test is the kubelet: it gives pods
// their addresses, and starts the packed package with each pod's environment and service account.
// Each test has a Kubernetes namespace of its own.
import { once } from "node:events";
import { copyFile, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { suiteDirectory } from "../../../support/processes/directories.ts";
import { KubernetesApi, TOKEN } from "../../../support/processes/kubernetes-api.ts";
import {
  openNetwork,
  type TestHost,
  type TestNetwork,
} from "../../../support/processes/namespaces.ts";
import { type Installed, installForKubernetes, StartedNodes } from "../support/started-node.ts";
import { ControlPlane } from "./control-plane.ts";

const MANIFESTS = fileURLToPath(new URL("../../../../deploy/kubernetes", import.meta.url));
const MANIFEST = join(MANIFESTS, "raftwork.yaml");
const PODS = ["raftwork-0", "raftwork-1", "raftwork-2"];
/** Runs a command with the directory $0 where a pod has its service account. */
const MOUNT_ACCOUNT = `mount -t tmpfs tmpfs /var/run && mkdir -p /var/run/secrets/kubernetes.io &&
  ln -s "$0" /var/run/secrets/kubernetes.io/serviceaccount && exec "$@"`;

const directory = suiteDirectory();
let network: TestNetwork | null = null;
/** Null on a machine that cannot make network namespaces. */
let plane: ControlPlane | null = null;
let podHosts: readonly TestHost[] = [];
/** The package with each major version of the client library. The pods alternate between them. */
let installed: readonly [Installed, Installed];

beforeAll(async () => {
  network = openNetwork(1 + PODS.length);
  const [first, ...others] = network?.hosts ?? [];
  if (first === undefined) return;
  podHosts = others;
  plane = new ControlPlane(first, await mkdtemp(join(directory, "plane-")));
  await plane.start();
  installed = [await installForKubernetes(directory, 1), await installForKubernetes(directory, 2)];
}, 600_000);

afterAll(async () => {
  await plane?.close();
  network?.close();
});

interface Pod {
  readonly spec: {
    readonly serviceAccountName: string;
    readonly containers: ReadonlyArray<{ env: ReadonlyArray<{ name: string; value?: string }> }>;
  };
}

/**
 * The shipped manifests, applied in a namespace that enforces the Pod Security Standard
 * "restricted".
 */
class Deployment {
  readonly #plane: ControlPlane;
  readonly #namespace: string;

  constructor(controlPlane: ControlPlane, namespace: string) {
    this.#plane = controlPlane;
    this.#namespace = namespace;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.#plane.kubectl(`--namespace=${this.#namespace}`, ...args);
  }

  /** Resolves when the controllers have made the pods, and a slice that is still empty. */
  async apply(): Promise<void> {
    await this.kubectl("create", "namespace", this.#namespace);
    const labels = ["enforce", "warn"].map((one) => `pod-security.kubernetes.io/${one}=restricted`);
    await this.kubectl("label", "namespace", this.#namespace, ...labels);
    await this.kubectl("apply", "--validate=strict", "--warnings-as-errors", "-f", MANIFEST);
    const stateless = ["--dry-run=server", "-f", join(MANIFESTS, "postgres.yaml")];
    await this.kubectl("apply", "--validate=strict", "--warnings-as-errors", ...stateless);
    await this.#plane.until(async () => {
      const names = await this.kubectl("get", "pods,endpointslices", "--output=name");
      return names.trim().split("\n").length === PODS.length + 1;
    });
  }

  async setAddress(at: number): Promise<void> {
    const status = { podIP: podHosts[at]?.address, podIPs: [{ ip: podHosts[at]?.address }] };
    const patch = JSON.stringify({ status });
    await this.kubectl("patch", "pod", `${PODS[at]}`, "--subresource=status", "-p", patch);
  }

  async patchService(spec: object): Promise<void> {
    await this.kubectl("patch", "service", "raftwork", "-p", JSON.stringify({ spec }));
  }

  /**
   * Starts the node of a pod, with discovery in place of the list of nodes. Resolves with the
   * voters when all pods vote.
   */
  async start(nodes: StartedNodes, at: number, service = "raftwork"): Promise<string> {
    const name = PODS[at] ?? "";
    const { spec } = JSON.parse(await this.kubectl("get", "pod", name, "--output=json")) as Pod;
    const account = await mkdtemp(join(directory, "account-"));
    await copyFile(this.#plane.certificateFile, join(account, "ca.crt"));
    await writeFile(join(account, "namespace"), this.#namespace);
    await writeFile(join(account, "token"), await this.token(spec.serviceAccountName));
    const variables = (spec.containers[0]?.env ?? [])
      .filter((one) => one.name !== "RAFTWORK_CLUSTER_INITIAL_NODES")
      // Besides the secret, the one variable without a value refers to the pod's name.
      .map((one) => [one.name, one.value ?? name] as const);
    const environment = {
      ...Object.fromEntries(variables),
      RAFTWORK_CLUSTER_SECRET: "0123456789abcdef0123456789abcdef",
      RAFTWORK_SERVER_AUTH_TOKENS_FILE: join(MANIFESTS, "../tokens.yaml"),
      KUBERNETES_SERVICE_HOST: this.#plane.host.address,
      KUBERNETES_SERVICE_PORT: `${this.#plane.port}`,
      RAFTWORK_CLUSTER_DISCOVERY: JSON.stringify({ type: "kubernetes", service }),
      RAFTWORK_CLUSTER_BOOTSTRAP_EXPECT: `${PODS.length}`,
      MEMBERS: `${PODS.length}`,
    };
    const mount = ["unshare", "--mount", "sh", "-c", MOUNT_ACCOUNT, account];
    const within = [...(podHosts[at]?.within ?? ["false"]), ...mount];
    return nodes.start(name, 7400, environment, { ...installed[at % 2 === 0 ? 0 : 1], within });
  }

  async token(account: string): Promise<string> {
    return (await this.kubectl("create", "token", account)).trim();
  }
}

async function deploy(controlPlane: ControlPlane, namespace: string): Promise<Deployment> {
  const deployment = new Deployment(controlPlane, namespace);
  await deployment.apply();
  return deployment;
}

async function openNodes(): Promise<StartedNodes> {
  const nodes = await StartedNodes.open();
  onTestFinished(() => nodes.close());
  return nodes;
}

/** Lines of a log about Kubernetes discovery. */
function warningsOf(log: string): unknown[] {
  const lines = log.split("\n").filter((line) => line.includes('"namespace"'));
  return lines.map((line) => JSON.parse(line) as unknown);
}

test("the pods of the manifests form a cluster, and survive slices without endpoints", async () => {
  if (plane === null) return;
  const deployment = await deploy(plane, "orders");
  const nodes = await openNodes();
  // With IPv4 pods the IPv6 slice stays empty.
  await deployment.patchService({ ipFamilyPolicy: "PreferDualStack" });
  const slices = (): Promise<string> => deployment.kubectl("get", "endpointslices", "-o", "json");
  await plane.until(async () => (await slices()).includes('"IPv6"'));
  const voters = Promise.all(PODS.map((_, at) => deployment.start(nodes, at)));
  voters.catch(() => {});
  await plane.until(() =>
    PODS.every((pod) => nodes.logOf(pod).includes("waiting to join or bootstrap")),
  );
  for (const at of PODS.keys()) await deployment.setAddress(at);
  expect(await voters).toEqual(PODS.map(() => PODS.join()));

  const offsets = PODS.map((pod) => nodes.logOf(pod).length);
  const warnings = (): unknown[][] =>
    PODS.map((pod, at) => warningsOf(nodes.logOf(pod).slice(offsets[at])));
  await deployment.patchService({ selector: { app: "other" } });
  await plane.until(() => !nodes.areAllAlive || warnings().every((some) => some.length > 0));
  expect(nodes.areAllAlive).toBe(true);
  expect(await slices()).toContain('"endpoints": null');
  const warning = { service: "raftwork", msg: expect.stringContaining("has no endpoints") };
  expect(warnings()).toMatchObject(PODS.map(() => [warning]));
});

test("a missing Role and a misspelt service cause one warning each", async () => {
  if (plane === null) return;
  const deployment = await deploy(plane, "mistakes");
  const nodes = await openNodes();
  await deployment.kubectl("delete", "rolebinding", "raftwork-discovery");
  deployment.start(nodes, 0, "raftwrok").catch(() => {});
  const log = (): string => nodes.logOf("raftwork-0");
  // This line comes after 10 s, in which discovery has tried many times.
  await plane.until(() => log().includes("still waiting") && warningsOf(log()).length > 0);
  await deployment.kubectl("apply", "-f", MANIFEST);
  await plane.until(() => log().includes("no such service"));
  expect(warningsOf(log())).toMatchObject([
    { msg: expect.stringContaining("list and watch endpointslices.discovery.k8s.io") },
    { service: "raftwrok", namespace: "mistakes" },
  ]);
});

/** An API server as the comparison uses it. */
interface Server {
  readonly token: string;
  get(path: string, token: string): Promise<IncomingMessage>;
  /** Each of these changes the service so that the server sends one event. */
  readonly changes: ReadonlyArray<() => unknown>;
}

/** Drops what differs between any two servers: ids, versions, times and bookkeeping. */
function normalize(text: string): unknown {
  return JSON.parse(text, (key, value: unknown) => {
    if (key === "uid") return typeof value;
    if (key === "message") return String(value).replaceAll(/\d+/g, "N");
    if (key !== "metadata") return value;
    const { name, resourceVersion, namespace, labels } = value as Record<string, unknown>;
    const service = (labels as Record<string, string> | undefined)?.["kubernetes.io/service-name"];
    return { name: typeof name, resourceVersion: typeof resourceVersion, namespace, service };
  });
}

async function transcriptOf(server: Server): Promise<unknown[]> {
  const transcript: unknown[] = [];
  const path = (query = "", namespace = "shop", service = "raftwork"): string =>
    `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?labelSelector=kubernetes.io/service-name%3D${service}${query}`;
  const ask = async (url: string, token = server.token): Promise<string> => {
    const response = await server.get(url, token);
    const body = Buffer.concat(await response.toArray()).toString();
    transcript.push([url, response.statusCode, response.headers["content-type"], normalize(body)]);
    return body;
  };
  await ask(path(), "wrong");
  await ask(path("", "other"));
  await ask(path("&watch=true", "other"));
  await ask(path("", "shop", "raftwrok"));
  await ask(path("&watch=true&resourceVersion=1"));
  const { metadata } = JSON.parse(await ask(path())) as { metadata: { resourceVersion: string } };
  const query = `&watch=true&timeoutSeconds=300&resourceVersion=${metadata.resourceVersion}`;
  const watch = await server.get(path(query), server.token);
  const lines = createInterface(watch)[Symbol.asyncIterator]();
  for (const change of server.changes) {
    await change();
    transcript.push(normalize(String((await lines.next()).value)));
  }
  watch.socket.destroy();
  await once(watch, "close").catch(() => {});
  return transcript;
}

test("the stand-in answers as the real server and controller do", async () => {
  if (plane === null) return;
  const deployment = await deploy(plane, "shop");
  const ca = await readFile(plane.certificateFile);
  const tls = { socketPath: plane.socketPath, ca, servername: "kubernetes.default.svc" };
  const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
  const real = await transcriptOf({
    token: await deployment.token("raftwork"),
    get: (path, token) =>
      new Promise((resolve, reject) => {
        getHttps({ ...tls, path, headers: bearer(token) }, resolve).on("error", reject);
      }),
    changes: [
      () => deployment.setAddress(0),
      () => deployment.patchService({ selector: { app: "other" } }),
      // The controller replaces the deleted slice.
      () => deployment.kubectl("delete", "endpointslices", "--all"),
      () => {},
    ],
  });

  const api = new KubernetesApi("shop", "raftwork");
  onTestFinished(() => api.close());
  const url = await api.listen();
  const empty = { name: "first", port: 7400, endpoints: [] };
  const endpoints = [{ address: podHosts[0]?.address ?? "", hostname: "raftwork-0" }];
  api.set(empty);
  const standIn = await transcriptOf({
    token: TOKEN,
    get: (path, token) =>
      new Promise((resolve, reject) => {
        getHttp(url + path, { headers: bearer(token) }, resolve).on("error", reject);
      }),
    changes: [
      () => api.set({ ...empty, endpoints }),
      () => api.set(empty),
      () => api.delete("first"),
      () => api.set({ ...empty, name: "second" }),
    ],
  });
  expect(standIn).toEqual(real);
});
