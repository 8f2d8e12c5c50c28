/**
 * Goal: programs that follow the docs of the previous release keep working. Method: its examples
 * are copied into a project that has the current built package installed, checked with its compiler
 * options, and run as processes. Two first get the edit that the changelog asks for.
 */
import { execFile } from "node:child_process";
import { cp, glob, mkdir, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";
import { suiteDirectory } from "../../../support/processes/directories.ts";
import { PostgresServer } from "../../../support/processes/postgres.ts";
import { buildRelease, root } from "../support/releases.ts";
import { PREVIOUS_RELEASE } from "../support/versions.ts";

const TIMEOUT_MS = 600_000;
const TRACING = "@opentelemetry";

interface Example {
  readonly name: string;
  /** Text that it prints when it has worked. */
  readonly prints: string;
  readonly args?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

const EXAMPLES: readonly Example[] = [
  { name: "clusters/calls-together", prints: "50 starts, 1 request" },
  { name: "clusters/checksums", prints: " files, by ", args: ["examples"] },
  { name: "clusters/closing-leader", prints: "The payment completed on old." },
  { name: "clusters/deployments", prints: "the report since 2030-01-31 came in attempt 14" },
  { name: "clusters/failover", prints: "Only the step in flight ran again" },
  { name: "clusters/offline-backup", prints: "Nothing was left out.\nshipped the teapot" },
  { name: "clusters/reload", prints: "tea costs 350 at amber, 320 at cedar" },
  { name: "clusters/web-shop", prints: "GET /orders/3: 200 coffee shipped for 400 cents" },
  { name: "graphs/agent", prints: "People drink 300 billion litres a year." },
  { name: "graphs/documents", prints: "published 6 pages" },
  { name: "graphs/many-rows", prints: "Sent 4000 invoices." },
  { name: "graphs/registered-nodes", prints: "result: processed: Hello, World! (24 characters)" },
  { name: "messages/approval", prints: "a chair: bought\na yacht: refused" },
  { name: "messages/cart", prints: "paid for: tea, pot" },
  { name: "messages/idle-cart", prints: "Sent a reminder.\nRun 2 booked a teapot." },
  { name: "messages/progress", prints: "written at birch, read at amber" },
  { name: "messages/repeated-signals", prints: "Booked 50.\nAnother repeat starts a run: false." },
  { name: "messages/unhandled-reasons", prints: "at event 2 is unhandled: neverReceived." },
  { name: "messages/wallet", prints: "payments: 10 ERR_UPDATE_REFUSED" },
  { name: "observing/safe-logs", prints: "declined: insufficient funds" },
  { name: "observing/search", prints: "shipped: order-4, order-1" },
  { name: "observing/traces", prints: "  start process_order" },
  { name: "postgres/ended-runs", prints: "shipped the chair" },
  { name: "postgres/inbox", prints: "shipped the lamp" },
  { name: "postgres/transactions", prints: "9 payments, 3000 cents" },
  { name: "queues/customer-limits", prints: "books: 12 translated, at most 2 at a time" },
  {
    name: "queues/large-import",
    prints: "waits for: memory\nConverted 1500 documents.",
    environment: { NODE_OPTIONS: "--max-old-space-size=128" },
  },
  { name: "queues/mail-queue", prints: "books: letter 4" },
  { name: "queues/nightly-report", prints: "to Ada: sales on 2026-03-30 were 1100" },
  { name: "repair/forks", prints: "20 reservations for 20 orders" },
  { name: "repair/on-failure", prints: "released declined (failed): the card was declined" },
  { name: "repair/parked-steps", prints: "the bank has made 5 transfers" },
  { name: "repair/pausing", prints: "mail to Ada: please pay 42" },
  { name: "repair/stalled-work", prints: "waits for: label\nwith the label: done" },
  { name: "sagas/children", prints: "asked 1000 times for 1000 shops" },
  { name: "sagas/loyalty", prints: "2000 points after 1000 purchases" },
  { name: "sagas/order-saga", prints: "left: 2 tea, balance: 500 cents" },
  { name: "steps/computation", prints: "2 x 3^4 = 162" },
  { name: "steps/fan-out", prints: "total: 78" },
  { name: "steps/order", prints: "20 orders started" },
  { name: "steps/own-classes", prints: "three times 12.50 is 37.50" },
  { name: "steps/service-responses", prints: "Run this again" },
  { name: "steps/tenants", prints: "read globex.orders, wrote globex.archive" },
  { name: "testing/bad-deployment", prints: "after the repair: 25 charges, 3 welcome mails" },
  { name: "testing/crash-test", prints: "pass 2\n" },
  { name: "testing/mistakes", prints: 'blocked: Workflow "invoice" calls crypto.randomUUID()' },
  { name: "testing/replay", prints: "5 runs in flight: 3 the same" },
  { name: "testing/warnings", prints: "version 2: the order is paid" },
];

/** The steps of the changelog that these examples need. */
const EDITS: readonly (readonly [name: string, from: RegExp, to: string])[] = [
  ["testing/mistakes", /nonDeterministicCall: "error",/, ""],
  [
    "testing/warnings",
    /startChild\(receipt\)/,
    'startChild(receipt, undefined, { parentClosePolicy: "cancel" })',
  ],
];

/** Folders that have no programs to run by themselves. */
const NOT_PROGRAMS = /^(support|recipes|nest-workers|next-chat)\//;

/** Makes `project` a user's project: the examples of a release, and the current package. */
async function install(project: string, release: string): Promise<void> {
  await cp(join(release, "examples"), join(project, "examples"), { recursive: true });
  for (const [name, from, to] of EDITS) {
    const file = join(project, `examples/${name}.ts`);
    await writeFile(file, (await readFile(file, "utf8")).replace(from, to));
  }
  // The program keeps the OpenTelemetry of its release. The package must find that copy as its
  // peer, so it is copied and not linked.
  const installed = join(project, "node_modules/raftwork");
  await mkdir(join(installed, "node_modules"), { recursive: true });
  for (const name of ["package.json", "lib", "proto"])
    await cp(join(root, name), join(installed, name), { recursive: true });
  for (const name of await readdir(join(root, "node_modules"))) {
    if (name === TRACING) continue;
    await symlink(join(root, "node_modules", name), join(installed, "node_modules", name));
  }
  await symlink(join(release, "node_modules", TRACING), join(project, "node_modules", TRACING));
  for (const name of ["@types", "ai", "pg", "tsx", "valibot", "zod"]) {
    await symlink(join(root, "node_modules", name), join(project, "node_modules", name));
  }
  await writeFile(join(project, "package.json"), '{ "type": "module" }');
  // The release's own configuration excludes the examples that need further packages.
  const { exclude } = JSON.parse(await readFile(join(release, "tsconfig.test.json"), "utf8"));
  const config = {
    extends: join(release, "tsconfig.json"),
    compilerOptions: { isolatedDeclarations: false, declaration: false, rootDir: "." },
    include: ["examples/**/*.ts"],
    exclude,
  };
  await writeFile(join(project, "tsconfig.json"), JSON.stringify(config));
}

describe("the examples of the previous release", () => {
  const project = suiteDirectory();
  // The default options apply, as for a user: the test suite's own settings are removed. The
  // command would refuse them.
  const env = { ...process.env, RAFTWORK_RAFT_HOST: undefined, RAFTWORK_FULL: undefined };
  const node = (args: string[], more: object = {}): Promise<{ stdout: string; stderr: string }> =>
    promisify(execFile)(process.execPath, args, {
      cwd: project,
      env: { ...env, ...more },
      timeout: TIMEOUT_MS,
    });

  beforeAll(async () => install(project, await buildRelease(PREVIOUS_RELEASE)), TIMEOUT_MS);

  test("compile against the current types", async () => {
    const compiler = join(root, "node_modules/typescript-native/bin/tsc");
    const diagnostics = await node([compiler, "--pretty", "false"]).then(
      ({ stdout }) => stdout,
      (error: Error & { stdout: string }) => `${error.stdout}${error.message}`,
    );
    expect(diagnostics).toBe("");
  });

  test("are all listed here", async () => {
    const files = await Array.fromAsync(glob("*/*.ts", { cwd: join(project, "examples") }));
    const programs = files.filter((file) => !NOT_PROGRAMS.test(file));
    expect(programs.toSorted()).toEqual(EXAMPLES.map(({ name }) => `${name}.ts`));
  });

  test.for(EXAMPLES)(
    "$name runs on the current package",
    { timeout: TIMEOUT_MS },
    async ({ name, prints, args = [], environment }) => {
      await using server = name.startsWith("postgres/") ? await PostgresServer.start() : null;
      const { stdout, stderr } = await node(["--import", "tsx", `examples/${name}.ts`, ...args], {
        ...environment,
        DATABASE_URL: server?.url(),
      });
      expect(stdout).toContain(prints);
      expect(stdout + stderr).not.toContain("ERR_NON_DETERMINISTIC_CALL");
    },
  );
});
