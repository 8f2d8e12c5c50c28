/**
 * Runs the containers of one deployment without an engine. Each is the first process of its own
 * PID, mount and network namespaces, with the image as its root. One more host has the name server,
 * and is where probes, commands and Prometheus run.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { chmod, chown, mkdir, mkdtemp, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import { Child } from "../../../support/processes/child.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { openNetwork, type TestHost } from "../../../support/processes/namespaces.ts";
import { HANG_MS } from "../../../support/waiting.ts";
import { type Image, run } from "./build.ts";
import { type ContainerSpec, DOMAIN, type Mount } from "./manifests.ts";

/** Options for `vi.waitFor` where each try starts a process. */
export const POLLING = { timeout: HANG_MS, interval: 250 } as const;

/** A private network with a name server. It is removed when the test ends. */
export class Network {
  /** The host that runs no container. */
  readonly outside: TestHost;
  readonly hosts: readonly TestHost[];
  readonly directory = temporaryDirectory();
  readonly resolvConf = join(this.directory, "resolv.conf");

  constructor(containers: number) {
    const network = openNetwork(1 + containers);
    if (network === null) throw new Error("The tests of the image need network namespaces");
    onTestFinished(() => network.close());
    [this.outside, ...this.hosts] = network.hosts;
    // As in a pod.
    const resolver = `nameserver ${this.outside.address}\nsearch ${DOMAIN}\noptions ndots:5\n`;
    writeFileSync(this.resolvConf, resolver);
  }

  /** Serves the names of the containers. */
  async serveNames(specs: readonly ContainerSpec[]): Promise<void> {
    const hosts = join(this.directory, "hosts");
    const lines = specs.map(
      (spec, at) => `${this.hosts[at].address} ${spec.hostNames.join(" ")}\n`,
    );
    await writeFile(hosts, lines.join(""));
    // It forwards no query, and answers that any other name does not exist.
    const only = ["--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--address=/#/"];
    const args = ["--no-daemon", ...only, `--addn-hosts=${hosts}`];
    await this.start("dnsmasq", args).line(`read ${hosts}`, "stderr");
  }

  /** Starts a program on the outside host, where it uses this network's name server. */
  start(program: string, args: readonly string[]): Child {
    const script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
    const within = [...this.outside.within, "unshare", "--mount", "sh", "-c", script];
    const env = { PATH: process.env["PATH"] };
    return new Child(args, { program, within: [...within, this.resolvConf], env });
  }

  /** Sends a GET request from the outside host. */
  async get(url: string, token?: string): Promise<{ status: number; body: string }> {
    const header = token === undefined ? [] : ["--header", `authorization: Bearer ${token}`];
    const curl = ["curl", "--silent", "--show-error", "--write-out", "%{http_code}", ...header];
    const text = await run([...this.outside.within, ...curl, url]);
    return { status: Number(text.slice(-3)), body: text.slice(0, -3) };
  }
}

export interface ContainerOptions {
  readonly image: Image;
  readonly spec: ContainerSpec;
  readonly network: Network;
  readonly host: TestHost;
  /** The text of the tokens file. */
  readonly tokens: string;
}

/** A container that can be started again, with the same volumes. */
export class Container {
  readonly address: string;
  readonly #options: ContainerOptions;
  readonly #volumes = new Map<string, string>();
  #child: Child | null = null;

  constructor(options: ContainerOptions) {
    this.#options = options;
    this.address = options.host.address;
  }

  /** The id of the container's first process, as this machine sees it. */
  get pid(): number {
    const pid = this.#child?.process.pid;
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"), 10);
  }

  /** Starts the container, and returns the process that waits for it. */
  async start(): Promise<Child> {
    const { image, spec, network, host } = this.#options;
    const root = await mkdtemp(join(network.directory, "root-"));
    const layer = await mkdtemp(join(network.directory, "layer-"));
    const binds = [["/dev", "/dev"]];
    for (const mount of spec.mounts) binds.push([await this.#sourceOf(mount), mount.path]);
    const script = [
      "set -e",
      // As with an engine, what the container writes outside its mounts lands on an overlay.
      `mount -t tmpfs tmpfs ${layer}; mkdir ${layer}/upper ${layer}/work`,
      `mount -t overlay -o lowerdir=${image.root},upperdir=${layer}/upper,workdir=${layer}/work overlay ${root}`,
      ...binds.map(([from, to]) => `mkdir -p ${root}${to}; mount --bind ${from} ${root}${to}`),
      `touch ${root}/etc/resolv.conf; mount --bind ${network.resolvConf} ${root}/etc/resolv.conf`,
      `mount -t proc proc ${root}/proc`,
      ...(spec.isReadOnly ? [`mount -o remount,bind,ro ${root}`] : []),
      'exec "$@"',
    ];
    // The base gives the user 1000 a group with the same number.
    const user = spec.user ?? image.User;
    const variables = Object.entries(spec.env).map(([name, value]) => `${name}=${value}`);
    const ids = [`--userspec=${user}:${user}`, `--groups=${spec.fsGroup ?? user}`];
    const enter = ["setpriv", "--no-new-privs", "chroot", ...ids, root];
    const env = ["/usr/bin/env", "-i", "-C", image.WorkingDir, ...image.Env, ...variables];
    const command = [...enter, ...env, ...(spec.command ?? image.Cmd)];
    const args = ["--mount", "--pid", "--fork", "sh", "-c", script.join("\n"), "sh", ...command];
    const child = new Child(args, { program: "unshare", within: host.within });
    this.#child = child;
    // Killing unshare would leave the container running.
    onTestFinished(async () => {
      if (child.process.exitCode === null && child.process.signalCode === null)
        await this.stop("SIGKILL");
    });
    return child;
  }

  /** Waits until all probes succeed. Fails at once, with the log, if the container ends. */
  async ready(): Promise<void> {
    const { network, spec } = this.#options;
    const isOver = async (probe: string): Promise<boolean> => {
      if (this.#child?.process.exitCode !== null) return true;
      const answer = await network.get(`http://${this.address}:${probe}`).catch(() => null);
      return answer?.status === 200;
    };
    for (const probe of spec.probes) await vi.waitUntil(() => isOver(probe), POLLING);
    expect(this.#child?.process.exitCode, this.#child?.text.stderr).toBeNull();
  }

  /** Sends a signal to the first process, and returns the exit code. */
  async stop(signal: NodeJS.Signals): Promise<number | null | undefined> {
    process.kill(this.pid, signal);
    return (await this.#child?.ended)?.code;
  }

  /** Returns the directory for a mount, with the owner and mode that an engine gives it. */
  async #sourceOf(mount: Mount): Promise<string> {
    const { image, spec, network, tokens } = this.#options;
    const known = this.#volumes.get(mount.path);
    if (known !== undefined) return known;
    const source = join(await mkdtemp(join(network.directory, "mount-")), mount.type);
    await mkdir(source);
    if (mount.type === "secret") await writeFile(join(source, mount.file), tokens);
    if (mount.type === "emptyDir") await chmod(source, 0o777);
    if (mount.type !== "volume") return source;
    if (spec.fsGroup === undefined) {
      const { uid, gid } = await stat(join(image.root, mount.path));
      await chown(source, uid, gid);
    } else {
      await chown(source, 0, spec.fsGroup);
      await chmod(source, 0o2775);
    }
    this.#volumes.set(mount.path, source);
    return source;
  }
}
