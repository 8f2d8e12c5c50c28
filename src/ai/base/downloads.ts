/**
 * Chooses the function that downloads a URL. A chat's user or a model can name any URL, and the
 * application's functions send credentials. Invariant: a function gets only the URLs of its origin.
 */

import { describeValue } from "../../api/options.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { builtInName } from "../../util/base/built-in.ts";

/** Downloads a file. The SDK's `createDownload()` returns such a function. */
export type Download = (file: {
  url: URL;
  abortSignal: AbortSignal;
  /** True if the provider would fetch this URL itself, without your credentials. */
  isUrlSupportedByModel?: boolean;
}) => PromiseLike<{ readonly data: Uint8Array; readonly mediaType?: string | undefined }>;

/** A download that returns null to leave its URL to the default. */
export type OwnDownload = (
  file: Parameters<Download>[0],
) => PromiseLike<Awaited<ReturnType<Download>> | null>;

/** Returns the application's function for a URL; undefined if its origin is not listed. */
export type DownloadFor = (url: URL) => OwnDownload | undefined;

/** Reads the option `download`. @throws {InvalidArgumentError} if it is malformed. */
export function checkDownloads(option: unknown = {}): DownloadFor {
  const prototype = Object.getPrototypeOf(Object(option)) as object | null;
  if (option === null || (prototype !== null && builtInName(prototype) !== "Object")) {
    throw new InvalidArgumentError({
      field: "download",
      expected: "an object with a function for each origin",
      found: describeValue(option),
      advice: 'Write download: { "https://files.example.com": yourFunction }',
    });
  }
  const byOrigin = new Map<string, OwnDownload>();
  for (const [index, [key, download]] of Object.entries(option as object).entries()) {
    const origin = checkOrigin(key, index);
    if (typeof download !== "function") {
      const [field, found] = [`download["${origin}"]`, describeValue(download)];
      throw new InvalidArgumentError({ field, expected: "a function", found });
    }
    byOrigin.set(origin, download as OwnDownload);
  }
  return (url) => byOrigin.get(originOf(url));
}

function checkOrigin(key: string, index: number): string {
  const url = key.includes("*") ? null : URL.parse(key);
  if (url !== null) {
    const origin = originOf(url);
    if ([new URL(origin).href, `${origin}/`].includes(url.href)) return origin;
  }
  throw new InvalidArgumentError({
    field: "download",
    // The key may be a URL with credentials, so it is not shown.
    message: `Expected key ${index + 1} of download to be an origin such as "https://files.example.com": a scheme, a host and an optional port, without a wildcard, a path or credentials`,
  });
}

/** `url.origin` would be "null" for every URL of a scheme such as `s3:`. */
function originOf({ protocol, host }: URL): string {
  return host === "" ? protocol : `${protocol}//${host}`;
}
