/**
 * Goal: the recipes that need a framework compile against it, and keep their promises when they are
 * killed. Method: the packed package is installed next to the frameworks. S3 is a real SeaweedFS.
 */
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { reservePort } from "../../../support/processes/ports.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { ExampleProcess } from "../../examples/example-process.ts";
import { root } from "../../examples/programs.ts";
import { Project } from "../project.ts";

const RECIPES = join(root, "examples/recipes");
let project: Project;

beforeAll(async () => {
  project = await Project.install(
    "@ai-sdk/mcp@2.0.108",
    "@aws-sdk/client-s3@3.1193.0",
    "@aws-sdk/lib-storage@3.1193.0",
    "@langchain/core@1.5.1",
    "@langchain/langgraph@1.7.5",
    "@modelcontextprotocol/sdk@1.32.3",
    "@nestjs/common@12.6.3",
    "@nestjs/core@12.6.3",
    "@nestjs/platform-express@12.6.3",
    "@types/node@26.6.13",
    "@types/pg@8.23.1",
    // The types fit only if this and @ai-sdk/mcp share one version of @ai-sdk/provider-utils.
    "ai@7.0.187",
    "reflect-metadata@0.2.2",
    "rxjs@7.8.2",
    "tsx@4.23.15",
    "zod@4.6.7",
  );
  await project.write({ "package.json": '{ "private": true, "type": "module" }' });
  for (const name of await readdir(RECIPES)) {
    await project.write({ [name]: await readFile(join(RECIPES, name), "utf8") });
  }
}, 900_000);

afterAll(async () => {
  await project.remove();
});

function start(name: string, args: string[] = [], env: NodeJS.ProcessEnv = {}): ExampleProcess {
  const command = [process.execPath, "--import", "tsx", `${name}.ts`, ...args];
  return new ExampleProcess(command, { cwd: project.folder, env: { ...project.env, ...env } });
}

test("the recipes compile", async () => {
  const compiler = join(root, "node_modules/typescript-native/bin/tsc");
  expect(await project.run(process.execPath, compiler, "--noEmit")).toBe("");
});

/** Starts SeaweedFS with the bucket `reports`, and returns the URL of its S3 API. */
async function startS3(): Promise<string> {
  const cwd = await mkdtemp(join(tmpdir(), "raftwork-s3-"));
  onTestFinished(() => rm(cwd, { recursive: true }));
  await mkdir(join(cwd, "data"));
  // The recipe signs its requests, and the test itself does not.
  const identities = [
    { name: "recipe", credentials: [{ accessKey: "test", secretKey: "test" }], actions: ["Admin"] },
    { name: "anonymous", actions: ["Admin"] },
  ];
  await writeFile(join(cwd, "s3.json"), JSON.stringify({ identities }));
  const names = ["s3", "master", "volume", "filer"].flatMap((one) => [
    `${one}.port`,
    `${one}.port.grpc`,
  ]);
  const ports = await Promise.all(names.map(() => reservePort()));
  const flags = [
    ...names.map((name, index) => `-${name}=${ports[index]}`),
    "-dir=data",
    "-ip=127.0.0.1",
    "-master.telemetry=false",
    "-master.volumeSizeLimitMB=64",
    "-volume.max=30",
    "-filer.localSocket=filer.sock",
    "-s3",
    "-s3.config=s3.json",
    "-s3.localSocket=s3.sock",
    "-s3.port.iceberg=0",
  ];
  const env = { PATH: process.env["PATH"], HOME: cwd };
  const weed = new ExampleProcess(["weed", "server", ...flags], { cwd, env });
  const url = `http://127.0.0.1:${ports[0]}`;
  const createBucket = async (): Promise<void> => {
    expect((await fetch(`${url}/reports`, { method: "PUT" })).status).toBe(200);
  };
  const ended = weed.exited.then(() => Promise.reject(new Error(`weed ended:\n${weed.output}`)));
  await Promise.race([vi.waitFor(createBucket, { ...EVENTUALLY, interval: 200 }), ended]);
  return url;
}

