/**
 * Goal: examples/nest-workers fails no request and repeats no effect while its processes are
 * replaced. Method: it is copied out of the tarball and started by its own scripts, on PostgreSQL.
 * Triggers record the writes of its steps, and its log lines their attempts.
 */
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { PostgresServer } from "../../../support/processes/postgres.ts";
import { AppServer, PATIENT } from "./app-server.ts";
import { Shop } from "./nest-shop.ts";

vi.setConfig({ testTimeout: 900_000, hookTimeout: 900_000 });

const STARTED = "successfully started";
const COMPLAINT = /^.*(?:WARN|ERROR|Error|Warning).*$/gm;
let postgres: PostgresServer;
let shop: Shop;

beforeAll(async () => {
  postgres = await PostgresServer.start();
});
afterAll(() => postgres?.[Symbol.asyncDispose]());
beforeEach(async () => shop.reset(await postgres.createDatabase()));

const pm2 = (...args: string[]) => shop.project.run("pm2", ...args);
const count = (text: string, part: string) => text.split(part).length - 1;

async function startScript(script: string): Promise<AppServer> {
  const server = new AppServer(shop.project, script, Number(shop.project.variables["PORT"]));
  onTestFinished(async ({ task }) => {
    await server.stop();
    if (task.result?.state === "fail") console.log(server.output.slice(-6000));
  });
  await server.start(STARTED);
  // Nest prints that line before it listens.
  await expect.poll(() => shop.request("PORT", "/").catch(String), PATIENT).toContain("404");
  return server;
}

/** Starts the API and a worker in one process, without a watcher. */
async function startAlone(): Promise<AppServer> {
  await shop.manage("run", "migrate");
  await shop.project.run("npm", "pkg", "set", "scripts.alone=exec node dist/main");
  return startScript("alone");
}

async function expectClosing(): Promise<void> {
  const probe = () =>
    shop.request("DASHBOARD_PORT", "/api/v1/me").catch((error) => error.cause?.code);
  await expect.poll(probe, PATIENT).toBe("ECONNREFUSED");
}

/** Makes each charge last until `releaseCharges`, and then use the database. */
async function holdCharges(): Promise<void> {
  const isHeld = `(await this.db.query("select where to_regclass('released') is null")).length > 0`;
  await shop.edit(
    "src/services.ts",
    "await setTimeout(500)",
    `while (${isHeld}) await setTimeout(500)`,
  );
}
const releaseCharges = () => shop.sql("create table released ()");

/** The members are listed without process ids, but both lists have the order of their starts. */
async function workerPids(): Promise<{ leader: number; follower: number }> {
  const members = async () =>
    (await shop.request("DASHBOARD_PORT", "/api/v1/cluster")).members.filter(
      (one) => one.isConnected && one.openedAt,
    );
  let listed = [];
  await expect.poll(async () => (listed = await members()), PATIENT).toHaveLength(2);
  const [first] = listed.sort((a, b) => a.openedAt - b.openedAt);
  const [older, newer] = JSON.parse(await pm2("jlist"))
    .filter(({ name }) => name === "orders-worker")
    .sort((a, b) => a.pm2_env.pm_uptime - b.pm2_env.pm_uptime)
    .map(({ pid }) => pid);
  return first.isLeader ? { leader: older, follower: newer } : { leader: newer, follower: older };
}

/** Adds a workflow that the API starts with each order, in the same transaction. */
async function addWorkflow(): Promise<void> {
  await shop.project.write({
    "src/thank.ts": `
      import { Injectable } from "@nestjs/common";
      import { defineWorkflow } from "raftwork";
      import { transactions } from "raftwork/postgres";
      import { DataSource } from "typeorm";
      import { config } from "./config";

      @Injectable()
      export class Thank {
        readonly workflow;
        constructor(source: DataSource) {
          const db = transactions<any>((source.driver as any).master, { schema: config.raftworkSchema });
          this.workflow = defineWorkflow({ name: "thank", version: 1 }, async (ctx, id: string) =>
            ctx.step("thank", db.transaction(async (tx) => void (await tx.query("insert into effects values ('thanked', $1)", [id])))));
        }
      }`,
  });
  await shop.edit("src/app.module.ts", "import", 'import { Thank } from "./thank";\nimport');
  await shop.edit("src/app.module.ts", "workflows: [", "workflows: [Thank, ");
  await shop.edit("src/app.module.ts", "providers: [", "providers: [Thank, ");
  const start = `await this.inbox.startWorkflow(tx, "thank", order.id); await tx.query("insert into effects values ('to thank', $1)", [order.id]);`;
  await shop.edit("src/orders.controller.ts", "return order;", `${start} return order;`);
}

const idsOf = async (kind: string) =>
  (await shop.sql(`select id from effects where kind = '${kind}' order by id`)).map(({ id }) => id);

