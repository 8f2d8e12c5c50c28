// Goal: other programs understand a node's multicast DNS records. Method: avahi, in a private test
// network.
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { openNetwork } from "../../../support/processes/namespaces.ts";
import { built } from "../support/started-node.ts";

const hasAvahi = ["avahi-browse", "avahi-resolve", "avahi-daemon", "dbus-daemon"].every(
  (program) => spawnSync(program, ["--version"]).error === undefined,
);
const BUS = `<busconfig><type>system</type><listen>unix:path=BUS</listen><auth>EXTERNAL</auth>
<policy context="default"><allow user="*"/><allow own="*"/><allow send_type="method_call"/><allow send_type="signal"/>
<allow send_requested_reply="true" send_type="method_return"/><allow send_requested_reply="true" send_type="error"/>
<allow receive_type="method_call"/><allow receive_type="method_return"/><allow receive_type="error"/><allow receive_type="signal"/>
</policy></busconfig>`;

test("avahi-browse lists a node, and a machine with the node's name keeps that name", async () => {
  const network = hasAvahi ? openNetwork(2) : null;
  if (!hasAvahi) process.stdout.write("this machine has no avahi: it is not asked\n");
  if (network === null) return;
  const directory = temporaryDirectory();
  const bus = join(directory, "bus");
  const started: ChildProcess[] = [];
  const run = (
    [command = "", ...args]: readonly string[],
    env: Record<string, string> = {},
  ): void => {
    const child = spawn(command, args, {
      stdio: "ignore",
      env: { PATH: process.env["PATH"], ...env },
    });
    started.push(child);
  };
  try {
    const [node, other] = network.hosts;
    if (node === undefined || other === undefined) throw new Error("two hosts were asked for");
    await writeFile(join(directory, "bus.conf"), BUS.replace("BUS", bus));
    run([...node.within, process.execPath, built.command, "start", built.module], {
      RAFTWORK_NODE_ID: "amber",
      RAFTWORK_DATA_DIR: join(directory, "amber"),
      RAFTWORK_LISTEN_HOST: node.address,
      RAFTWORK_LISTEN_PORT: "7400",
      RAFTWORK_CLUSTER_TLS: "none",
      RAFTWORK_CLUSTER_DISCOVERY: `{"type":"mdns","cluster":"shop","interface":"${node.address}"}`,
      RAFTWORK_CLUSTER_BOOTSTRAP_EXPECT: "1",
    });
    run(["dbus-daemon", "--nofork", `--config-file=${join(directory, "bus.conf")}`]);
    const env = { PATH: process.env["PATH"] ?? "", DBUS_SYSTEM_BUS_ADDRESS: `unix:path=${bus}` };
    await vi.waitUntil(() => spawnSync("test", ["-S", bus]).status === 0, { timeout: 20_000 });
    const conf = join(directory, "avahi.conf");
    await writeFile(conf, "[server]\nhost-name=amber\nuse-ipv6=no\n");
    // A private /run keeps its socket and pid file apart from those of the machine's own daemon.
    const daemon = `mount -t tmpfs tmpfs /run && exec avahi-daemon -f "$0" --no-drop-root --no-rlimits --no-chroot`;
    run([...other.within, "unshare", "--mount", "sh", "-c", daemon, conf], env);
    const [command, ...within] = other.within;
    const ask = (...args: string[]): string =>
      spawnSync(command, [...within, ...args], { env, encoding: "utf8", timeout: 10_000 }).stdout;
    const shown = await vi.waitUntil(
      () => /^=.*/m.exec(ask("avahi-browse", "--all", "-rtp"))?.[0],
      { timeout: 60_000, interval: 200 },
    );
    const [, , , name, type, , , address, port, text] = shown.split(";");
    expect(name).toMatch(/^amber-[0-9a-f]{12}$/);
    expect([type, address, port]).toEqual(["_raftwork._tcp", node.address, "7400"]);
    expect(text).toContain('"cluster=shop"');
    expect(ask("avahi-resolve", "--address", other.address)).toBe(
      `${other.address}\tamber.local\n`,
    );
  } finally {
    for (const child of started) {
      child.kill("SIGKILL");
      if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
    }
    network.close();
  }
}, 120_000);