test("large file: it is uploaded once, and the history holds only its key", async () => {
  const url = await startS3();
  const env = {
    BUCKET: "reports",
    AWS_ENDPOINT_URL: url,
    AWS_REGION: "us-east-1",
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
    AWS_EC2_METADATA_DISABLED: "true",
    HOME: project.folder,
  };
  const sizes = async (): Promise<string[]> => {
    const listing = await (await fetch(`${url}/reports?list-type=2`)).text();
    return listing.match(/(?<=<Size>)[1-9]\d*/g) ?? [];
  };
  const first = start("large-file", [], env);
  await first.prints(/"uploaded"/);
  await first.kill();
  expect(await sizes()).toEqual(["40000000"]);

  const second = start("large-file", [], env);
  expect(await second.exited, second.output).toBe(0);
  expect([first, second].flatMap((one) => one.lines("uploading"))).toHaveLength(1);
  expect(second.output).toMatch(/^50000000 cents, with a history of \d{3} bytes$/m);
  expect(await sizes()).toEqual([]);
});

test("NestJS: providers see the tenant of their run, also after a kill", async () => {
  const tenants = ["acme", "globex", "initech"];
  const serve = async () => {
    const service = start("nestjs", [], { PORT: "0" });
    const url = await service.prints(/http:\S+(?=\n)/);
    const post = async (path: string, tenant: string): Promise<number> =>
      (await fetch(url + path, { method: "POST", headers: { "x-tenant": tenant } })).status;
    const postAll = (path: string) => Promise.all(tenants.map((tenant) => post(path, tenant)));
    return { service, post, postAll };
  };
  const first = await serve();
  expect(await first.post("/invoices/7", "")).toBe(401);
  expect(await first.postAll("/invoices/7")).toEqual([201, 201, 201]);
  await expect
    .poll(() => first.service.lines("mail").toSorted(), EVENTUALLY)
    .toEqual(tenants.map((tenant) => `mail from ${tenant}: please pay invoice 7`));
  await first.service.kill();

  const { service, postAll } = await serve();
  expect(await postAll("/invoices/7/payment")).toEqual([201, 201, 201]);
  const thanks = () => service.lines("mail").filter((line) => line.endsWith("paid"));
  await expect
    .poll(() => thanks().toSorted(), EVENTUALLY)
    .toEqual(tenants.map((tenant) => `mail from ${tenant}: invoice 7 is paid`));
  await service.kill("SIGTERM");
  expect(service.output).not.toMatch(/error/i);
});

test("LangGraph: the graph waits for a person across a kill, and repeats no model call", async () => {
  const draft = "draft(tea, history(tea), prices(tea))";
  const first = start("langgraph");
  await first.prints(/please review: .*\n/);
  await first.kill();
  expect(first.lines("model").toSorted()).toEqual([
    "model: draft",
    "model: history",
    "model: prices",
  ]);
  expect(first.lines("please")).toEqual([`please review: ${draft}`]);

  const second = start("langgraph", ["approved"]);
  await second.prints(/ is approved\n/);
  expect(await second.exited).toBe(0);
  expect(second.lines("draft")).toEqual([`${draft} is approved`]);
  expect(second.lines("model")).toEqual([]);
  expect(second.output).not.toMatch(/determinis/i);
});

test("MCP: only a tool that is safe to repeat is called again after a 504 or a kill", async () => {
  const program = await readFile(join(root, "test/ai/support/mcp-server.mjs"), "utf8");
  await project.write({ "mcp-server.mjs": program });
  const options = { cwd: project.folder, env: project.env };
  const server = new ExampleProcess([process.execPath, "mcp-server.mjs"], options);
  const env = { MCP_URL: await server.prints(/http:\S+(?=\n)/) };
  const call = (tool: string, fault: string) =>
    start("mcp", [tool, JSON.stringify({ fault })], env);
  const killed = call("mail", "silence");
  await server.prints(/called mail silence/);
  await killed.kill();
  for (const [tool, fault, answer, calls] of [
    ["mail", "silence", /may or may not have taken effect/, 1],
    ["mail", "none", /"sent"/, 1],
    ["mail", "504", /may have run.*504/, 1],
    ["plain", "504", /may have run.*504/, 1],
    ["search", "504", /504/, 3],
  ] as const) {
    const agent = call(tool, fault);
    expect(await agent.exited, agent.output).toBe(0);
    expect(agent.lines("answer")[0]).toMatch(answer);
    expect(server.lines(`called ${tool} ${fault}`)).toHaveLength(calls);
  }
});
