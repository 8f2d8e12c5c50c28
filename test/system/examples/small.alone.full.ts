// Goal: the short examples work as described. Method: each is run as a user would run it, in its
// own process.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { hideSuiteVariable } from "../../support/suite.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const run = promisify(execFile);

async function example(name: string, environment: NodeJS.ProcessEnv = {}): Promise<string> {
  const { stdout, stderr } = await run(process.execPath, ["--import", "tsx", `examples/${name}`], {
    cwd: root,
    env: { ...process.env, ...environment },
    timeout: 30_000,
  });
  expect(stderr).not.toContain("ERR_NON_DETERMINISTIC_CALL");
  expect(stderr).not.toContain("second cluster");
  return stdout;
}

test("the computation ends with 162, one checkpoint for each assignment", async () => {
  const output = await example("steps/computation.ts");
  expect(output.match(/^checkpoint var:current#\d$/gm)).toHaveLength(5);
  expect(output).toContain("2 x 3^4 = 162");
  expect(output).toContain("results: [ 6, 18, 54, 162 ]");
});

test("the fan-out counts every document and keeps their order", async () => {
  const output = await example("steps/fan-out.ts");
  expect(output.match(/^counted document \d+$/gm)).toHaveLength(12);
  expect(output).toContain("counts: 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12\ntotal: 78");
});

test("individually registered graph nodes run in sequence", async () => {
  const output = await example("graphs/registered-nodes.ts");
  expect(output).toContain("nodes: counter, processor");
  expect(output).toContain("completed: processor#0\ncompleted: counter#0");
  expect(output).toContain("executed: processor, counter");
  expect(output).toContain("result: processed: Hello, World! (24 characters)");
});

test("the pages of a document are read once each, joined, reviewed and published", async () => {
  const output = await example("graphs/documents.ts");
  expect(output.match(/^read page \d$/gm)?.sort()).toEqual(
    [1, 2, 3, 4, 5, 6].map((page) => `read page ${page}`),
  );
  expect(output).toMatch(/published 6 pages at .*report\.pdf$/m);
});

test("client responses are the same after a restart, and no client is called again", async () => {
  const parent = temporaryDirectory();
  const environment = { CLIENTS_EXAMPLE_DIR: join(parent, "data") };
  const first = (await example("steps/service-responses.ts", environment)).trim().split("\n");
  expect(first.slice(0, -1).toSorted()).toEqual([
    "database: order 7",
    "database: order 8",
    "model: a letter for order 7",
    "model: a letter for order 8",
    "payments: 12.50 for order 7",
    "payments: 2000.00 for order 8",
  ]);
  expect(first.at(-1)).toContain("Run this again");
  expect((await example("steps/service-responses.ts", environment)).trim().split("\n")).toEqual([
    "Thank you for Order 7 (2026, %PDF-1.7 invoice, ch_1, parcel 1)",
    "Thank you for your patience: Order 8 is not paid yet (2026, %PDF-1.7 invoice, insufficient_funds, parcel 1)",
  ]);
});

test("failed and cancelled orders are refunded, and their goods restocked", async () => {
  const output = await example("sagas/order-saga.ts");
  expect(output.trim().split("\n")).toEqual([
    "order-1: shipped",
    "order-2: refunded charge-order-2",
    "order-2: released tea",
    "order-2: no carrier ships to AQ",
    "order-3: refunded charge-order-3",
    "order-3: released tea",
    "order-3: WorkflowCancelledError",
    "left: 2 tea, balance: 500 cents",
  ]);
});

test("a customer's points survive a thousand purchases, several runs and a restart", async () => {
  const output = await example("sagas/loyalty.ts");
  expect(output.trim().split("\n")).toEqual([
    "2000 points after 1000 purchases",
    "voucher 1 for 1500 points",
    "refused: there are 500 points",
    expect.stringMatching(/^run \d+, with a history of fewer than 300 events$/),
  ]);
});

test("a cart is changed by updates and read by queries, across a restart", async () => {
  const output = await example("messages/cart.ts");
  expect(output.trim().split("\n")).toEqual([
    "total: 420",
    "total: 4320",
    "refused: a cart holds 100.00 at most",
    "in the cart: tea, pot",
    "charged 4320 cents",
    "receipt for 4320 cents",
    "paid for: tea, pot",
  ]);
});

test("expenses wait for a click on an emailed link, across a restart; the first answer wins", async () => {
  const output = await example("messages/approval.ts");
  expect(output.trim().split("\n")).toEqual([
    "mail: May I buy a chair?",
    "mail: May I buy a yacht?",
    "clicked on yes: 200 Thank you.",
    "clicked on no: 409 This request has already been answered.",
    "clicked on no: 200 Thank you.",
    "clicked on yes: 404 This link is incomplete or has expired.",
    "a chair: bought",
    "a yacht: refused",
  ]);
});

test("each night gets its report, including nights when the program was down", async () => {
  const output = await example("queues/nightly-report.ts");
  expect(output.trim().split("\n")).toEqual([
    "next: 2026-03-28T01:30:00.000Z",
    "to Ada: sales on 2026-03-27 were 1200",
    "the process is down for two days",
    "to Ada: sales on 2026-03-28 were 1900",
    "to Ada: sales on 2026-03-29 were 800",
    "next: 2026-03-31T00:30:00.000Z",
    "to Ada: sales on 2026-03-30 were 1100",
    "nightly/2026-03-31T00:30:00Z",
    "nightly/2026-03-30T00:30:00Z",
    "nightly/2026-03-29T01:00:00Z",
    "nightly/2026-03-28T01:30:00Z",
  ]);
});

test("failed orders resume at the failed step after the program is fixed", async () => {
  const output = await example("repair/forks.ts");
  expect(output.trim().split("\n")).toEqual([
    "12 of 20 orders have failed",
    "12 in charge: RangeError: …,50 is not a price",
    "12 resumed, 0 could not be resumed",
    "order-1 is charged: 150 cents",
    "0 need attention, 20 reservations for 20 orders",
    "20 orders are marked as paid",
  ]);
});

test("a run whose step has exhausted its attempts is paused, and continues when it is resumed", async () => {
  const output = await example("repair/pausing.ts");
  expect(output.trim().split("\n")).toEqual([
    "invoice-1 is paused: Error: the mail server is not responding",
    "mail to Ada: please pay 42",
  ]);
});

test("orders are searched and counted by their attributes", async () => {
  const output = await example("observing/search.ts");
  expect(output.trim().split("\n")).toEqual([
    "for ada: order-3, order-1",
    "large: order-3, order-2",
    "from 10 to 80: order-3, order-1",
    "shipped: order-4, order-1",
    "by stage: { 'checked by hand': 2, shipped: 2 }",
    '"EVE": order-4, in customer',
  ]);
});

test("all servers reload the prices; the one that fails reports why", async () => {
  const output = await example("clusters/reload.ts");
  expect(output.trim().split("\n")).toEqual([
    "amber reloads for birch",
    "amber: 2 prices",
    "birch: 2 prices",
    "cedar: the disk is full",
    "tea costs 350 at amber, 320 at cedar",
    "cedar (shop=cedar.example) is unreachable",
  ]);
});

test("a letter is read while another server writes it, also when the writer starts over", async () => {
  const output = await example("messages/progress.ts");
  expect(output.trim().split("\n")).toEqual([
    "Dear Ada, your tea …",
    "Dear Ada, your tea is on its way.",
    "written at birch, read at amber",
  ]);
});

test("steps and children see the tenant of their request", async () => {
  const output = await example("steps/tenants.ts");
  expect(output.trim().split("\n")).toEqual(
    ["acme", "globex"].flatMap((tenant) => [
      `${tenant}: attempt 1 of read: Error: the database is busy`,
      `read ${tenant}.orders, wrote ${tenant}.archive`,
    ]),
  );
});

test("a row has its Decimal again after a restart", async () => {
  expect((await example("steps/own-classes.ts")).trim()).toBe("three times 12.50 is 37.50");
});

test("the trace of an order has both attempts of its step, and its child", async () => {
  const output = await example("observing/traces.ts");
  expect(output.trim().split("\n")).toEqual([
    "GET /buy",
    "  start process_order",
    "    step charge (the bank is busy)",
    "    step charge",
    "      POST /payments",
    "    start ship_order",
    "      step pack",
  ]);
});

test("each shop sends letters up to its limit, and none waits for another", async () => {
  const output = (await example("queues/mail-queue.ts")).trim().split("\n");
  expect(output[0]).toBe("6 letters from 2 shops are waiting");
  expect(output[1]).toBe("tea: an urgent letter");
  expect(output.slice(2, 5).toSorted()).toEqual([
    "books: letter 1",
    "books: letter 2",
    "tea: a letter",
  ]);
  expect(output.slice(5)).toEqual([
    "books: letter 3",
    "books: letter 4",
    "the other letters of the book shop had to wait",
  ]);
});

test("each customer has two calls at a time, and the small one ends first", async () => {
  expect((await example("queues/customer-limits.ts")).trim().split("\n")).toEqual([
    "tea: 1 translated, at most 1 at a time",
    "books: 12 translated, at most 2 at a time",
  ]);
});

test("a web server that is no member takes orders, also while the node restarts", async () => {
  expect((await example("clusters/web-shop.ts")).trim().split("\n")).toEqual([
    "POST /orders/1?item=tea: 201 order taken",
    "POST /orders/1?item=tea: 200 you have ordered this already",
    "POST /orders/1?item=coffee: 409 that order is for another item",
    "POST /orders/2?item=yacht: 422 we sell tea and coffee",
    "the node is killed",
    "POST /orders/3?item=coffee: 201 order taken",
    "GET /orders/1: 200 tea shipped for 300 cents",
    "GET /orders/3: 200 coffee shipped for 400 cents",
  ]);
});

test("starts that are made together share a request, and only one of them fails", async () => {
  expect((await example("clusters/calls-together.ts")).trim().split("\n")).toEqual([
    "50 starts, 1 request",
    "user 7: WorkflowAlreadyStartedError",
    "welcome, user 49",
  ]);
});

test("a wallet loses no top-up, and refuses an overdraft and a string", async () => {
  expect((await example("messages/wallet.ts")).trim().split("\n")).toEqual([
    "top-ups: 10 20 30",
    "payments: 10 ERR_UPDATE_REFUSED",
    "a string: ERR_VALIDATION_FAILED",
  ]);
});

test("the stock of each failed order is released", async () => {
  expect((await example("repair/on-failure.ts")).trim().split("\n").toSorted()).toEqual([
    "released declined (failed): the card was declined",
    "released fraud (terminated): stolen card",
    "released unpaid (timedOut): exceeded its runTimeout",
  ]);
});

test("a replay names the runs that changed code would break, and its lines", async () => {
  expect((await example("testing/replay.ts")).trim().split(/\n */)).toEqual([
    "5 runs in flight: 3 the same, 1 would go another way from here, 1 would be blocked",
    "blocked   ship@1, 1 run: order-4",
    "examples/support/shipping-changed.ts:6: expected step:pack#0, but the code calls step:weigh#0",
    expect.stringMatching(/^ctx\.now\(\) at that point: 20[\d:.T-]+Z$/),
    "diverges  remind@1, 1 run: remind-1",
    "examples/support/shipping-changed.ts:12: waits for sleep#0, but the code waits for signal:approved#0",
    expect.stringMatching(/^ctx\.now\(\) at that point: 20[\d:.T-]+Z$/),
    "exit code 1",
  ]);
});

test("the test on a cluster passes with each seed", async () => {
  expect(await example("testing/crash-test.ts")).toMatch(/\bpass 2\n/);
});

test("the guard blocks a run with a random id before its first step", async () => {
  expect(await example("testing/mistakes.ts")).toMatch(
    /^blocked: Workflow "invoice" calls crypto\.randomUUID\(\) at .*mistakes\.ts:18:\d+, .* use ctx\.uuid\(\), or .*\n$/,
  );
});

test("a step that no node can run is reported, and runs on a node with its label", async () => {
  expect(await example("repair/stalled-work.ts")).toMatch(
    /^stalled: no node with .*\nstep:render#0 waits for: label\nwith the label: done\n$/,
  );
});

test("a failed request is logged without its token or body", async () => {
  const { stdout, stderr } = await run(
    process.execPath,
    ["--import", "tsx", "examples/observing/safe-logs.ts"],
    { cwd: root },
  );
  expect(stdout).toBe(
    "declined: insufficient funds, after POST https://pay.example/charges?token=[redacted] failed\n",
  );
  expect(stderr).toMatch(/err.status=402\n.*charges\?token=\[redacted\] failed/);
  expect(stderr).not.toMatch(/sk_test|insufficient/);
});

test("a polling step still has its retry after twelve deployments", async () => {
  expect(await example("clusters/deployments.ts")).toBe(
    "the report since 2030-01-31 came in attempt 14\n",
  );
});

test("the parked steps of a payroll are retried, completed and failed, and none pays twice", async () => {
  const lines = (await example("repair/parked-steps.ts")).trim().split("\n");
  expect(lines[0]).toBe("the payroll needs attention: parked");
  expect(lines.slice(1, 5).sort()).toEqual([
    expect.stringMatching(/^complete .*: the bank has its transfer$/),
    expect.stringMatching(/^complete .*: its result cannot be stored$/),
    expect.stringMatching(/^fail .*the account is closed$/),
    expect.stringMatching(/^retry .*: the receiving bank is back$/),
  ]);
  expect(lines.slice(5)).toEqual([
    "transfer to Ada, transfer to Ben, transfer to Cleo, Dev gets a cheque, transfer to Eve, transfer to Fay",
    "the bank has made 5 transfers",
  ]);
});

test("an order of a stopped node ships from the restored one", async () => {
  hideSuiteVariable();
  expect(await example("clusters/offline-backup.ts")).toMatch(
    /Nothing was left out.\nshipped the teapot\n$/,
  );
});

test("orders run while the leader closes, and its payment completes", async () => {
  expect(await example("clusters/closing-leader.ts")).toMatch(
    /Order 3 ran on new-\d\.\nThe payment completed on old\./,
  );
});

test("an import that exceeds the heap waits, and completes", async () => {
  expect(
    await example("queues/large-import.ts", { NODE_OPTIONS: "--max-old-space-size=128" }),
  ).toBe("The last document waits for: memory\nConverted 1500 documents.\n");
});

test("a bad deployment over sleeping subscriptions is seen, and all of them are repaired", async () => {
  expect((await example("testing/bad-deployment.ts")).split("\n")).toEqual([
    expect.stringMatching(/^after the bad deployment: blocked\. Found in a sample: 20 runs sleep/),
    "after the rollback: 3 of 25 runs do not fit a marker",
    "after the repair: 25 charges, 3 welcome mails",
    "",
  ]);
});

test("an item that arrives while its cart ends is booked by the next run", async () => {
  expect(await example("messages/idle-cart.ts")).toContain(
    "Run 1 booked tea.\nSent a reminder.\nRun 2 booked a teapot.",
  );
});

test("a payment whose run is cancelled is booked once by the next run", async () => {
  expect(await example("messages/repeated-signals.ts")).toContain(
    "The account was cancelled.\nBooked 50.\nAnother repeat starts a run: false.",
  );
});

test("a failed printer says why its second job is unhandled", async () => {
  expect(await example("messages/unhandled-reasons.ts")).toContain(
    "The printer has failed.\nThe signal print at event 2 is unhandled: neverReceived.",
  );
});

test("a graph over many rows says why its nodes wait, and sends each invoice", async () => {
  expect(await example("graphs/many-rows.ts")).toMatch(
    /of send wait for stateCopies.\nSent 4000 invoices/,
  );
});

test("each mistake is named, and the corrected code continues the run", async () => {
  const args = ["--import", "tsx", "examples/testing/warnings.ts"];
  const { stdout, stderr } = await run(process.execPath, args, { cwd: root });
  expect(stderr.match(/Warning: .*/g)).toEqual([expect.stringContaining("a step changed a value")]);
  expect(stdout).toMatch(
    /^receipt sent\n.*without awaiting child:receipt#0.*\nthe order is paid\n$/,
  );
});
