/**
 * Goal: examples/next-chat survives what happens to a web application. Method: it is copied out of
 * the installed tarball, started by its own scripts and used in Chromium. With UPDATE=1, the
 * picture in its README is taken again.
 */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { cp, readdir, readFile, rm, stat } from "node:fs/promises";
import { get } from "node:http";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { connect } from "raftwork/client";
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
import { reservePort, reservePorts } from "../../../support/processes/ports.ts";
import { openBrowser, openPage } from "../../../ui/support/browser.ts";
import { Project } from "../project.ts";
import { AppServer, PATIENT } from "./app-server.ts";

vi.setConfig({ testTimeout: 600_000, hookTimeout: 900_000 });

const WHOLE_POLICY = /^You can return(?!.*You can return).*reaches its end\.$/s;
const token = `rw_${randomBytes(32).toString("base64url")}`;
let project: Project;
let browser: Browser;
let agentCode: string;
let builtCode: string;

const inProject = (path: string) => join(project.folder, path);
// In development, the first call waits until Next.js has compiled its route.
const clientOf = ({ url }: AppServer) =>
  connect({ urls: `${url}/raftwork`, token, callTimeout: "2m" });

beforeAll(async () => {
  project = await Project.install();
  await cp(inProject("node_modules/raftwork/examples/next-chat"), project.folder, {
    recursive: true,
  });
  const tarball = (await readdir(project.folder)).find((name) => name.endsWith(".tgz"));
  await project.run("npm", "install", "--no-audit", "--no-fund", `./${tarball}`);
  const sha256 = createHash("sha256").update(token).digest("hex");
  await project.write({
    token,
    "tokens.yaml": JSON.stringify([{ name: "test", role: "admin", sha256 }]),
  });
  agentCode = await readFile(inProject("support/agent.ts"), "utf8");
  browser = await openBrowser();
});

afterAll(async () => {
  await browser?.close();
  await project?.remove();
});

beforeEach(async () => {
  await rm(inProject("data"), { recursive: true, force: true });
  await project.write({ "support/agent.ts": agentCode });
});

async function build(): Promise<void> {
  const code = await readFile(inProject("support/agent.ts"), "utf8");
  if (code !== builtCode) expect(await project.run("npm", "run", "build")).not.toMatch(/warning/i);
  builtCode = code;
}

async function start(script: string, variables = {}): Promise<AppServer> {
  if (script === "start") await build();
  const server = new AppServer(project, script, await reservePort(), {
    ...(script === "start" && { DEMO: "1" }),
    ...variables,
  });
  onTestFinished(async ({ task }) => {
    await server.stop();
    if (task.result?.state === "fail") console.log(server.output.slice(-6000));
  });
  await server.start();
  return server;
}

async function visit(url: string) {
  const { page, complaints } = await openPage(browser, "about:blank", {
    viewport: { width: 1040, height: 620 },
  });
  onTestFinished(() => page.close());
  page.setDefaultTimeout(PATIENT.timeout);
  // The page asks for the current answer once its script runs. Before that, `next dev` compiles the
  // whole application.
  const compiled = { timeout: 3 * PATIENT.timeout };
  const load = (address = page.url()) =>
    Promise.all([page.waitForResponse(/api\/chat/, compiled), page.goto(address, compiled)]);
  const click = (name: string) => page.getByRole("button", { name }).click();
  const answers = () => page.locator(".assistant").allTextContents();
  const shows = (text: string | RegExp) =>
    expect.poll(async () => (await answers()).at(-1), PATIENT).toMatch(text);
  const ask = async (text: string, answer: string | RegExp) => {
    const count = (await answers()).length;
    await page.getByLabel("Message").fill(text);
    await click("Send");
    await page.locator(".assistant").nth(count).waitFor({ state: "attached" });
    await shows(answer);
  };
  await load(url);
  return { page, complaints, load, click, answers, shows, ask };
}

