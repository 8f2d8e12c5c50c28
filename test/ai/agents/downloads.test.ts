/**
 * Goal: a provider gets the same files as from the SDK alone. Method: both send the same messages,
 * with the same download function.
 */
import { inspect } from "node:util";
import type { ModelMessage } from "ai";
import { defineWorkflow } from "raftwork";
import { durable, type ModelOptions } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { errorOf } from "../../support/promises.ts";
import { SDKS, type Sdk, says } from "../support/sdks.ts";

const FILES: Record<string, string> = {
  png: "\x89PNG",
  jpeg: "\xff\xd8\xff",
  gif: "GIF89a",
  webp: "RIFF1234WEBP",
  wav: "RIFF1234WAVE",
  bmp: "BM1234\0\0\0\0",
  tiff: "II*\0",
  avif: "\0\0\0 ftypavif",
  heic: "\0\0\0 ftypheic",
};
const urlOf = (name: string) => `https://127.0.0.1/${name}`;
const image = (name: string) => ({ type: "image" as const, image: new URL(urlOf(name)) });
const call = { toolCallId: "1", toolName: "look" };
const value = [
  { type: "image-url" as const, url: urlOf("png") },
  { type: "image-url" as const, url: urlOf("public") },
  { type: "file-url" as const, url: urlOf("wav"), mediaType: "audio/wav" },
];
const messages: ModelMessage[] = [
  { role: "user", content: [...Object.keys(FILES), "public"].map(image) },
  { role: "user", content: [{ ...image("jpeg"), mediaType: "image/png" }] },
  { role: "assistant", content: [{ type: "tool-call", ...call, input: {} }] },
  { role: "tool", content: [{ type: "tool-result", ...call, output: { type: "content", value } }] },
];

test.each(SDKS)(
  "$name: download gets every URL of its origin, and an image has the type of its bytes",
  async ({ ai, mock }) => {
    const model = mock(() => says("tea"));
    Object.defineProperty(model, "supportedUrls", {
      writable: true,
      value: { "image/*": [/png|public/] },
    });
    const requests: string[] = [];
    const download = async (file: { url: URL; isUrlSupportedByModel?: boolean }) => {
      requests.push(`${file.url.href} ${file.isUrlSupportedByModel}`);
      const bytes = FILES[file.url.pathname.slice(1)];
      if (bytes === undefined && file.isUrlSupportedByModel) return null;
      return { data: Buffer.from(bytes ?? "", "latin1"), mediaType: "binary/octet-stream" };
    };
    await ai.generateText({
      model,
      messages,
      experimental_download: (files) => Promise.all(files.map(download)),
    });
    const expected = [...new Set(requests.splice(0))];
    const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
      const own = durable(ctx).model(model, { download: { "https://127.0.0.1": download } });
      await ai.generateText({ model: own, messages });
    });
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    await runtime.runWorkflow(workflow);
    expect(requests).toEqual(expected);
    expect(model.doGenerateCalls[1]?.prompt).toEqual(model.doGenerateCalls[0]?.prompt);
  },
);

const { ai, mock } = SDKS[0] as Sdk;

/** The provider fetches every URL itself, so the test makes no request. */
function showing(urls: string[], download: ModelOptions["download"]) {
  const model = mock(() => says("tea"));
  Object.defineProperty(model, "supportedUrls", { writable: true, value: { "*": [/^/] } });
  const content = urls.map((url) => ({ type: "image" as const, image: new URL(url) }));
  return defineWorkflow({ name: "w", version: 1 }, async (ctx) => {
    const own = durable(ctx).model(model, { download });
    await ai.generateText({ model: own, messages: [{ role: "user", content }] });
    await ctx.sleep("1h");
  });
}

test("download gets the URLs of its origins in any spelling, and no others", async () => {
  const listed = [
    "https://FILES.test:443/a",
    "https://bücher.test/b",
    "s3://mine/c",
    "store:d",
    "file:///e",
  ];
  const others = [
    "http://files.test/a",
    "https://files.test:8443/a",
    "https://files.test.other.test/a",
    "https://sub.files.test/a",
    "https://files.test@other.test/a",
    "https://other.test/https://files.test",
    "blob:https://files.test/a",
    "s3://other/c",
    "store://other/d",
  ];
  const requests: string[] = [];
  const load = async ({ url }: { url: URL }) => {
    requests.push(url.href);
    return null;
  };
  const origins = [
    "https://Files.test:443/",
    "https://xn--bcher-kva.test",
    "s3://mine",
    "store:",
    "file:",
  ];
  const download = Object.fromEntries(origins.map((origin) => [origin, load]));
  const workflow = showing([...others, ...listed], download);
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  await runtime.runWorkflow(workflow);
  expect(requests).toEqual(listed.map((url) => new URL(url).href));
});

test.each([
  [{ "files.test": String }, "an origin"],
  [{ "files.test:8443": String }, "an origin"],
  [{ "https://*.files.test": String }, "an origin"],
  [{ "https://files.test/private": String }, "an origin"],
  [{ "https://app:s3cret@files.test": String }, "an origin"],
  [{ "https://files.test": true }, "a function"],
  [new Map(), "an object with a function for each origin"],
])("the download %o is refused", async (download, expected) => {
  const workflow = showing([], download as never);
  await using runtime = await TestRuntime.open({ workflows: [workflow] });
  const { message } = await errorOf(runtime.runWorkflow(workflow));
  expect(message).toContain(expected);
  expect(message).not.toContain("s3cret");
});

test("a download without origins blocks an open run until the edit that its error names", async () => {
  const load = async () => null;
  const code = (download: unknown) => ({
    workflows: [showing(["https://files.test/a"], download as never)],
  });
  await using runtime = await TestRuntime.open(code(undefined));
  const run = await runtime.startWorkflow("w");
  await runtime.sleep("1m");
  await runtime.restart(code(load));
  await runtime.sleep("2h");
  const state = await run.describe();
  expect(state.waitingFor).toBe("blocked");
  expect(inspect(state, { depth: null })).toContain('download: { "https://');
  await runtime.restart(code({ "https://files.test": load }));
  await run.waitForCompletion();
});
