/**
 * Goal: generated files are downloaded and saved within the model's step. Method: mock models, and
 * a store in memory.
 */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { defineWorkflow, type WorkflowContext } from "raftwork";
import { type Download, durable, type ModelOptions, type SaveFile, uiResponse } from "raftwork/ai";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { errorOf } from "../../support/promises.ts";
import {
  type Content,
  DRAW,
  draws,
  file,
  type MockCall,
  SDKS,
  type Sdk,
  says,
} from "../support/sdks.ts";

const PNG = Buffer.from("iVBORw0KGgoAAAAN", "base64");
const LARGE = Buffer.concat([PNG, Buffer.alloc(1_200_000)]);
const MODES: ModelOptions[] = [{}, { stream: "answer" }];

function store() {
  const files = new Map<string, Uint8Array>();
  const saveFile: SaveFile = async ({ data, mediaType }) => {
    const url = `store:${files.size}.${mediaType.replace("image/", "")}`;
    files.set(url, data);
    return url;
  };
  const download: Download = async ({ url }) => ({ data: files.get(url.href) ?? PNG });
  return { files, saveFile, download: { "store:": download } };
}

/** Runs a workflow, and returns its result and its UI stream. */
async function run<T>(fn: (ctx: WorkflowContext) => Promise<T>) {
  const workflow = defineWorkflow({ name: "w", version: 1 }, fn);
  await using runtime = await TestRuntime.open({ workflows: [workflow], replay: "always" });
  const started = await runtime.startWorkflow(workflow);
  const result = await started.waitForCompletion();
  return { result, shown: await (await uiResponse(started, { stream: "answer" })).text() };
}

describe.each(SDKS)("$name", (sdk) => {
  const { ai, mock } = sdk;

  test.each(MODES)(
    "an oversized response is requested once, and its error names the remedy (%j)",
    async (options) => {
      const model = mock(() => [file(sdk, LARGE)]);
      const error = await errorOf(
        run(async (ctx) => {
          await ai.generateText({ model: durable(ctx).model(model, options), prompt: "?" });
        }),
      );
      expect(error.message).toMatch(/at most 1048576 bytes.*`saveFile`/);
      expect(model.doGenerateCalls.length + model.doStreamCalls.length).toBe(1);
    },
  );

  test.each(MODES)(
    "with saveFile the workflow gets a URL, and the next call the bytes (%j)",
    async (options) => {
      const { files, saveFile, download } = store();
      const prompts: MockCall["prompt"][] = [];
      const model = mock(({ prompt }) =>
        prompts.push(prompt) === 1 ? [file(sdk, LARGE)] : says("ok"),
      );
      const { result, shown } = await run(async (ctx) => {
        const own = durable(ctx).model(model, { ...options, saveFile, download });
        const { content, response } = await ai.generateText({ model: own, prompt: "?" });
        await ai.generateText({
          model: own,
          messages: [...response.messages, { role: "user", content: "more" }],
        });
        return content.map((part) => part.type === "file" && part.providerMetadata);
      });
      expect(result).toEqual([{ raftwork: { url: "store:0.png" } }]);
      expect([...files.values()].map((data) => LARGE.equals(data))).toEqual([true]);
      const content = prompts[1]?.[0]?.content;
      const [{ data }] = content as [{ data: { data: Uint8Array } & Uint8Array }];
      expect(LARGE.equals(sdk.name === "ai 7" ? data.data : data)).toBe(true);
      if (options.stream !== undefined)
        expect(shown).toContain('"type":"file","url":"store:0.png"');
    },
  );

  test("saveFile replaces the images of a provider's tool by their URLs", async () => {
    const { saveFile } = store();
    const model = mock(() =>
      draws("/9j/ is not an image", LARGE.toString("base64"), LARGE.toString("base64")),
    );
    const { result, shown } = await run(async (ctx) => {
      const own = durable(ctx).model(model, { stream: "answer", saveFile });
      const { toolResults } = await ai.generateText({
        model: own,
        tools: { draw: DRAW },
        prompt: "?",
      });
      return toolResults.map(({ output }) => output);
    });
    expect(result).toEqual([{ image: "store:1.png" }]);
    expect(shown).toContain('{"image":"store:0.png"},"preliminary":true');
  });

  test.each([
    {
      saveFile: async () => "/files/1.png",
      message: "after 1 attempt: Expected the result of saveFile to be an absolute URL",
    },
    { saveFile: "s3" as never, message: "Expected saveFile to be a function" },
  ])("$message", async ({ saveFile, message }) => {
    const model = mock(() => [file(sdk, PNG)]);
    const failed = run(async (ctx) => {
      await ai.generateText({ model: durable(ctx).model(model, { saveFile }), prompt: "?" });
    });
    expect((await errorOf(failed)).message).toContain(message);
  });
});

describe("a file that the model returns as a URL", () => {
  const { ai, mock } = SDKS[0] as Sdk;
  const linked = (url: string, type = "file"): Content => ({
    type,
    mediaType: "image/png",
    data: { type: "url", url: new URL(url) },
  });

  /** Returns the files as the workflow sees them. The SDK's own download yields "AQ==". */
  async function files(content: Content[], options: ModelOptions) {
    const model = mock(() => content);
    const { result } = await run(async (ctx) => {
      const answer = await ai.generateText({
        model: durable(ctx).model(model, options),
        prompt: "?",
        experimental_download: async (urls) =>
          urls.map(() => ({ data: new Uint8Array([1]), mediaType: "image/png" })),
      });
      return answer.content.map((part) => "file" in part && part.file.base64);
    });
    return result;
  }

  test.each(MODES)("is downloaded once, within the step (%j)", async (options) => {
    const urls: string[] = [];
    const download: Download = async ({ url }) => {
      urls.push(url.href);
      return { data: PNG };
    };
    const content = [linked("store:a"), linked("store:b", "reasoning-file")];
    expect(await files(content, { ...options, download: { "store:": download } })).toEqual([
      PNG.toString("base64"),
      PNG.toString("base64"),
    ]);
    expect(urls).toEqual(["store:a", "store:b"]);
  });

  test("is downloaded for saveFile", async () => {
    const saved = store();
    await files([linked("store:a")], { saveFile: saved.saveFile, download: saved.download });
    expect([...saved.files]).toEqual([["store:0.png", PNG]]);
  });

  test("is left to the SDK if it does not fit into the history", async () => {
    const download: Download = async () => ({ data: Buffer.alloc(450_000) });
    const found = await files([linked("store:a"), linked("store:b")], {
      download: { "store:": download },
    });
    expect(found.map((base64) => String(base64).length)).toEqual([600_000, 4]);
  });

  test("is left to the SDK if the default download refuses it", async () => {
    const server = createServer((_request, response) => response.end("private"));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    for (const options of [{}, { download: store().download }])
      expect(await files([linked(`http://127.0.0.1:${port}/`)], options)).toEqual(["AQ=="]);
  });
});