function post({ url }: AppServer, id: string, text: string, customer = "guest"): Promise<Response> {
  const messages = [{ id: randomUUID(), role: "user", parts: [{ type: "text", text }] }];
  const headers = { cookie: `customer=${customer}` };
  return fetch(`${url}/api/chat/${id}`, {
    method: "POST",
    headers,
    body: JSON.stringify({ messages }),
  });
}

async function filesIn(folder: string) {
  const paths = (await readdir(inProject(folder), { recursive: true })).map((name) =>
    inProject(join(folder, name)),
  );
  return (await Promise.all(paths.map((path) => stat(path).catch(() => null)))).filter((file) =>
    file?.isFile(),
  );
}

describe.each(["dev", "start"])("npm run %s", (script) => {
  test("a chat with a reload, a stop, a 2 MB photo and a denial is stored, and nothing warns", async () => {
    const server = await start(script);
    const { page, complaints, ask, shows, load, click, answers } = await visit(server.url);
    await ask("policy", "thirty days");
    await load();
    // The dashboard is another bundle, which evaluates the runtime's module while the answer
    // streams.
    expect((await clientOf(server).listRuns()).runs).toHaveLength(1);
    await shows(WHOLE_POLICY);
    await ask("policy", "You can");
    await click("Stop");
    const buffer = Buffer.concat([await page.screenshot(), randomBytes(2_000_000)]);
    await page
      .getByLabel("Photos")
      .setInputFiles({ name: "Tasse é.png", mimeType: "image/png", buffer });
    await ask("It is broken", "Thank you for the photo");
    await ask("refund", "Approve");
    await click("Deny");
    await shows("not refunded");
    await ask("<b>Thanks</b>", /message 5.*policy/);
    const [, stopped] = await answers();
    expect(stopped).not.toContain("its end");
    await load();
    await shows("message 5");
    expect([(await answers()).length, (await answers())[1]]).toEqual([5, stopped]);
    expect(await page.locator("img").evaluate((image) => image.naturalWidth)).toBe(1040);
    expect(server.output).not.toMatch(/warn|error|refunding/i);
    expect(complaints.filter((text) => !/DevTools|HMR|Fast Refresh/.test(text))).toEqual([]);
  });

  test.each(["SIGKILL", "SIGTERM"] as const)(
    "after %s during an answer, the open page gets all of it, once",
    async (signal) => {
      const server = await start(script);
      const { ask, shows, answers } = await visit(server.url);
      await ask("policy", "thirty days");
      const drains = script === "start" && signal === "SIGTERM";
      const code = await server.stop(signal, drains ? "npm" : "all");
      if (drains) {
        expect(code).toBe(0);
        await shows(WHOLE_POLICY);
      }
      await server.start();
      await shows(WHOLE_POLICY);
      await expect.poll(() => filesIn("data/chats"), PATIENT).toHaveLength(2);
      await expect.poll(answers, PATIENT).toEqual([expect.stringMatching(WHOLE_POLICY)]);
    },
  );

  test("a refund that is approved after a restart is paid once", async () => {
    const server = await start(script);
    const { page, ask, click, shows, load } = await visit(server.url);
    await ask("What is your return policy?", WHOLE_POLICY);
    await ask("My teapot leaks. Can I get a refund?", "Approve");
    // Under `next dev` an open page reloads itself after a restart, which would abort this load.
    const address = page.url();
    await page.goto("about:blank");
    await server.stop();
    await server.start();
    await load(address);
    await shows("Approve");
    if (process.env["UPDATE"] && script === "start")
      await page.screenshot({
        path: join(import.meta.dirname, "../../../../examples/next-chat/screenshot.png"),
      });
    await click("Approve");
    await shows("Refunded $49.");
    expect(server.output.match(/refunding/g)).toHaveLength(1);
  });

  test("a tool that changes under an open chat asks again, and the edited workflow runs", async () => {
    const server = await start(script);
    const { ask, click, shows } = await visit(server.url);
    await ask("refund", "Approve");
    const edited = agentCode
      .replace("min(0.01) }", "min(0.01), fee: z.number().default(2) }")
      .replace("Refunded $", "Paid back $")
      .replace(/}\);\n$/, 'return "edited";\n$&console.log("the edit is loaded");\n');
    await project.write({ "support/agent.ts": edited });
    if (script === "start") {
      await server.stop("SIGTERM", "npm");
      await build();
      await server.start();
    }
    const output = () => fetch(`${server.url}/api/chat/other`).then(() => server.output);
    await expect.poll(output, PATIENT).toContain("the edit is loaded");
    await click("Approve");
    await shows(/"fee":2.*Approve/);
    expect(server.output).not.toContain("refunding");
    await click("Approve");
    await shows("Paid back $49.");
    const client = clientOf(server);
    const [{ workflowId }] = (await client.listRuns()).runs;
    expect(await client.getRun(workflowId).waitForCompletion()).toBe("edited");
  });

  test("a large refund waits for staff in the dashboard, which needs a token outside development", async () => {
    const server = await start(script);
    const customer = await visit(server.url);
    await customer.ask("refund the samovar", "I can refund");
    await customer.page.getByText("Waiting for our staff").waitFor();
    await customer.click("Stop");
    await customer.shows("did not run");
    await customer.ask("refund the samovar", "I can refund");
    await customer.load();
    await customer.page.getByText("Waiting for our staff").waitFor();
    expect(await customer.page.getByRole("button", { name: "Approve" }).count()).toBe(0);
    const underOtherName = await new Promise((resolve) =>
      get(`${server.url}/raftwork/api/v1/runs`, { headers: { host: "other.test" } }, (response) =>
        resolve(response.resume().statusCode),
      ),
    );
    expect(underOtherName).toBeOneOf([401, 403]);
    const { page, click } = await visit(server.url);
    expect((await fetch(`${server.url}/raftwork/api/v1/runs`)).status).toBe(
      script === "dev" ? 200 : 401,
    );
    await page.setExtraHTTPHeaders({ authorization: `Bearer ${token}` });
    await page.getByRole("link", { name: "Dashboard" }).click();
    await page.waitForURL(/raftwork/);
    await click("Approve");
    await customer.shows("Refunded $480.");
    expect(server.output.match(/refunding/g)).toHaveLength(1);
    await page.getByText("saveMessage").first().waitFor();
    await expect(clientOf(server).getRun("none").signal("go")).rejects.toMatchObject({
      code: "ERR_WORKFLOW_NOT_FOUND",
    });
  });
});

