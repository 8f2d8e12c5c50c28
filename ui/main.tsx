/** Entry point of the dashboard: the top bar, and the page that the URL selects. */
import { effect } from "@preact/signals";
import { render } from "preact";
import { useEffect } from "preact/hooks";
import { address, follow, linkTo } from "./app/address.ts";
import { hasQuorum, readOnlyText, slowReads } from "./app/api.ts";
import { isolateText } from "./app/isolate-text.ts";
import { areShortcutsShown, listenToKeys } from "./app/keys.ts";
import { connect, connection, isSignedOut, me, signOut } from "./app/live.ts";
import { ShortcutsDialog } from "./app/shortcuts-dialog.tsx";
import { SignIn } from "./app/sign-in.tsx";
import { cluster, watchCluster } from "./cluster/cluster-state.ts";
import { HeldBanner } from "./cluster/held-banner.tsx";
import { noQuorumText, Trouble } from "./cluster/trouble.tsx";
import { Raft } from "./parts/icons.tsx";
import { lazy } from "./parts/lazy.tsx";
import { RunsPage } from "./runs/runs-page.tsx";

const WorkflowsPage = lazy(
  async () => (await import("./workflows/workflows-page.tsx")).WorkflowsPage,
);
const QueuesPage = lazy(async () => (await import("./queues/queues-page.tsx")).QueuesPage);
const SchedulesPage = lazy(async () => (await import("./schedules/schedules.tsx")).SchedulesPage);
const ClusterPage = lazy(async () => (await import("./cluster/cluster-page.tsx")).ClusterPage);

const PAGES = [
  ["runs", "Runs"],
  ["workflows", "Workflows"],
  ["queues", "Queues"],
  ["schedules", "Schedules"],
  ["cluster", "Cluster"],
] as const;

const CONNECTIONS = {
  connecting: "Connecting",
  live: "Live",
  lost: "Reconnecting",
  stale: "Read-only",
} as const;

function Bar() {
  const { page } = address.value;
  const isSlow = slowReads.value > 0 && connection.value !== "lost";
  const isStale = !hasQuorum.value && connection.value === "live";
  return (
    <header class="bar">
      <a class="brand" href="./">
        <Raft />
        <span>raftwork</span>
      </a>
      <nav aria-label="Pages">
        {PAGES.map(([name, text]) => (
          <a
            key={name}
            href={linkTo({ page: name })}
            aria-current={name === page ? "page" : undefined}
            onClick={follow({ page: name })}
          >
            {text}
          </a>
        ))}
      </nav>
      <Trouble />
      <span class="cluster-line">{clusterText()}</span>
      {me.value?.hasSession === true && (
        <button type="button" class="plain" onClick={() => void signOut()}>
          Sign out {me.value.name}
        </button>
      )}
      <span class={`connection ${isSlow || isStale ? "lost" : connection.value}`} role="status">
        {isSlow
          ? `${me.value?.nodeId ?? "The node"} is responding slowly`
          : CONNECTIONS[isStale ? "stale" : connection.value]}
      </span>
    </header>
  );
}

function NoQuorum() {
  return (
    <p class="no-quorum" role="alert">
      <strong>{noQuorumText()}: this data may be stale.</strong> It is the local state of{" "}
      {me.value?.nodeId ?? "this node"}. {readOnlyText()}
    </p>
  );
}

function clusterText(): string {
  const known = cluster.value;
  if (known === null) return "";
  const { leaderNodeId, members, brokenLinks } = known;
  const up = members.filter(({ isConnected }) => isConnected).length;
  const leads = leaderNodeId === null ? "no leader known" : `leader ${leaderNodeId}`;
  if (brokenLinks.length > 0) return `${leads}, some nodes cannot reach each other`;
  return `${leads}, ${up} of ${members.length} ${members.length === 1 ? "node" : "nodes"} up`;
}

function App() {
  useEffect(watchCluster, []);
  useEffect(listenToKeys, []);
  const { page } = address.value;
  if (isSignedOut.value) return <SignIn />;
  return (
    <>
      <Bar />
      {!hasQuorum.value && <NoQuorum />}
      <HeldBanner />
      {page === "runs" && <RunsPage />}
      {page === "workflows" && <WorkflowsPage />}
      {page === "queues" && <QueuesPage />}
      {page === "schedules" && <SchedulesPage />}
      {page === "cluster" && <ClusterPage />}
      {areShortcutsShown.value && <ShortcutsDialog />}
    </>
  );
}

effect(() => {
  const { run } = address.value;
  document.title = run === null ? "Raftwork" : `${run} · Raftwork`;
});

async function start(): Promise<void> {
  // Safari has Temporal only from 27.3.
  if (!("Temporal" in globalThis)) await import("temporal-polyfill/global");
  isolateText();
  const root = document.getElementById("app");
  if (root !== null) render(<App />, root);
  await connect();
}

// A top-level await would split the first load into two files.
void start();
