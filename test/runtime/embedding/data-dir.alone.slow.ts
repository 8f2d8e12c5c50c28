// Goal: a node keeps its data from other users, and in production off a disk that a deployment
// deletes. Method: real modes, and programs in a mount namespace with real file systems.
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { describe, expect, test } from "vitest";
import { Child } from "../../support/processes/child.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { IS_POSIX } from "../../support/suite.ts";
import { root } from "../../system/examples/programs.ts";

function modeOf(...path: string[]): string {
  return (statSync(join(...path)).mode & 0o777).toString(8);
}

// Windows has no modes.
if (IS_POSIX)
  describe("only the node's user can read", () => {
    test.each(["inline", "thread"] as const)("a new directory, with Raft %s", async (raftHost) => {
      const parent = join(temporaryDirectory(), "shared");
      await using _ = await WorkflowRuntime.open({ dataDir: join(parent, "data"), raftHost });
      const modes = ["", "db", "journal", "LIFE"].map((name) => modeOf(parent, "data", name));
      expect(modes).toEqual(["700", "700", "700", "600"]);
      mkdirSync(`${parent}-2`);
      expect(modeOf(parent)).toBe(modeOf(`${parent}-2`));
    });

    test("the parts of an existing directory, which keeps its own mode", async () => {
      const dataDir = temporaryDirectory();
      await (await WorkflowRuntime.open({ dataDir })).close();
      writeFileSync(
        join(dataDir, "SUSPECTS"),
        '{"workflowId":"a","runNumber":1,"why":"stuckTurn"}',
      );
      for (const name of ["", ...readdirSync(dataDir)]) chmodSync(join(dataDir, name), 0o775);
      await using _ = await WorkflowRuntime.open({ dataDir, logLevel: "silent" });
      const modes = ["", "db", "journal", "SUSPECTS"].map((name) => modeOf(dataDir, name));
      expect(modes).toEqual(["775", "700", "700", "600"]);
    });

    test("what a restore writes into a volume", async () => {
      const [file, dataDir] = [join(temporaryDirectory(), "backup"), temporaryDirectory()];
      await using runtime = await WorkflowRuntime.open({ dataDir: temporaryDirectory() });
      await runtime.backup(file);
      await WorkflowRuntime.restore(file, { dataDir });
      expect([modeOf(dataDir, "db"), modeOf(dataDir, "journal")]).toEqual(["700", "700"]);
    });
  });

const UNSHARE = ["unshare", "--user", "--map-root-user", "--mount"] as const;
const MOUNTS = `cd "$0" && mkdir -p lower/data upper work image memory ram disk app/.next &&
  mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work none image &&
  mount -t tmpfs none memory && mount -t ramfs none ram &&
  mkdir image/volume && mount --bind disk image/volume && ln -s ../disk image/link &&
  mkdir -p image/.next/volume && mount --bind disk image/.next/volume &&
  ln -s ../../disk app/.next/link && cd - >/dev/null && exec "$@"`;
const PROGRAM = `
  import { existsSync } from "node:fs";
  import { WorkflowRuntime } from "raftwork";
  import { loadConfig } from "raftwork/config";
  const config = await loadConfig({ environment: { RAFTWORK_ALLOW_EPHEMERAL_DATA_DIR: "on" } });
  process.chdir(process.env.TOP);
  const outcome = (promise) => promise.then(() => "opens", ({ message }) => /which is (.*?)\\. Put/.exec(message)?.[1] ?? message);
  const open = (dataDir, more) => outcome(WorkflowRuntime.open({ dataDir, logLevel: "silent", ...more }).then((one) => one.close()));
  const seen = {};
  for (const path of ["image/data", "memory/a/b", "ram", "app/.next/standalone/data", "image/volume/a", "image/link/b", "app/.next/link/c", "image/.next/volume/d"]) seen[path] = await open(path);
  seen.created = existsSync("memory/a");
  seen.allowed = await open("memory/allowed", config);
  seen.existing = await open("memory/allowed");
  const source = await WorkflowRuntime.open({ dataDir: "disk/a" });
  await source.backup("backup");
  await source.close();
  seen.restore = await outcome(WorkflowRuntime.restore("backup", { dataDir: "memory/restored" }));
  seen.allowedRestore = await outcome(WorkflowRuntime.restore("backup", { dataDir: "memory/restored", ...config }));
  process.env.RAFTWORK_ALLOW_EPHEMERAL_DATA_DIR = "true";
  seen.variable = await open("memory/variable");
  delete process.env.RAFTWORK_ALLOW_EPHEMERAL_DATA_DIR;
  delete process.env.NODE_ENV;
  seen.development = await open("memory/development");
  console.log(JSON.stringify(seen));`;

const PROBE = `! findmnt -no FSTYPE -T "$0" | grep -E "overlay|tmpfs|ramfs"`;

if (spawnSync(UNSHARE[0], [...UNSHARE.slice(1), "sh", "-c", PROBE, tmpdir()]).status !== 0) {
  process.stdout.write("no mount namespaces, or TMPDIR is on no disk: mounts are not tested\n");
} else {
  test("production refuses a new directory that a deployment deletes, and no other", async () => {
    const top = temporaryDirectory();
    const within = [...UNSHARE, "sh", "-c", MOUNTS, top];
    const env = { PATH: process.env["PATH"], NODE_ENV: "production", TOP: top };
    const { stdout, stderr } = await Child.evaluate(PROGRAM, { cwd: root, env, within }).ended;
    expect(stderr).toBe("");
    expect(JSON.parse(stdout)).toEqual({
      "image/data": "in a container's own file system (overlayfs)",
      "memory/a/b": "in memory (tmpfs)",
      ram: "in memory (ramfs)",
      "app/.next/standalone/data": "inside .next, the output of a build",
      "image/volume/a": "opens",
      "image/link/b": "opens",
      "app/.next/link/c": "opens",
      "image/.next/volume/d": "opens",
      created: false,
      allowed: "opens",
      existing: "opens",
      restore: "in memory (tmpfs)",
      allowedRestore: "opens",
      variable: "opens",
      development: "opens",
    });
  });
}
