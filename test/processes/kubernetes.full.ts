// Goal: nodes find each other by the endpoints of a Kubernetes service while its API server does all that one may do.
// Method: the packed package beside the real client library, processes of `raftwork start`, and an API server of the test's own.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { parseAllDocuments } from "yaml";
import { KubernetesApi } from "../support/kubernetes-api.ts";
import { misfits } from "../support/kubernetes-schema.ts";
import { freePorts, type Installed, install, StartedNodes } from "./started-node.ts";

let directory = "";
let installed: Installed;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "raftwork-kubernetes-"));
  installed = await install(directory, ["@kubernetes/client-node@1"]);
}, 300_000);

afterAll(async () => {
  await rm(directory, { recursive: true, maxRetries: 5 });
});

test("the manifests have no field that Kubernetes does not know", async () => {
  const library = join(directory, "node_modules/@kubernetes/client-node/dist/index.js");
  const models = (await import(pathToFileURL(library).href)) as Record<string, unknown>;
  const file = new URL("../../deploy/kubernetes/raftwork.yaml", import.meta.url);
  const objects = parseAllDocuments(await readFile(file, "utf8")).map(
    (one) => one.toJS() as object,
  );
  const kinds = objects.map((object) => `V1${(object as { kind: string }).kind}`);
  expect(kinds).toEqual(["V1Service", "V1PodDisruptionBudget", "V1StatefulSet"]);
  expect(objects.flatMap((object, at) => misfits(models, kinds[at] ?? "", object))).toEqual([]);
  const wrong = { spec: { podManagmentPolicy: "Parallel", replicas: "3" } };
  expect(misfits(models, "V1StatefulSet", wrong)).toEqual([
    "V1StatefulSet.spec.podManagmentPolicy is unknown",
    "V1StatefulSet.spec.replicas is no number",
  ]);
});

test("nodes are found in two slices, after an expired version and after a broken watch", async () => {
  const nodes = await StartedNodes.open();
  const api = new KubernetesApi("shop", "raftwork");
  try {
    const server = await api.listen();
    const kubeconfig = join(directory, "config");
    await writeFile(
      kubeconfig,
      JSON.stringify({
        clusters: [{ name: "test", cluster: { server, "insecure-skip-tls-verify": true } }],
        users: [{ name: "node", user: { token: "t" } }],
        contexts: [{ name: "test", context: { cluster: "test", user: "node" } }],
        "current-context": "test",
      }),
    );
    const [port = 0] = await freePorts(1);
    const addresses = {
      amber: "127.0.0.1",
      birch: "127.0.0.2",
      cedar: "127.0.0.3",
      dawn: "127.0.0.4",
    };
    type Name = keyof typeof addresses;
    const endpoints = (...names: Name[]) =>
      names.map((hostname) => ({ address: addresses[hostname], hostname }));
    const start = (nodeId: Name, more: Record<string, string>): Promise<string> =>
      nodes.start(
        nodeId,
        port,
        {
          KUBECONFIG: kubeconfig,
          RAFTWORK_LISTEN_HOST: addresses[nodeId],
          RAFTWORK_CLUSTER_DISCOVERY:
            '{"type":"kubernetes","service":"raftwork","namespace":"shop"}',
          ...more,
        },
        installed,
      );

    api.set({ name: "raftwork-a", port, endpoints: endpoints("amber", "birch") });
    const first = (["amber", "birch", "cedar"] as const).map((nodeId) =>
      start(nodeId, { RAFTWORK_CLUSTER_BOOTSTRAP_EXPECT: "3", MEMBERS: "3" }),
    );
    await vi.waitFor(() => expect(api.seen.watches).toBe(3), { timeout: 30_000 });
    // The second slice, which repeats an endpoint of the first one, is only seen by those who list again.
    api.set({ name: "raftwork-b", port, endpoints: endpoints("birch", "cedar") }, false);
    api.expire();
    expect(await Promise.all(first)).toEqual(Array(3).fill("amber,birch,cedar"));

    api.cut();
    api.set({ name: "raftwork-c", port, endpoints: endpoints("dawn") });
    expect(await start("dawn", { MEMBERS: "4" })).toBe("amber,birch,cedar,dawn");
    await vi.waitFor(() => expect(api.seen).toEqual({ lists: 7, watches: 10 }), {
      timeout: 10_000,
    });
  } finally {
    await nodes.close();
    api.close();
  }
}, 120_000);
