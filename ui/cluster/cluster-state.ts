/** The cluster as its node tells of it: asked for once a second while somebody looks at it, else when it changes. */
import { effect, signal } from "@preact/signals";
import type { ClusterAnswer } from "../../src/server/answers.ts";
import { address } from "../app/address.ts";
import { read } from "../app/api.ts";
import { onChanges } from "../app/live.ts";

const PERIOD_MS = 1000;

/** The last answer; null until there is one. */
export const cluster = signal<ClusterAnswer | null>(null);

/** Keeps it. */
export function watchCluster(): () => void {
  const stopListening = onChanges((change) => {
    if (change.cluster) void ask();
  });
  const stopAsking = effect(() => {
    if (address.value.page !== "cluster") return undefined;
    void ask();
    const timer = setInterval(() => {
      if (!document.hidden) void ask();
    }, PERIOD_MS);
    return () => {
      clearInterval(timer);
    };
  });
  return () => {
    stopListening();
    stopAsking();
  };
}

async function ask(): Promise<void> {
  try {
    cluster.value = await read<ClusterAnswer>("/cluster");
  } catch {
    // The bar says that the connection is lost; what was known stays.
  }
}
