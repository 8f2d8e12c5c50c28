// Goal: the command line and the dashboard show the inbox, and an inbox that cannot be read stops
// nothing else. Method: a real server, the real command and a real browser.
import { Client } from "pg";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Child } from "../../support/processes/child.ts";
import { PostgresServer, query } from "../../support/processes/postgres.ts";
import { range } from "../../support/suite.ts";
import { built } from "../../system/processes/support/started-node.ts";
import { openBrowser, openPage } from "../../ui/support/browser.ts";
import { newFile, REFUSED, servedInbox, WAITING } from "./served-inbox.ts";

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off" });
});
afterAll(() => server[Symbol.asyncDispose]());

function backupOffline(schema: string) {
  const source = ["--offline", "--log", server.url(), "--log-schema", schema];
  return new Child([built.command, "backup", newFile(), ...source], { env: {} }).ended;
}

async function heldWithRows() {
  const file = newFile();
  await (await servedInbox(server.url())).runtime.backup(file);
  const held = await servedInbox(server.url(), file);
  await held.insert({ a: { workflow: "pay" }, b: { workflow: "pay" } });
  return held;
}

test("`inbox list` pages, and prints users' text as text", async () => {
  const { insert, raftwork } = await servedInbox(server.url());
  expect(await raftwork("inbox list")).toMatchObject({ code: 0, stdout: "" });
  await insert({ "a\u001b[2J\nb\u009b": REFUSED, b: WAITING });
  await insert(Object.fromEntries(range(1000).map((at) => [`order-${at}`, REFUSED])));
  const { stdout, stderr } = await raftwork("inbox list -n 2");
  expect(stdout).toMatch(/^ID .*\n1 +refused \P{Cc}*\n2 +waiting +b .*ship.*\n$/u);
  expect(stderr).toBe("1 waiting, 1001 refused; --all lists more\n");
  const all = await raftwork("inbox list --all --status refused --json");
  expect(all.stdout).not.toContain("\u009b");
  expect(
    new Set(
      all.stdout
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line).id),
    ).size,
  ).toBe(1001);
});

test("`inbox discard` and `retry` change only the rows that were named or confirmed", async () => {
  const { insert, raftwork, launch, sql } = await servedInbox(server.url());
  await insert({ a: REFUSED, b: WAITING, c: REFUSED });
  for (const words of ["", " 1 --all", " one", " --status gone", " --all"])
    expect((await raftwork(`inbox discard${words}`)).code).toBe(2);
  expect((await raftwork("inbox discard --all", "n\n")).code).toBe(1);
  const asking = launch("inbox discard --status refused");
  await expect.poll(() => asking.text.stderr).toContain("The inbox has 2 refused rows.");
  await insert({ late: REFUSED });
  asking.process.stdin.end("y\n");
  expect(await asking.ended).toMatchObject({ code: 0, stdout: "2 discarded\n" });
  const partly = await raftwork("inbox discard 1 2");
  expect(partly).toMatchObject({
    stdout: "1 discarded\n",
    stderr: expect.stringContaining("Skipped 1 of 2"),
  });
  expect(partly.code).not.toBe(0);
  expect((await raftwork("inbox retry --all --yes --json")).stdout).toBe('{"rows":1}\n');
  await expect
    .poll(() => sql("select workflow_id, tries from inbox"))
    .toEqual([{ workflow_id: "late", tries: 2 }]);
});

test("backups and a release count the rows", async () => {
  const { raftwork, schema, logged } = await heldWithRows();
  for (const ended of [await raftwork(`backup ${newFile()}`), await backupOffline(schema)])
    expect(ended).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("has 2 undelivered rows"),
    });
  expect(await raftwork("cluster release")).toMatchObject({
    stdout: "cluster released; waiting rows of the inbox: 2\n",
    stderr: expect.stringContaining("The release delivers 2 waiting rows of the inbox"),
  });
  expect(logged("the release delivers")).toMatchObject([{ inboxRows: 2 }]);
});

test("a locked table fails a backup, and stops no scrape or release", async () => {
  const { raftwork, schema, metrics, get } = await heldWithRows();
  const locker = new Client(server.url());
  await locker.connect();
  onTestFinished(() => locker.end());
  await locker.query(`begin; lock ${schema}.inbox`);
  // The scrape ends before the count has failed.
  expect(await metrics()).toContain("\nraftwork_inbox_unreadable 0");
  for (const ended of await Promise.all([raftwork(`backup ${newFile()}`), backupOffline(schema)]))
    expect(ended).toMatchObject({ stdout: "", stderr: expect.stringContaining("lock timeout") });
  expect((await get("/inbox")).status).toBe(503);
  expect((await raftwork("cluster release")).stdout).toContain("rows of the inbox: unknown");
  await expect.poll(metrics).toContain("\nraftwork_inbox_unreadable 1");
  await locker.query("rollback");
  await expect.poll(metrics).toContain('raftwork_inbox_rows{status="waiting"} 0');
});

test("a table that is denied, or a database that is down, is reported as unreadable", async () => {
  await using own = await PostgresServer.start({ fsync: "off" });
  await query(own.url(), "create user app; grant create on database postgres to app");
  const { insert, sql, metrics, get, runtime, raftwork } = await servedInbox(
    own.url().replace("test@", "app@"),
  );
  await insert({ a: REFUSED });
  await sql("revoke select on inbox from app");
  await expect.poll(metrics).toContain("\nraftwork_inbox_unreadable 1");
  await expect(runtime.backup(newFile())).rejects.toMatchObject({
    code: "ERR_DATABASE_ACCESS_DENIED",
  });
  expect((await get("/inbox")).body.code).toBe("ERR_DATABASE_ACCESS_DENIED");
  await sql("grant select on inbox to app");
  await expect.poll(metrics).toContain("\nraftwork_inbox_unreadable 0");
  await own.kill();
  await expect.poll(() => get("/cluster")).toMatchObject({ status: 200, body: { inbox: null } });
  expect(await metrics()).toContain("\nraftwork_raft_term");
  expect(await raftwork(`backup ${newFile()} --consistency local --json`)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('"inboxRows":null'),
    stderr: expect.stringContaining("incomplete"),
  });
});

test("the dashboard shows rows with their errors, and nothing without rows", async () => {
  const { url, insert, sql } = await servedInbox(server.url());
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const { page, complaints } = await openPage(browser, url);
  await insert({ "<b>order-7</b>": REFUSED, "order-8": WAITING, ["x".repeat(90)]: { flow: 1 } });
  await page.getByRole("link", { name: "Inbox: 2 refused rows, 1 waiting row" }).click();
  const rows = (name) => page.getByRole("region", { name });
  await rows("2 refused rows").getByText("<b>order-7</b>", { exact: true }).waitFor();
  await rows("1 waiting row").getByText("ship").waitFor();
  await sql("delete from inbox");
  await expect.poll(() => page.getByText("inbox").count()).toBe(0);
  expect(complaints).toEqual([]);
});