test("an order is refunded once, to its owner, and for at most its price", async () => {
  const { ask, click, shows } = await visit((await start("start")).url);
  for (const [question, answer] of [
    ["refund $5 of A-1044", "no such order"],
    ["refund $90", "cost only $49"],
    ["refund $100 of the samovar", "Refunded $100."],
    ["refund $99 of the samovar", "already been refunded."],
  ]) {
    await ask(question, "Approve");
    await click("Approve");
    await shows(answer);
  }
  expect(await readdir(inProject("data/payments"))).toEqual(["refund-A-1043"]);
});

test("the route refuses other origins and large bodies, and Git ignores secrets", async () => {
  const server = await start("start");
  const send = async (init) => (await fetch(`${server.url}/api/chat/a`, init)).status;
  for (const method of ["POST", "DELETE"])
    for (const origin of ["http://other.test", "null"])
      expect(await send({ method, headers: { origin } })).toBe(403);
  const large = Buffer.alloc(6_000_000);
  expect(await send({ method: "POST", body: new Blob([large]).stream(), duplex: "half" })).toBe(
    413,
  );
  const { page, click, shows } = await visit(server.url);
  await page
    .getByLabel("Photos")
    .setInputFiles({ name: "large.png", mimeType: "image/png", buffer: large });
  await page.getByLabel("Message").fill("Look");
  await click("Send");
  await page.getByText("too large").waitFor();
  await page.getByLabel("Message").fill("hello");
  await click("Send");
  await shows("message 1");
  expect(await readFile(inProject(".gitignore"), "utf8")).toContain("tokens.yaml");
});

