/**
 * Goal: shared requests work through a proxy, whatever it does with them. Method: a real nginx in
 * front of a real node.
 */
import { expect, test } from "vitest";
import { startNginx } from "../support/processes/nginx.ts";
import { reservePort } from "../support/processes/ports.ts";
import { double, ending, list, numbers, openNode, warmClient } from "./sharing.ts";

const STREAMING = "";
/** Without this, nginx obeys the node's header and passes each line on. */
const BUFFERING = "proxy_buffering on; proxy_ignore_headers X-Accel-Buffering;";

async function behindNginx(settings: string) {
  const [node, port] = await Promise.all([openNode(), reservePort()]);
  await startNginx(
    `upstream node { server ${new URL(node.url).host}; keepalive 64; }
    server {
      listen 127.0.0.1:${port};
      proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $http_host;
      ${settings}
      location / { proxy_pass http://node; }
    }`,
    port,
  );
  return { node, ...(await warmClient(`http://127.0.0.1:${port}/`)) };
}

test.each([
  { what: "streams", settings: STREAMING },
  { what: "buffers", settings: BUFFERING },
])("if nginx $what, no call waits for a slow one in its request", async ({ settings }) => {
  const { node, client, paths } = await behindNginx(settings);
  const old = await node.runtime.startWorkflow(ending, undefined, { workflowId: "e" });
  await old.cancel();
  const waiting = await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
  await node.runtime.runWorkflow(double, 2, { workflowId: "d" });
  const slow = [
    client.startWorkflow(ending, undefined, { workflowId: "e", ifClosed: "startNew" }),
    client.getRun("l").waitForCompletion(),
  ];
  const quick = [client.startWorkflow(double, 1), client.getRun("d").waitForCompletion()];
  expect(await Promise.all(quick)).toMatchObject([{ started: true }, 4]);
  await Promise.all([old.signal("done"), waiting.signal("add", null)]);
  expect(await Promise.all(slow)).toMatchObject([{ runNumber: 2 }, []]);
  // A quick call that was held until its time ran out would have been sent again.
  expect(paths.slice(0, 2)).toEqual(["/calls", "/calls"]);
  expect(paths).not.toContain("/runs/d/result");
  expect(paths.filter((path) => path === "/runs").length).toBeLessThanOrEqual(1);
  const metrics = await (await fetch(`${node.url}metrics`)).text();
  expect(metrics).toMatch(/route="POST \/calls",code="200"[^}]*} 2\n/);
});

/** Sends signals without waiting for each, and returns them as the run has received them. */
async function sendSignals(settings: string, count: number) {
  const { client, paths } = await behindNginx(settings);
  const run = await client.startWorkflow(list, undefined);
  await Promise.all(numbers(count).map((n) => run.signal("add", n)));
  await run.signal("add", null);
  return { received: (await run.waitForCompletion()) as number[], paths };
}

test.each([
  { what: "streams", settings: STREAMING },
  { what: "buffers", settings: BUFFERING },
])("if nginx $what, signals that share a request keep their order", async ({ settings }) => {
  expect((await sendSignals(settings, 64)).received).toEqual(numbers(64));
});

// 444 closes the connection without a response.
test.each([403, 444, 503])(
  "if nginx answers the route with %d, each signal is sent alone and arrives once",
  async (status) => {
    const { received, paths } = await sendSignals(
      `location = /api/v1/calls { return ${status}; }`,
      300,
    );
    expect(received.toSorted((a, b) => a - b)).toEqual(numbers(300));
    expect(paths).toContain("/calls");
    expect(paths.filter((path) => path.endsWith("/signals/add"))).toHaveLength(301);
  },
);

test.each([
  { what: "speaks HTTP/1.0", settings: "proxy_http_version 1.0;" },
  { what: "names the client", settings: "proxy_http_version 1.1; proxy_set_header X-Real-IP ::1;" },
])("if nginx $what, a busy client does not pass its rule for a URL", async ({ settings }) => {
  const auth = { anonymous: "operate" } as const;
  const [node, port] = await Promise.all([openNode({ auth }), reservePort()]);
  const rule = "location = /api/v1/runs { return 403; }";
  const site = `${settings} ${rule} location / { proxy_pass ${node.url}; }`;
  await startNginx(`server { listen 127.0.0.1:${port}; ${site} }`, port);
  const { client } = await warmClient(`http://127.0.0.1:${port}/`);
  await Promise.allSettled(numbers(4).map((n) => client.startWorkflow(double, n)));
  expect(node.audit()).toEqual([]);
});
