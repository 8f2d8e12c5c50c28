/** openDiscoveries() creates the sources of `cluster.discovery`. They run in the main thread, where the user's objects are. */
import { Discoveries } from "../../cluster/discovery/discoveries.ts";
import type { OpenDiscovery } from "../../cluster/discovery/options.ts";
import type { Logger } from "../../util/logger.ts";

/**
 * Returns the sources, not yet started; undefined if there are none. @throws {InvalidArgumentError} if a package that one needs is
 * missing.
 */
export async function openDiscoveries({
  discovery,
  logger,
}: {
  readonly discovery: readonly OpenDiscovery[];
  readonly logger: Logger;
}): Promise<Discoveries | undefined> {
  if (discovery.length === 0) return undefined;
  return new Discoveries(await Promise.all(discovery.map((open) => open({ logger }))), logger);
}