test.each([
  { key: "", advice: "Set OPENAI_API_KEY" },
  { key: "unused", advice: "your own login" },
])("without DEMO, production answers no question and says: $advice", async ({ key, advice }) => {
  const OPENAI_BASE_URL = `http://127.0.0.1:${await reservePort()}`;
  const server = await start("start", { DEMO: "", OPENAI_API_KEY: key, OPENAI_BASE_URL });
  expect((await post(server, "a", "hello").catch(() => null))?.ok).not.toBe(true);
  await expect.poll(() => server.output, PATIENT).toContain(advice);
});

/** Runs `code` at the start of each model call, with the conversation as `messages`. */
function beforeModel(code: string): Promise<void> {
  const options = `{ store, convert: async (messages) => { ${code}; return convertToModelMessages(messages); } }, (`;
  const imports =
    'import { existsSync } from "node:fs"; import { convertToModelMessages } from "ai";';
  return project.write({
    "support/agent.ts": imports + agentCode.replace("{ store }, (", options),
  });
}

test("Stop works before the first word, also if it overtakes the question", async () => {
  await beforeModel("if (messages.length < 3) await new Promise(() => {})");
  const server = await start("dev");
  const { page, click, ask } = await visit(server.url);
  await ask("hello", /^$/);
  await page.getByText("Working…").waitFor();
  await click("Stop");
  await page.getByLabel("Message").fill("hello");
  await page.getByRole("button", { name: "Send", disabled: false }).waitFor();
  const stopped = page.waitForResponse((response) => response.request().method() === "DELETE");
  await page.route(/api\/chat/, async (route) => {
    if (route.request().method() === "POST") await stopped;
    await route.continue();
  });
  await click("Send");
  await click("Stop");
  await page.getByRole("button", { name: "Send", disabled: false }).waitFor();
  await ask("hello", "message 3");
  expect((await clientOf(server).listRuns({ status: "cancelled" })).runs).toHaveLength(2);
});

test("Try again after a payment finishes the answer, and does not call the tool again", async () => {
  await beforeModel(
    'if (existsSync("data/payments") && !existsSync("data/up")) throw new NonRetryableError("down")',
  );
  const server = await start("dev");
  const { page, ask, click, shows, load, answers } = await visit(server.url);
  await ask("refund", "Approve");
  await click("Approve");
  await page.getByText("could not be finished").waitFor();
  await project.write({ "data/up": "" });
  await click("Try again");
  await shows("Refunded $49.");
  await page.getByRole("button", { name: "Send", disabled: false }).waitFor();
  const shown = await answers();
  await load();
  await expect.poll(answers, PATIENT).toEqual(shown);
  expect(server.output.match(/refunding/g)).toHaveLength(1);
});

test("a build runs no pending step, even for a static page, and a start runs it without a request", async () => {
  const server = await start("start");
  await (await post(server, "a", "policy")).body?.cancel();
  await server.stop();
  await project.write({
    "app/static/page.tsx": `import { getRuntime } from "../../support/runtime";
export default async function Page() { return (await getRuntime()).nodeId; }`,
  });
  builtCode = "";
  const failure = await build().catch(String);
  await rm(inProject("app/static"), { recursive: true });
  expect(failure).toContain("await connection()");
  await build();
  expect(await filesIn("data/chats")).toHaveLength(1);
  await server.start();
  await expect.poll(() => filesIn("data/chats"), PATIENT).toHaveLength(2);
});

