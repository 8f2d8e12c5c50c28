// Goal: only nodes that share the secret can talk. Method: transports on real sockets, each behind
// a proxy that records the bytes.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { createServer } from "node:tls";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { expectWarning } from "../../../support/warnings.ts";
import { CLUSTER, introduce } from "../peers/nets.ts";
import { openNode, sendSnapshot, tlsOf } from "./secured-nodes.ts";

const secret = "0123456789abcdef0123456789abcdef";
const payload = Buffer.from("a text that no other process shall read");

afterEach(() => void vi.unstubAllEnvs());

test("nodes with the same secret talk, and nothing is readable on the wire", async () => {
  const [a, b] = [await openNode("a", { secret }), await openNode("b", { secret })];
  introduce(a, b);
  await expect.poll(() => [...a.recorder.up, ...b.recorder.up], EVENTUALLY).toHaveLength(2);
  expect(Buffer.from(await a.transport.call("b", "echo", { payload }))).toEqual(payload);
  expect(await sendSnapshot(a, b, payload)).toEqual(payload);
  const wire = Buffer.concat([...a.proxy.seen, ...b.proxy.seen]);
  for (const text of [payload, CLUSTER, secret]) expect(wire.includes(text)).toBe(false);
});

test.each([
  { name: "another secret", options: { secret: secret.toUpperCase() }, reason: "cluster.secret" },
  { name: "no secret", options: {}, reason: "cluster.secret" },
  { name: "certificates", options: { tls: tlsOf("b") }, reason: "handshake failure" },
])("a node with $name can neither call nor be called", async ({ options, reason }) => {
  const [member, other] = [await openNode("a", { secret }), await openNode("b", options)];
  await expect(member.transport.call(other, "echo", { payload })).rejects.toThrow(
    "it has another cluster.secret, or none",
  );
  await expect(other.transport.call(member, "echo", { payload })).rejects.toThrow(reason);
  expect([...member.echoed, ...other.echoed]).toEqual([]);
});

test("a server that shows a certificate gets no data, even if the process trusts any", async () => {
  vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", "0");
  expectWarning(/NODE_TLS_REJECT_UNAUTHORIZED/, { isOptional: true });
  const [cert, key] = [tlsOf("b").cert, tlsOf("b").key].map((path) => readFileSync(path));
  const received = Promise.withResolvers<never>();
  const server = createServer({ cert, key, ALPNProtocols: ["h2"] }, (socket) => {
    socket.on("error", () => {}).on("data", () => received.reject(new Error("it got data")));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { transport } = await openNode("a", { secret });
  const call = transport.call({ address }, "echo", { payload });
  await expect(Promise.race([call, received.promise])).rejects.toThrow("another cluster.secret");
});