/** Without a crash, no step even starts twice. */
async function expectEachStepOnce(): Promise<void> {
  await shop.expectAllShipped();
  expect(await idsOf("charge")).toEqual(shop.orders.toSorted());
  expect(await idsOf("ship")).toEqual(shop.orders.toSorted());
  const logs = await shop.logs();
  expect(count(logs, "charging order")).toBe(shop.orders.length);
  expect(count(logs, "rendering order")).toBe(shop.orders.length / 25);
  // An invoice blocks the leader while no other worker is up.
  expect(logs.replaceAll(/.*leader was blocked.*/g, "").match(COMPLAINT)).toBeNull();
}

/**
 * Providers that connect in their last start hook and disconnect in their first stop hook: in the
 * root, a plain and a global module.
 */
const CONNECTIONS = `
  import { Global, Module } from "@nestjs/common";
  export const connected = new Set<object>();
  export class Connection {
    async onApplicationBootstrap() { connected.add(this); }
    async onModuleDestroy() { connected.delete(this); }
  }
  @Module({ providers: [Connection] }) export class Plain {}
  @Global() @Module({ providers: [Connection] }) export class Shared {}`;

function testGracefulStop(): void {
  test.each([
    "DatabaseModule, Plain, Shared, WorkflowsModule",
    "WorkflowsModule, Shared, Plain, DatabaseModule",
  ])("a running step keeps its providers through SIGTERM, with the imports %s", async (imports) => {
    await shop.project.write({ "src/connections.ts": CONNECTIONS });
    for (const file of ["src/app.module.ts", "src/services.ts"])
      await shop.edit(
        file,
        "import {",
        'import { Connection, connected, Plain, Shared } from "./connections";\nimport {',
      );
    await shop.edit("src/app.module.ts", "DatabaseModule, WorkflowsModule", imports);
    await shop.edit(
      "src/app.module.ts",
      "WorkerModule] })",
      "WorkerModule], providers: [Connection] })",
    );
    await shop.edit(
      "src/services.ts",
      "return true;",
      'this.logger.log("connections: " + connected.size); return true;',
    );
    await holdCharges();
    const server = await startAlone();
    await shop.order();
    await expect.poll(() => server.output, PATIENT).toContain("charging order");

    const stopped = server.stop("SIGTERM");
    await expectClosing();
    await releaseCharges();
    await stopped;
    expect(server.output).toContain("connections: 3");

    await server.start(STARTED);
    await shop.expectAllShipped();
    expect(count(server.output, "charging order")).toBe(1);
    expect(server.output.match(COMPLAINT)).toBeNull();
  });
}

