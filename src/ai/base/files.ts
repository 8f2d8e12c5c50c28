/**
 * Files in prompts and in responses. All downloads and uploads happen within the model's step.
 *
 * A prompt's files never enter the history. A generated file does, unless `saveFile` stores it:
 * then the history has an empty file with its URL in `providerMetadata.raftwork.url`. A file part
 * with a URL would not do, because the SDK downloads those in the workflow function.
 */

import type { InnerClient } from "../../api/clients/start-request.ts";
import { describeValue } from "../../api/options.ts";
import type { StepContext } from "../../api/workflows/context.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { caught } from "../../util/base/logger.ts";
import type { Download, DownloadFor, OwnDownload } from "./downloads.ts";
import { loadSdk } from "./load-sdk.ts";
import type { ContentPart, ModelCall, PromptMessage, SupportedUrls } from "./model-spec.ts";

/** Stores a file that a model has generated, and returns its absolute URL. */
export type SaveFile = (file: {
  data: Uint8Array;
  mediaType: string;
  abortSignal: AbortSignal;
}) => PromiseLike<string | URL>;

/** Claims support for every URL, so that the SDK leaves all downloads to the step. */
export const EVERY_URL: SupportedUrls = { "*": [/^/] };

interface Downloader {
  readonly supported: SupportedUrls;
  readonly load: (url: URL, isUrlSupportedByModel: boolean) => ReturnType<OwnDownload>;
}

/**
 * Returns the prompt with the bytes of each file that `download` returns, or whose URL the provider
 * cannot fetch.
 */
export async function withFiles(
  prompt: ModelCall["prompt"],
  options: {
    supportedUrls: SupportedUrls;
    downloadFor: DownloadFor;
    abortSignal: AbortSignal;
  },
): Promise<ModelCall["prompt"]> {
  const { abortSignal, downloadFor } = options;
  /** A URL that occurs twice is downloaded once. */
  const loaded = new Map<string, ReturnType<OwnDownload> | undefined>();
  const load = async (url: URL, isUrlSupportedByModel: boolean) => {
    const file = { url, abortSignal, isUrlSupportedByModel };
    const key = `${isUrlSupportedByModel} ${url.href}`;
    const found = loaded.getOrInsertComputed(key, () =>
      isUrlSupportedByModel ? downloadFor(url)?.(file) : downloadFile(downloadFor, file),
    );
    return (await found) ?? null;
  };
  const downloader = { supported: options.supportedUrls, load };
  return Promise.all(prompt.map((message) => messageWithFiles(message, downloader)));
}

async function downloadFile(
  downloadFor: DownloadFor,
  file: Parameters<Download>[0],
): Promise<Awaited<ReturnType<Download>>> {
  // The SDK's downloader refuses private addresses.
  return (await downloadFor(file.url)?.(file)) ?? (await loadSdk()).createDownload()(file);
}

async function messageWithFiles(
  message: PromptMessage,
  downloader: Downloader,
): Promise<PromptMessage> {
  if (typeof message.content === "string") return message;
  const content = await Promise.all(message.content.map((part) => partWithFile(part, downloader)));
  return { ...message, content };
}

async function partWithFile(part: ContentPart, downloader: Downloader): Promise<ContentPart> {
  if (part.type === "tool-result") {
    const output = part["output"] as { type: string; value?: unknown };
    if (output.type !== "content") return part;
    const parts = output.value as readonly ContentPart[];
    const value = await Promise.all(parts.map((one) => partWithFile(one, downloader)));
    return { ...part, output: { ...output, value } };
  }
  if (part.type === "image-url" || part.type === "file-url") return linkWithFile(part, downloader);
  if (!isFile(part)) return part;
  const { data, mediaType = "*/*" } = part;
  const saved = savedUrl(part["providerOptions"]);
  const url = saved ?? urlOf(data);
  if (url === null) return part;
  // Providers expect the bytes of a file that they have generated themselves.
  const isFetched = saved === null && isSupported({ url, mediaType }, downloader.supported);
  const file = await downloader.load(url, isFetched);
  if (file === null) return part;
  const isVague = !/^[^*/]+\/[^*/]+$/.test(mediaType);
  const declared = isVague ? (file.mediaType ?? mediaType) : mediaType;
  return { ...withData(part, file.data), mediaType: imageTypeOf(file.data) ?? declared };
}

