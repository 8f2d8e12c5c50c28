/**
 * Goal: both projects of `raftwork init` work as their READMEs say, with npm and with pnpm. Method:
 * the command runs from the tarball. Its project is committed and cloned, the original and the
 * tarball are removed, and the clone runs with real processes and a real PostgreSQL.
 */
import { readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Child } from "../../../support/processes/child.ts";
import { PostgresServer, query } from "../../../support/processes/postgres.ts";
import { Project } from "../project.ts";

const MANAGERS = [
  { manager: "npm", packages: [], install: ["ci"] },
  { manager: "pnpm", packages: ["pnpm@12.31.0"], install: ["install", "--frozen-lockfile"] },
] as const;
const LONG = { timeout: 900_000 };

describe.each(MANAGERS)("with $manager", ({ manager, packages, install }) => {
  let tools: Project;

  beforeAll(async () => {
    tools = await Project.empty();
    if (packages.length > 0) await tools.run("npm", "install", ...packages);
  }, 600_000);

  afterAll(() => tools.remove());

  /** Creates a project, and returns an installed clone of it whose checks have passed. */
  async function clonedStarter(...flags: string[]): Promise<Project> {
    const [first, clone] = [await emptyProject(), await emptyProject()];
    const tarball = join(tools.folder, await tools.pack());
    const init = ["init", first.folder, ...flags];
    if (manager === "npm")
      await tools.run("npx", "--yes", "--package", tarball, "raftwork", ...init);
    else await tools.run("pnpm", "dlx", tarball, ...init);
    await rm(tarball);

    await first.run(manager, "install");
    await first.run("git", "init");
    await first.run("git", "add", ".");
    await first.run("git", "-c", "user.name=t", "-c", "user.email=t@t", "commit", "-m", "init");
    expect(await first.run("git", "ls-files")).not.toContain("node_modules");
    await clone.run("git", "clone", first.folder, ".");
    await first.remove();

    await clone.run(manager, ...install);
    expect(await clone.run(manager, "test")).toMatch(/ pass 2\n/);
    await clone.run(manager, "run", "check");
    await clone.run(manager, "run", "lint");
    return clone;
  }

  async function emptyProject(): Promise<Project> {
    const project = await Project.empty();
    onTestFinished(() => project.remove());
    await rm(join(project.folder, "package.json"));
    Object.assign(project.variables, { PATH: tools.env["PATH"], PORT: "0" });
    return project;
  }

  /** Runs the script `start` in a process group of its own, as a terminal does. */
  async function start(project: Project) {
    const options = { program: manager, cwd: project.folder, env: project.env, detached: true };
    const child = new Child(["start"], options);
    const signal = (name: NodeJS.Signals) => process.kill(-Number(child.process.pid), name);
    let isRunning = true;
    const ended = child.ended.finally(() => (isRunning = false));
    onTestFinished(() => void (isRunning && signal("SIGKILL")));
    const url = (await child.line("The dashboard is at")).replace(/.* /, "");
    const pressControlC = () => {
      signal("SIGINT");
      return ended;
    };
    return { child, url, pressControlC };
  }

  function raftwork(project: Project, url: string, ...args: string[]): Promise<string> {
    project.variables["RAFTWORK_URL"] = url;
    return project.run(manager, "run", "--silent", "raftwork", ...args);
  }

  /** Restarts the process while `order-1` waits, and finishes that run. */
  async function expectOrderSurvives(project: Project, first: Awaited<ReturnType<typeof start>>) {
    await first.child.line("Charged 4200 cents");
    expect(await (await fetch(first.url)).text()).toMatch(/^<!doctype html>/i);
    await expect
      .poll(() => raftwork(project, first.url, "describe", "order-1"))
      .toContain('"paid"');
    expect((await first.pressControlC()).stderr).not.toMatch(/Error|Warning/);

    const { url, pressControlC } = await start(project);
    await raftwork(project, url, "signal", "order-1", "packed");
    expect(await raftwork(project, url, "result", "order-1")).toBe('"parcel with the lamp"\n');
    const { stdout } = await pressControlC();
    expect(stdout).toContain("Shipped the lamp");
    expect(stdout).not.toContain("Charged");
  }

  /** Follows the README's section on production, after `order-1` has completed. */
  async function expectProductionWorks(project: Project) {
    project.variables["NODE_ENV"] = "production";
    await expect(project.run(manager, "start")).rejects.toThrow("raftwork token create");
    const create = ["token", "create", "admin", "--role", "admin", "--json"];
    const made = await raftwork(project, "", ...(manager === "npm" ? ["--"] : []), ...create);
    const { token, line } = JSON.parse(made);
    await project.write({ "tokens.yaml": line });

    const { url, pressControlC } = await start(project);
    expect((await fetch(`${url}api/v1/backup`)).status).toBe(401);
    project.variables["RAFTWORK_TOKEN"] = token;
    expect(await raftwork(project, url, "result", "order-1")).toBe('"parcel with the lamp"\n');
    expect((await pressControlC()).stderr).not.toMatch(/error|warn/i);
    delete project.variables["NODE_ENV"];
  }

  test("the service continues its run after a restart", LONG, async () => {
    const project = await clonedStarter();
    await expectOrderSurvives(project, await start(project));
    expect(await project.run("git", "status", "--porcelain")).toBe("");

    const volume = join(project.folder, "volume");
    await rename(join(project.folder, "data"), volume);
    project.variables["RAFTWORK_DATA_DIR"] = volume;
    await expectProductionWorks(project);

    // The installed package can create a project too.
    await project.run(manager, "run", "raftwork", "init", "other");
    const list = (path: string) => project.run("sh", "-c", `tar -tzf ${path}/*.tgz | sort`);
    expect(await list("other/vendor")).toBe(await list("vendor"));

    const workflow = await readFile(join(project.folder, "src/order.ts"), "utf8");
    await project.write({ "src/order.ts": workflow.replace('"new"', "String(Date.now())") });
    await expect(project.run(manager, "run", "lint")).rejects.toThrow("no-non-deterministic-call");

    const now = "Temporal.Instant.fromEpochMilliseconds(ctx.now()).toString()";
    await project.write({ "src/order.ts": workflow.replace('"new"', now) });
    await project.run(manager, "run", "check");
  });

  test("the worker completes the producer's runs", LONG, async () => {
    const project = await clonedStarter("--postgres");
    await expect(project.run(manager, "start")).rejects.toThrow("Set DATABASE_URL to");

    await using server = await PostgresServer.start();
    project.variables["DATABASE_URL"] = server.url();
    await expect(project.run(manager, "run", "producer")).rejects.toThrow("Start the worker first");
    const worker = await start(project);
    expect(await project.run(manager, "run", "producer")).toContain("Placed order-1\n");
    await expectOrderSurvives(project, worker);

    // An order that is placed while no worker runs waits for one.
    expect(await project.run(manager, "run", "producer")).toContain("Placed order-2\n");
    expect(await query(server.url(), "select id from sample_orders")).toHaveLength(2);
    const later = await start(project);
    await later.child.line("Charged 4200 cents");
    await later.pressControlC();

    await expectProductionWorks(project);
  });
});
