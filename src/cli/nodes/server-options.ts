/**
 * Converts the server configuration, which names files, to `serve` options, which hold their
 * contents.
 */

import { readFile } from "node:fs/promises";
import { describeValue } from "../../api/options.ts";
import type { ServerConfig } from "../../config/index.ts";
import { errorMessage } from "../../errors/base.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { checkServeOptions, type ServeOptions } from "../../server/access/serve-options.ts";
import { fileText } from "../../util/text/file-text.ts";

const AUTH_ADVICE =
  "Set RAFTWORK_SERVER_AUTH_TOKENS_FILE (server.auth.tokensFile) to a file with the line that `raftwork token create` tells you to add. To serve only the probes, set RAFTWORK_SERVER_AUTH_ANONYMOUS=none (server.auth.anonymous), or =metrics for the metrics too";

/**
 * Returns the options for `serve`; null if the server is disabled.
 *
 * @throws {InvalidArgumentError} naming the option.
 */
export async function loadServeOptions(config: ServerConfig): Promise<ServeOptions | null> {
  const { listen = true, certFile, keyFile, tls, ...plain } = config;
  if (!listen) return null;
  // The cast is safe: `checkServeOptions` refuses invalid values.
  const options = { ...plain, tls: await loadTls({ certFile, keyFile, tls }) } as ServeOptions;
  checkServeOptions(options, AUTH_ADVICE);
  return options;
}

async function loadTls({
  certFile,
  keyFile,
  tls,
}: Pick<ServerConfig, "certFile" | "keyFile" | "tls">): Promise<ServeOptions["tls"]> {
  if (certFile === undefined && keyFile === undefined) {
    if (tls === undefined || tls === "terminatedElsewhere") return tls;
    const expected = '"terminatedElsewhere", or server.certFile and server.keyFile instead';
    throw new InvalidArgumentError({ field: "server.tls", expected, found: describeValue(tls) });
  }
  const read = async (option: string, path: string | undefined): Promise<string> => {
    const field = `server.${option}`;
    if (path === undefined) {
      const message = `${field} is missing: certFile and keyFile must both be set`;
      throw new InvalidArgumentError({ field, message });
    }
    const bytes = await readFile(path).catch((error: unknown) => {
      const found = errorMessage(error);
      throw new InvalidArgumentError({ field, expected: "a readable file", found });
    });
    return fileText(bytes, `${field} (${path})`);
  };
  return { cert: await read("certFile", certFile), key: await read("keyFile", keyFile) };
}
