/**
 * Goal: bundled programs run if Raftwork is kept out of the bundle by the line in docs/guide/projects.md; otherwise their error names that
 * line.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, expect, test } from "vitest";
import { PRINTED, Project, program } from "./project.ts";

let project: Project;

beforeAll(async () => {
  project = await Project.install(
    "esbuild@0.28.2",
    "webpack@5.114.1",
    "webpack-cli@7.3.3",
    "next@16.5.3",
    "react@19.3.1",
    "react-dom@19.3.1",
  );
}, 900_000);

afterAll(async () => {
  await project.remove();
});

test.each(["cjs", "esm"])(
  "esbuild, %s",
  async (format) => {
    const extension = format === "esm" ? "mjs" : "cjs";
    await project.write({ "app.js": program(`./data-${format}`) });
    const made = `made/app.${extension}`;
    const args = ["app.js", "--bundle", "--platform=node", `--format=${format}`];
    await project.run("esbuild", ...args, "--external:raftwork", `--outfile=${made}`);
    expect(await project.run("node", made)).toBe(PRINTED);
  },
  60_000,
);

test("a program that bundles Raftwork reports the configuration line that fixes it", async () => {
  await project.write({ "whole.js": program("./data-whole") });
  const args = ["--bundle", "--platform=node", "--log-level=error"];
  await project.run("esbuild", "whole.js", ...args, "--outfile=made/whole.cjs");
  await expect(project.run("node", "made/whole.cjs")).rejects.toThrow(
    /ERR_PACKAGE_INCOMPLETE|--external:raftwork/,
  );
}, 60_000);

test("webpack", async () => {
  await project.write({
    "source.js": program("./data-webpack"),
    "webpack.config.cjs": `module.exports = {
  mode: "production",
  target: "node",
  entry: "./source.js",
  output: { path: __dirname + "/made", filename: "webpack.cjs" },
  externals: { raftwork: "commonjs raftwork" },
};`,
  });
  await project.run("webpack");
  expect(await project.run("node", "made/webpack.cjs")).toBe(PRINTED);
}, 120_000);

test("routes of a Next.js server, including the dashboard", async () => {
  await project.write({
    "next.config.js": 'module.exports = { serverExternalPackages: ["raftwork"] };',
    "app/layout.js":
      "export default function Layout({ children }) { return <html><body>{children}</body></html>; }",
    "app/runtime.js": `
import { WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
let opening;
export function opened() {
  opening ??= open();
  return opening;
}
async function open() {
  const runtime = await WorkflowRuntime.open({ dataDir: "./data-next" });
  const hello = runtime.registerWorkflow("hello", 1, async (ctx) => ctx.step("when", () => new Date(0)));
  const server = await serve(runtime, {
    listen: false,
    basePath: "/raftwork",
    auth: { authenticate: () => ({ name: "Ada", role: "admin" }) },
  });
  return { runtime, hello, server };
}`,
    "app/order/route.js": `
import { opened } from "../runtime.js";
export const dynamic = "force-dynamic";
export async function GET() {
  const { runtime, hello } = await opened();
  return Response.json(await runtime.runWorkflow(hello, undefined, { workflowId: "hello-1" }));
}`,
    "app/raftwork/[[...path]]/route.js": `
import { opened } from "../../runtime.js";
export const dynamic = "force-dynamic";
const answer = async (request) => (await opened()).server.fetch(request);
export { answer as GET, answer as POST, answer as DELETE };`,
  });
  await project.run("next", "build");
  const server = spawn("next", ["start", "--hostname", "127.0.0.1", "--port", "0"], {
    cwd: project.folder,
    env: project.env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  try {
    let address: string | undefined;
    for await (const line of createInterface(server.stdout)) {
      address ??= /http:\/\/127\.0\.0\.1:\d+/.exec(line)?.[0];
      if (address !== undefined && line.includes("Ready")) break;
    }
    const response = await fetch(`${address}/order`);
    expect(await response.json()).toBe("1970-01-01T00:00:00.000Z");
    const page = await fetch(`${address}/raftwork`);
    expect({ status: page.status, type: page.headers.get("content-type") }).toEqual({
      status: 200,
      type: "text/html; charset=utf-8",
    });
    const run = await fetch(`${address}/raftwork/api/v1/runs/hello-1`);
    expect(await run.json()).toMatchObject({ workflowId: "hello-1", status: "completed" });
    const signalled = await fetch(`${address}/raftwork/api/v1/runs/nobody/signals/go`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: "{}",
    });
    expect(await signalled.json()).toMatchObject({ code: "ERR_WORKFLOW_NOT_FOUND" });
  } finally {
    server.kill();
    await once(server, "exit");
  }
}, 300_000);