/**
 * Like `partWithFile`, for the parts `image-url` and `file-url`, which version 3 of the SDK's model
 * specification uses for the files in a tool's result.
 */
async function linkWithFile(part: ContentPart, downloader: Downloader): Promise<ContentPart> {
  const isImage = part.type === "image-url";
  const { url: href, mediaType = isImage ? "image/*" : "application/octet-stream", ...rest } = part;
  const url = new URL(String(href));
  const file = await downloader.load(url, isSupported({ url, mediaType }, downloader.supported));
  if (file === null) return part;
  const type = isImage ? "image-data" : "file-data";
  return { ...rest, type, data: base64Of(file.data), mediaType: file.mediaType ?? mediaType };
}

/**
 * The first bytes, in hex, of the formats that the SDK detects. It does not export that function.
 */
const IMAGE_SIGNATURES = Object.entries({
  "image/png": /^89504e47/,
  "image/jpeg": /^ffd8/,
  "image/gif": /^474946383[79]61/,
  "image/webp": /^52494646.{8}57454250/,
  "image/bmp": /^424d.{8}0{8}/,
  "image/tiff": /^(49492a00|4d4d002a)/,
  "image/avif": /^0{6}..6674797061766966/,
  "image/heic": /^0{6}..6674797068656963/,
});

function imageTypeOf(data: Uint8Array): string | undefined {
  const start = Buffer.from(data.slice(0, 12)).toString("hex");
  return IMAGE_SIGNATURES.find(([, signature]) => signature.test(start))?.[0];
}

/** Returns true if the provider fetches this URL itself. Keys are media types, `image/*` or `*`. */
function isSupported(
  { url, mediaType }: { url: URL; mediaType: string },
  supported: SupportedUrls,
): boolean {
  const type = mediaType.toLowerCase();
  return Object.entries(supported).some(([key, patterns]) => {
    const accepted = key.toLowerCase();
    const isAny = accepted === "*" || accepted === "*/*";
    const isGroup = accepted.endsWith("/*") && `${type}/`.startsWith(accepted.slice(0, -1));
    return (
      (isAny || isGroup || accepted === type) && patterns.some((one) => url.href.search(one) >= 0)
    );
  });
}

function isFile({ type }: ContentPart): boolean {
  return type === "file" || type === "reasoning-file";
}

/**
 * Version 4 of the specification wraps a file's bytes or URL in a tagged object; older versions do
 * not.
 */
function isTagged(data: unknown): data is { readonly data?: unknown; readonly url?: unknown } {
  return typeof data === "object" && data !== null && "type" in data;
}

function urlOf(data: unknown): URL | null {
  const url = isTagged(data) ? data.url : data;
  return url instanceof URL ? url : null;
}

function base64Of(data: unknown): string {
  const bytes = isTagged(data) ? data.data : data;
  return typeof bytes === "string" ? bytes : Buffer.from(bytes as Uint8Array).toString("base64");
}

function withData(part: ContentPart, data: string | Uint8Array): ContentPart {
  return { ...part, data: isTagged(part["data"]) ? { type: "data", data } : data };
}

/** Returns the URL that `saveFile` returned, from a part's provider metadata or options. */
function savedUrl(metadata: unknown): URL | null {
  const url = (metadata as { raftwork?: { url?: unknown } } | undefined)?.raftwork?.url;
  return typeof url === "string" && URL.canParse(url) ? new URL(url) : null;
}

/** Returns the URL under which a browser shows a generated file. */
export function fileUrl({ data, mediaType, providerMetadata }: ContentPart): string {
  const url = savedUrl(providerMetadata) ?? urlOf(data);
  return url?.href ?? `data:${String(mediaType)};base64,${base64Of(data)}`;
}