test("a chat continues after a photo that the model refuses", async () => {
  await beforeModel(
    'if (JSON.stringify(messages).includes("bad.png")) throw new NonRetryableError("refused")',
  );
  const { page, ask, click, shows, load } = await visit((await start("dev")).url);
  await page
    .getByLabel("Photos")
    .setInputFiles({ name: "bad.png", mimeType: "image/png", buffer: randomBytes(9) });
  await page.getByLabel("Message").fill("Look");
  await click("Send");
  await page.getByText("could not be finished").waitFor();
  await load();
  await page.getByText("could not be finished").waitFor();
  await page.getByLabel("Message").fill("hello");
  await click("Send");
  await shows("message 1");
  await ask("hello", "message 2");
});

test("a customer has two model calls at a time, and cannot delay or read another's", async () => {
  const server = await start("start");
  const slow = [await post(server, "a", "policy"), await post(server, "b", "policy")];
  const order: string[] = [];
  const third = (await post(server, "c", "hello")).text().then(() => order.push("third"));
  await (await post(server, "d", "hello", "other")).text();
  expect(order).toEqual([]);
  expect((await fetch(`${server.url}/api/chat/d`)).status).toBe(204);
  await Promise.all([third, ...slow.map((response) => response.text())]);
});

test("on three nodes, an answer and an approval outlive a killed leader", async () => {
  await build();
  const ports = await reservePorts(3);
  const servers = await Promise.all(
    ports.map((port, at) =>
      start("start", {
        RAFTWORK_NODE_ID: `n${at}`,
        RAFTWORK_DATA_DIR: `data/n${at}`,
        RAFTWORK_LISTEN_PORT: String(port),
        RAFTWORK_CLUSTER_INITIAL_NODES: ports.map((one, id) => `n${id}=127.0.0.1:${one}`).join(),
      }),
    ),
  );
  const refund = await visit(servers[0].url);
  await refund.ask("refund", "Approve");
  const headers = { authorization: `Bearer ${token}` };
  const { leaderNodeId } = await (
    await fetch(`${servers[0].url}/raftwork/api/v1/cluster`, { headers })
  ).json();
  const leader = servers[Number(leaderNodeId.slice(1))];
  const [one, other] = servers.filter((server) => server !== leader);
  const policy = await visit(one.url);
  await policy.ask("policy", "thirty days");
  await leader.stop();
  await policy.shows(WHOLE_POLICY);
  await refund.load(other.url + new URL(refund.page.url()).pathname);
  await refund.click("Approve");
  await refund.shows("Refunded $49.");
  expect(servers.flatMap(({ output }) => output.match(/refunding/g) ?? [])).toHaveLength(1);
});

test("storage grows in proportion to a chat of 300 turns", async () => {
  const server = await start("start");
  const bytesIn = async (folder: string) =>
    (await filesIn(folder)).reduce((sum, { size }) => sum + size, 0);
  const sizes = [];
  for (let turn = 1; turn <= 300; turn += 1) {
    expect(await (await post(server, "long", randomBytes(500).toString("hex"))).text()).toContain(
      ` ${turn}.`,
    );
    if (turn % 100 !== 0) continue;
    // The data directory grows in preallocated files, so a backup shows what it holds.
    await project.run(
      "raftwork",
      "backup",
      `${turn}.rwb`,
      "--url",
      `${server.url}/raftwork`,
      "--token-file",
      "token",
    );
    const runs = (await stat(inProject(`${turn}.rwb`))).size;
    sizes.push({
      turn,
      runs,
      messages: await bytesIn("data/chats"),
      directory: await bytesIn("data/raftwork"),
    });
  }
  console.log(sizes);
  // If each turn stored the conversation, the last hundred would take five times as much as the
  // first. Compression varies by half.
  for (const name of ["runs", "messages"])
    expect(sizes[2][name] - sizes[1][name]).toBeLessThan(sizes[0][name] * 2);
  await (await visit(`${server.url}/chat/long`)).ask("hello", "message 301");
});
