/**
 * Goal: programs written against a release keep working. Method: the examples of each released
 * commit are copied into a project that has the current built package installed, compiled with the
 * compiler options of that commit, and run as processes.
 */
import { execFile } from "node:child_process";
import { cp, mkdir, readdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";
import { suiteDirectory } from "../../../support/processes/directories.ts";
import { PostgresServer } from "../../../support/processes/postgres.ts";
import { IS_FULL } from "../../../support/suite.ts";
import { buildRelease, inThisSuite, RELEASES, root } from "../support/releases.ts";

const TIMEOUT_MS = 600_000;
const TRACING = "@opentelemetry";

interface Example {
  readonly name: string;
  /** Text that it prints when it has worked. */
  readonly prints: string;
  readonly args?: readonly string[];
  /** Only the full suite runs it. */
  readonly isLong?: boolean;
  readonly needsPostgres?: boolean;
  /** It starts a TypeScript file as a process. */
  readonly needsTsx?: boolean;
}

const FIRST_EXAMPLES: readonly Example[] = [
  { name: "01-order", prints: "20 orders started" },
  { name: "02-computation", prints: "2 x 3^4 = 162" },
  { name: "03-fan-out", prints: "total: 78" },
  { name: "04-cluster", prints: "Only the step in flight ran again", isLong: true },
];

const SECOND_EXAMPLES: readonly Example[] = [
  ...FIRST_EXAMPLES,
  { name: "05-graph", prints: "result: processed: Hello, World! (24 characters)" },
  { name: "06-documents", prints: "published 6 pages" },
  { name: "07-clients", prints: "Run this again" },
  { name: "08-checksums", prints: " files, by ", args: ["examples"], isLong: true },
  { name: "09-order-saga", prints: "left: 2 tea, balance: 500 cents" },
  { name: "10-cart", prints: "paid for: tea, pot" },
  { name: "11-loyalty", prints: "2000 points after 1000 purchases", isLong: true },
  { name: "12-children", prints: "asked 1000 times for 1000 shops", isLong: true },
  { name: "13-approval", prints: "a chair: bought\na yacht: refused" },
  { name: "14-pausing", prints: "mail to Ada: please pay 42" },
  { name: "15-repair", prints: "20 reservations for 20 orders" },
  { name: "16-search", prints: "shipped: order-4, order-1" },
  { name: "17-mail-queue", prints: "books: letter 4" },
  { name: "18-nightly-report", prints: "to Ada: 2026-03-30 has sold for 1100" },
  { name: "19-reload", prints: "tea costs 350 at amber, 320 at cedar" },
  { name: "20-agent", prints: "People drink 300 billion litres a year." },
  { name: "21-progress", prints: "written at birch, read at amber" },
];

const THIRD_EXAMPLES: readonly Example[] = [
  ...SECOND_EXAMPLES.map((example) => ({
    ...example,
    ...(example.name === "18-nightly-report" && {
      prints: "to Ada: sales on 2026-03-30 were 1100",
    }),
  })),
  { name: "22-traces", prints: "  start process_order" },
  { name: "23-web-shop", prints: "201 order taken", isLong: true, needsTsx: true },
  { name: "25-replay", prints: "5 runs in flight: 3 the same", isLong: true },
  { name: "26-crash-test", prints: "pass 2\n" },
  { name: "27-postgres", prints: "9 payments, 3000 cents", isLong: true, needsPostgres: true },
];

const FOURTH_EXAMPLES: readonly Example[] = [
  ...THIRD_EXAMPLES,
  { name: "30-tenants", prints: "read globex.orders, wrote globex.archive" },
  { name: "31-own-classes", prints: "three times 12.50 is 37.50" },
  { name: "32-wallet", prints: "payments: 10 ERR_UPDATE_REFUSED" },
  { name: "33-on-failure", prints: "released declined (failed): the card was declined" },
];

const FIFTH_EXAMPLES: readonly Example[] = [
  ...FOURTH_EXAMPLES,
  { name: "35-mistakes", prints: 'blocked: Workflow "invoice" calls crypto.randomUUID()' },
  { name: "36-stalled-work", prints: "waits for: label\nwith the label: done" },
];

const SIXTH_EXAMPLES: readonly Example[] = [
  ...FIFTH_EXAMPLES,
  { name: "37-deployments", prints: "the report since 2030-01-31 came in attempt 14" },
  { name: "38-safe-logs", prints: "declined: insufficient funds" },
  { name: "39-parked-steps", prints: "the payroll needs attention: parked" },
  { name: "40-customer-limits", prints: "books: 12 translated, at most 2 at a time" },
];

const EXAMPLES: Readonly<Record<string, readonly Example[]>> = {
  "2742880": FIRST_EXAMPLES,
  "39a055e": SECOND_EXAMPLES,
  eb20337d: THIRD_EXAMPLES,
  "19fd193e": FOURTH_EXAMPLES,
  "89263839": FIFTH_EXAMPLES,
  "8cdeda75": SIXTH_EXAMPLES,
  "208ca5eb": [
    ...SIXTH_EXAMPLES,
    { name: "41-offline-backup", prints: "Nothing was left out.\nshipped the teapot" },
    { name: "42-closing-leader", prints: "The payment completed on old.", isLong: true },
    { name: "43-repeated-signals", prints: "Booked 50.\nAnother repeat starts a run: false." },
    { name: "44-inbox", prints: "shipped the lamp", isLong: true, needsPostgres: true },
    { name: "45-many-rows", prints: "Sent 4000 invoices.", isLong: true },
    { name: "46-ended-runs", prints: "shipped the chair", isLong: true, needsPostgres: true },
    { name: "47-warnings", prints: "version 2: the order is paid" },
  ],
};

/** Makes `project` a user's project: the examples of a release, and the current package. */
async function install(project: string, release: string): Promise<void> {
  await cp(join(release, "examples"), join(project, "examples"), { recursive: true });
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
  // An example starts the command by its path in a clone.
  await symlink(join(installed, "lib"), join(project, "lib"));
  for (const name of ["@types", "ai", "pg", "tsx", "valibot", "zod"]) {
    await symlink(join(root, "node_modules", name), join(project, "node_modules", name));
  }
  await writeFile(join(project, "package.json"), '{ "type": "module" }');
  const compilerOptions = {
    isolatedDeclarations: false,
    declaration: false,
    noEmit: false,
    rootDir: ".",
    outDir: ".",
  };
  const config = { extends: join(release, "tsconfig.json"), compilerOptions };
  await writeFile(
    join(project, "tsconfig.json"),
    JSON.stringify({ ...config, include: ["examples/*.ts"], exclude: [] }),
  );
}

describe.each(inThisSuite(RELEASES))("the examples of %s", (commit) => {
  const examples = EXAMPLES[commit] ?? [];
  const project = suiteDirectory();
  let diagnostics = "";
  // The default options apply, as for a user: the test suite's own settings are removed. The
  // command would refuse them.
  const own = { RAFTWORK_RAFT_HOST: undefined, RAFTWORK_FULL: undefined };
  const env = { ...process.env, ...own };
  const node = (args: string[], more: object = {}): Promise<{ stdout: string; stderr: string }> =>
    promisify(execFile)(process.execPath, args, {
      cwd: project,
      env: { ...env, CLIENTS_EXAMPLE_DIR: join(project, "clients"), ...more },
      timeout: TIMEOUT_MS,
    });

  beforeAll(async () => {
    await install(project, await buildRelease(commit));
    // The compiler writes the JavaScript even if it finds errors.
    const compiler = join(root, "node_modules/typescript-native/bin/tsc");
    diagnostics = await node([compiler, "--pretty", "false"]).then(
      ({ stdout }) => stdout,
      (error: Error & { stdout: string }) => `${error.stdout}${error.message}`,
    );
  }, TIMEOUT_MS);

  test("compile against the current types", async () => {
    expect(diagnostics).toBe("");
    const files = await readdir(join(project, "examples"));
    const programs = files.filter((name) => /^\d+-.*\.js$/.test(name)).sort();
    expect(programs).toEqual(examples.map(({ name }) => `${name}.js`));
  });

  test.each(examples.filter(({ isLong }) => IS_FULL || isLong !== true))(
    "$name runs on the current package",
    async ({ name, prints, args = [], needsPostgres, needsTsx }) => {
      await using server = needsPostgres === true ? await PostgresServer.start() : null;
      const loader = needsTsx === true ? ["--import", "tsx"] : [];
      const { stdout, stderr } = await node([...loader, `examples/${name}.js`, ...args], {
        DATABASE_URL: server?.url(),
      });
      expect(stdout).toContain(prints);
      expect(stdout + stderr).not.toContain("ERR_NON_DETERMINISTIC_CALL");
    },
    TIMEOUT_MS,
  );
});