/** Base64 prefixes of the image formats that providers' tools return. */
const IMAGE_PREFIXES = [
  ["iVBORw0KGgo", "image/png"],
  ["/9j/", "image/jpeg"],
  ["UklGR", "image/webp"],
] as const;

/** Share of `payloadBytesMax` that downloaded files may take; the rest is left for the text. */
const DOWNLOADS_SHARE_MAX = 0.75;

/** The options of a model that concern files. */
export interface FileOptions {
  readonly downloadFor: DownloadFor;
  readonly saveFile: SaveFile | undefined;
}

/** Downloads and saves the files that a model generates in one attempt. */
export class GeneratedFiles {
  readonly #step: StepContext;
  readonly #options: FileOptions;
  #downloadedBytes = 0;

  constructor(step: StepContext, options: FileOptions) {
    this.#step = step;
    this.#options = options;
  }

  /** Returns the part as it is stored and shown. */
  async resolve(part: ContentPart): Promise<ContentPart> {
    const { saveFile } = this.#options;
    const url = isFile(part) ? urlOf(part["data"]) : null;
    if (saveFile === undefined) return url === null ? part : this.#inline(part, url);
    if (part.type === "tool-result") return this.#saveImages(part, saveFile);
    if (!isFile(part)) return part;
    const data =
      url === null ? Buffer.from(base64Of(part["data"]), "base64") : await this.#download(url);
    const raftwork = { url: await this.#save(saveFile, data, part.mediaType) };
    const providerMetadata = { ...(part.providerMetadata as object | undefined), raftwork };
    return { ...withData(part, ""), providerMetadata };
  }

  /**
   * Replaces a file's URL with its bytes. If that is not possible, the URL is left to the SDK and
   * its `experimental_download`: failing would discard a response that is paid for.
   */
  async #inline(part: ContentPart, url: URL): Promise<ContentPart> {
    const { logger, client, abortSignal } = this.#step;
    let data: string;
    try {
      data = base64Of(await this.#download(url));
    } catch (error) {
      if (this.#options.downloadFor(url) !== undefined || abortSignal.aborted) throw error;
      logger.warn(
        caught(error),
        "cannot download a generated file within the step: list its origin in `download` of ai.model",
      );
      return part;
    }
    const { payloadBytesMax } = client as InnerClient;
    if (this.#downloadedBytes + data.length > payloadBytesMax * DOWNLOADS_SHARE_MAX) {
      logger.warn(
        { bytes: data.length, payloadBytesMax },
        "a generated file is too large for the history: pass `saveFile` to ai.model",
      );
      return part;
    }
    this.#downloadedBytes += data.length;
    return withData(part, data);
  }

  /**
   * A provider's image tool returns base64 in a field of its result. The field gets the URL
   * instead.
   */
  async #saveImages(part: ContentPart, saveFile: SaveFile): Promise<ContentPart> {
    const { result } = part;
    if (typeof result !== "object" || result === null || Array.isArray(result)) return part;
    const fields: Record<string, unknown> = { ...result };
    for (const [name, value] of Object.entries(fields)) {
      if (typeof value !== "string") continue;
      const image = IMAGE_PREFIXES.find(([prefix]) => value.startsWith(prefix));
      if (image === undefined || /[^\d+/=A-Za-z]/.test(value)) continue;
      fields[name] = await this.#save(saveFile, Buffer.from(value, "base64"), image[1]);
    }
    return { ...part, result: fields };
  }

  async #download(url: URL): Promise<Uint8Array> {
    const { abortSignal } = this.#step;
    return (await downloadFile(this.#options.downloadFor, { url, abortSignal })).data;
  }

  async #save(
    saveFile: SaveFile,
    data: Uint8Array,
    mediaType = "application/octet-stream",
  ): Promise<string> {
    const url: unknown = await saveFile({ data, mediaType, abortSignal: this.#step.abortSignal });
    if (url instanceof URL) return url.href;
    if (typeof url === "string" && URL.canParse(url)) return url;
    const found = describeValue(url);
    throw new InvalidArgumentError({
      field: "the result of saveFile",
      expected: "an absolute URL",
      found,
    });
  }
}