describe.each(["npm", "pnpm"] as const)("installed with %s", (manager) => {
  beforeAll(async () => {
    shop = await Shop.install(manager);
  });
  afterAll(() => shop?.project.remove());

  test("it has no type errors, and its Jest tests pass, exit and leave no schema", async () => {
    await shop.project.run("tsc", "--noEmit");
    const output = await shop.manage(
      "test",
      ...(manager === "npm" ? ["--"] : []),
      "--json",
      "--runInBand",
    );
    expect(output).toContain('"numPassedTests":3,');
    expect(
      await shop.sql("select from pg_namespace where nspname ~ 'test|orders|raftwork'"),
    ).toEqual([]);
  });

  test("500 orders pass a reload, a deployment, a minute without workers and two kills", async () => {
    onTestFinished(async ({ task }) => {
      await pm2("kill");
      if (task.result?.state === "fail") console.log((await shop.logs()).match(COMPLAINT));
    });
    await shop.manage("start");
    await shop.recordEffects();

    await shop.traffic(200, () => pm2("reload", "all"));
    await expectEachStepOnce();

    await addWorkflow();
    await shop.traffic(500, () => shop.manage("start"));
    await expectEachStepOnce();

    await pm2("stop", "orders-worker");
    await shop.traffic(600);
    expect(await idsOf("charge")).toHaveLength(200);
    await pm2("start", "orders-worker");
    await expectEachStepOnce();
    // A charge takes 500 ms, and the backlog has 20 for each customer.
    const together = await shop.sql(`
      select count(*) over (partition by customer order by at range '450 ms' preceding)::int as charges
      from effects join orders.orders using (id) where kind = 'charge' order by 1 desc limit 1`);
    expect(together).toEqual([{ charges: 2 }]);

    for (const role of ["follower", "leader"] as const) {
      const pid = (await workerPids())[role];
      await shop.traffic(150, async () => process.kill(pid, "SIGKILL"));
      await shop.expectAllShipped();
    }
    expect(shop.orders).toHaveLength(500);
    const charged = await shop.sql(`select "orderId" from orders.charges order by 1`);
    expect(charged.map(({ orderId }) => orderId)).toEqual(shop.orders.toSorted());
    expect(await shop.sql("select from orders.orders where invoice is not null")).toHaveLength(20);
    const toThank = await idsOf("to thank");
    expect(toThank.length).toBeGreaterThan(300);
    await expect.poll(() => idsOf("thanked"), PATIENT).toEqual(toThank);
    // Only the charges in flight on a killed worker start again: two for each of five customers, at
    // each kill.
    const repeats = count(await shop.logs(), "charging order") - 500;
    console.log(`${repeats} charges started again after the kills, with their keys`);
    expect(repeats).toBeLessThanOrEqual(20);
    const ended =
      "select distinct workflow_name as name, status, run_number::int as run from orders_raftwork.ended_runs order by 1";
    expect(await shop.sql(ended)).toEqual(
      ["fulfil-order", "sales-report", "thank"].map((name) => ({
        name,
        status: "completed",
        run: 1,
      })),
    );
    await shop.manage("run", "stop");
    expect(JSON.parse(await pm2("jlist"))).toEqual([]);
  });

  test("a reload lets the program that a step has started finish", async () => {
    onTestFinished(() => pm2("kill"));
    const program = `require("node:util").promisify(require("node:child_process").execFile)`;
    await shop.edit(
      "src/services.ts",
      "await setTimeout(500)",
      `const ended = ${program}("sh", ["-c", "until [ -e released ]; do sleep 0.1; done"]);
      this.logger.log("started by " + process.pid);
      await ended.finally(() => setTimeout(0))`,
    );
    await shop.manage("start");
    await shop.order();
    await expect.poll(() => shop.logs(), PATIENT).toContain("started by");
    const [, pid] = /started by (\d+)/.exec(await shop.logs());
    const reloaded = pm2("reload", "orders-worker");
    // PM2 logs the state of a process to which it has sent the signal.
    await expect.poll(() => shop.read("pm2/pm2.log"), PATIENT).toContain(`pid=${pid} msg=`);
    await shop.project.write({ released: "" });
    await reloaded;
    await shop.expectAllShipped();
    expect(count(await shop.logs(), "charging order")).toBe(1);
  });

  testGracefulStop();

  test("in watch mode, a long step ends once and its run continues with the edited code", async () => {
    await holdCharges();
    const server = await startScript("start:dev");
    const id = await shop.order();
    const show = () => shop.request("PORT", `/orders/${id}`);
    await expect.poll(show, PATIENT).toMatchObject({ status: "placed", progress: "charging" });
    await expect.poll(() => server.output, PATIENT).toContain("charging order");

    await shop.edit("src/workflows.ts", '"shipped", invoice', '"shipped", invoice: "edited"');
    // The watcher waits only for its shell, so the new process starts while the old one still runs
    // the step.
    await expect.poll(() => count(server.output, STARTED), PATIENT).toBe(2);
    await releaseCharges();
    await expect.poll(show, PATIENT).toMatchObject({ status: "shipped", invoice: "edited" });
    expect(count(server.output, "charging order")).toBe(1);
    expect(server.output.match(COMPLAINT)).toBeNull();
  });

  test("a resumed step and an open request can use the runtime, without enableShutdownHooks", async () => {
    for (const file of ["src/services.ts", "src/orders.controller.ts"])
      await shop.edit(
        file,
        "import {",
        'import { Raftwork } from "./raftwork.module";\nimport { Inject } from "@nestjs/common";\nimport {',
      );
    const inject = "$& @Inject() raftwork: Raftwork;";
    await shop.edit("src/services.ts", "class Payments {", inject);
    await shop.edit("src/services.ts", "charging order", "${this.raftwork.runtime.nodeId} is $&");
    await shop.edit(
      "src/orders.controller.ts",
      "class OrdersController {",
      `${inject}
      @Post("slow") async slow() {
        console.log("slow request");
        await new Promise((resolve) => setTimeout(resolve, 4000));
        return this.raftwork.runtime.runWorkflow("sales-report");
      }`,
    );
    await shop.edit("src/main.ts", "app.enableShutdownHooks()", "app");
    await holdCharges();
    const server = await startAlone();
    await shop.order();
    await expect.poll(() => server.output, PATIENT).toContain("charging order");
    await server.stop("SIGKILL");
    await server.start("charging order");
    await expect
      .poll(() => shop.request("PORT", `/orders/${shop.orders[0]}`), PATIENT)
      .toBeDefined();

    const slow = shop.request("PORT", "/orders/slow", {});
    await expect.poll(() => server.output, PATIENT).toContain("slow request");
    const stopped = server.stop("SIGTERM");
    expect(await slow).toEqual({ cents: 0 });
    await releaseCharges();
    await stopped;
    expect(await shop.sql("select from orders.charges")).toHaveLength(1);
    expect(server.output).not.toContain("Raftwork opens after");
  });

  test("an order whose start cannot be saved is not saved either", async () => {
    await startScript("start:dev");
    await shop.sql("alter table orders_raftwork.inbox add check (false)");
    await expect(shop.order()).rejects.toThrow(": 500 ");
    await expect(shop.order({ cents: "many" })).rejects.toThrow(/: 400 .*cents/);
    expect(await shop.sql("select from orders.orders")).toEqual([]);
  });

  // Last, because it changes the installed packages.
  describe("on Nest 11", () => {
    beforeAll(async () => {
      const packages = [
        "common@11.2.16",
        "core@11.2.16",
        "platform-express@11.2.16",
        "typeorm@11.0.3",
      ];
      await shop.manage("remove", "@nestjs/testing");
      await shop.manage(
        "add",
        ...(manager === "npm" ? ["--force"] : []),
        ...packages.map((name) => `@nestjs/${name}`),
      );
    });
    testGracefulStop();
  });
});
