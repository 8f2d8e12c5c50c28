/**
 * Builds images with buildah, without an engine or a registry of images. A base with Node.js and a
 * few other programs of this machine stands in for the one that the Dockerfile names.
 */
import { execFile } from "node:child_process";
import { cp, mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join, normalize } from "node:path";
import { promisify } from "node:util";
import type { Project } from "../project.ts";

const INSTALL = "`.ci/run --install --full image` installs it";
/** The programs that npm and the Dockerfile's commands need, besides Node.js. */
const PROGRAMS = ["/bin/sh", "/usr/bin/env", "/bin/mkdir", "/bin/chown"];

/** A built image, with its configuration as an engine reads it. */
export interface Image {
  /** The directory with the image's files. */
  readonly root: string;
  readonly User: string;
  readonly Env: readonly string[];
  readonly WorkingDir: string;
  readonly Cmd: readonly string[];
}

/** Runs a program, and returns its output. */
export async function run([program = "", ...args]: readonly string[]): Promise<string> {
  // Without the variables of the test runner, or those that name a proxy.
  const { PATH, HOME } = process.env;
  return (await promisify(execFile)(program, args, { env: { PATH, HOME } })).stdout.trim();
}

/** Fails unless this process can build and run images. */
export async function checkMachine(): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error("The tests of the image need root");
  for (const program of ["buildah", "curl", "dnsmasq", "ip", "prometheus"]) {
    await run(["sh", "-c", `command -v ${program}`]).catch((cause: unknown) => {
      throw new Error(`${program} is missing: ${INSTALL}`, { cause });
    });
  }
}

/** A store of images in a directory of its own. */
export class Builder {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Creates the base image that the Dockerfile names, with the same major version of Node.js. */
  async createBase(dockerfile: string): Promise<void> {
    const [, name, major] =
      /^FROM (node:(\d+)\S*)$/m.exec(await readFile(dockerfile, "utf8")) ?? [];
    if (!process.version.startsWith(`v${major}.`))
      throw new Error(`The tests of the image need Node.js ${major}`);
    const root = join(this.#directory, "base");
    await fillBase({ root, prefix: join(process.execPath, "../..") });
    const variables = [
      "PATH=/usr/local/bin:/usr/bin:/bin",
      "npm_config_offline=true",
      "npm_config_cache=/cache",
      // The keys of the cache contain the registry's address.
      `npm_config_registry=${await run(["npm", "config", "get", "registry"])}`,
    ];
    const container = await this.#buildah("from", "scratch");
    await this.#buildah("copy", container, root, "/");
    await this.#buildah("config", ...variables.map((one) => `--env=${one}`), container);
    await this.#buildah("commit", "--rm", container, `docker.io/library/${name}`);
  }

  /** Installs packages in a project, and builds the project's Dockerfile. */
  async build(name: string, project: Project, packages: readonly string[]): Promise<Image> {
    const cache = join(this.#directory, "cache");
    const npm = (...args: string[]): Promise<string> =>
      project.run("npm", ...args, `--cache=${cache}`, "--no-audit", "--no-fund");
    await npm("install", ...packages);
    // `npm ci` requests the packages in another form, which the cache must hold too.
    await npm("ci");
    // The cache stands in for the registry. It must not supply a tarball that COPY has left out.
    const keys = (await npm("cache", "ls")).split("\n");
    for (const key of keys.filter((one) => one.includes("file:"))) await npm("cache", "clean", key);

    const options = ["--isolation=chroot", "--pull-never", `--volume=${cache}:/cache`];
    await this.#buildah("build", ...options, `--tag=${name}`, project.folder);
    const inspected = await this.#buildah("inspect", "--type=image", name);
    const { OCIv1 } = JSON.parse(inspected) as { OCIv1: { config: Omit<Image, "root"> } };
    const root = await this.#buildah("mount", await this.#buildah("from", "--pull-never", name));
    return { ...OCIv1.config, root };
  }

  #buildah(...args: string[]): Promise<string> {
    // The driver vfs copies files, so it works on any file system and leaves no mount behind.
    const store = [`--root=${this.#directory}/store`, `--runroot=${this.#directory}/run`];
    return run(["buildah", "--storage-driver=vfs", ...store, ...args]);
  }
}

/** Lays out Node.js, npm and the user `node` as the official image does. */
async function fillBase({ root, prefix }: { root: string; prefix: string }): Promise<void> {
  const copy = (path: string): Promise<void> =>
    cp(path, join(root, path.replace(prefix, "/usr/local")), {
      recursive: true,
      dereference: true,
    });
  const programs = [join(prefix, "bin/node"), ...PROGRAMS];
  const libraries = (await run(["ldd", ...programs])).match(/\/\S+(?= \(0x)/g) ?? [];
  for (const path of new Set([...programs, ...libraries].map(normalize))) await copy(path);
  await copy(join(prefix, "lib/node_modules/npm"));
  await symlink("../lib/node_modules/npm/bin/npm-cli.js", join(root, "usr/local/bin/npm"));
  for (const name of ["etc", "root", "tmp", "proc", "dev"]) await mkdir(join(root, name));
  // It finds the libraries outside the usual directories.
  await copy("/etc/ld.so.cache");
  const users = "root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/nonexistent:/bin/sh\n";
  await writeFile(join(root, "etc/passwd"), users);
  await writeFile(join(root, "etc/group"), "root:x:0:\nnode:x:1000:\n");
}
