/** The cluster status as the node reports it. It is fetched when it changes, and polled every second while the cluster page is visible. */
import { effect, signal } from "@preact/signals";
import type { ClusterAnswer } from "../../src/server/answers.ts";
import { address } from "../app/address.ts";
import { read } from "../app/api.ts";
import { onChanges } from "../app/live.ts";

const PERIOD_MS = 1000;

/** The latest response; null until there is one. */
export const cluster = signal<ClusterAnswer | null>(null);

/** Keeps `cluster` up to date until the returned function is called. */
export function watchCluster(): () => void {
  const stopListening = onChanges((change) => {
    if (change.cluster) void load();
  });
  const stopLoading = effect(() => {
    if (address.value.page !== "cluster") return undefined;
    void load();
    const timer = setInterval(() => {
      if (!document.hidden) void load();
    }, PERIOD_MS);
    return () => {
      clearInterval(timer);
    };
  });
  return () => {
    stopListening();
    stopLoading();
  };
}

async function load(): Promise<void> {
  try {
    cluster.value = await read<ClusterAnswer>("/cluster");
  } catch {
    // Keep the last response. The top bar reports a lost connection.
  }
}
