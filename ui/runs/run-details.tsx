/** The detail pane of the open run: its status, timeline, variables and history. */

import type { RunAnswer } from "../../src/server/answers.ts";
import { lengthText } from "../../src/view/format.ts";
import { summarizeStatus } from "../../src/view/status.ts";
import { address, follow, linkTo } from "../app/address.ts";
import { now } from "../app/clock.ts";
import { isGraph } from "../graph/graph-run.ts";
import { GraphView } from "../graph/graph-view.tsx";
import { clockText } from "../parts/clock-text.ts";
import { Loading, StatusIcon } from "../parts/icons.tsx";
import { QueuePosition } from "../queues/queue-position.tsx";
import { Actions } from "./actions.tsx";
import { rowKey } from "./feed.ts";
import { HistoryView } from "./history-view.tsx";
import { run, runError } from "./open-run.ts";
import { TimelineView } from "./timeline-view.tsx";
import { ValueView } from "./value-view.tsx";
import { VariablesView } from "./variables-view.tsx";

/** Shows the run that the address names. */
export function RunDetails() {
  const all = { run: null, number: null, at: null };
  const open = run.value;
  return (
    <section class="sheet" aria-label="Run">
      <a class="back" href={linkTo(all)} onClick={follow(all)}>
        All runs
      </a>
      {open === null ? <NoRun /> : <Run run={open} />}
    </section>
  );
}

function NoRun() {
  if (address.value.run === null)
    return <p class="hint">Select a run to see its timeline and history.</p>;
  return runError.value === null ? (
    <Loading />
  ) : (
    <>
      <h1>{address.value.run}</h1>
      <p class="hint">{runError}</p>
    </>
  );
}

function Run({ run: open }: { readonly run: RunAnswer }) {
  return (
    <>
      <header class="title">
        <div>
          <h1>{open.workflowId}</h1>
          <p>
            {open.workflowName} version {open.workflowVersion}
            {open.runNumber > 1 && `, run ${open.runNumber}`}, started {clockText(open.startedAt)},{" "}
            <Duration run={open} />
            <RelatedRuns run={open} />
          </p>
        </div>
        <Actions run={open} />
      </header>
      <StatusBanner run={open} />
      {isGraph.value ? <GraphView key={rowKey(open)} /> : <TimelineView />}
      <div class="details">
        <VariablesView />
        <HistoryView />
        <ValueView />
      </div>
    </>
  );
}

/** Links to related runs: forks, the previous run of the id, and the newest one. */
function RelatedRuns({ run }: { readonly run: RunAnswer }) {
  const { workflowId, runNumber, forkedFrom, forkedTo } = run;
  const before = { run: workflowId, number: runNumber - 1, at: null };
  const newest = { run: workflowId, number: null, at: null };
  return (
    <>
      {forkedFrom !== null && <Fork text="forked from" {...forkedFrom} />}
      {forkedTo !== null && <Fork text="forked to" {...forkedTo} />}
      {runNumber > 1 && (
        <>
          {" · "}
          <a href={linkTo(before)} onClick={follow(before)}>
            previous run
          </a>
        </>
      )}
      {address.value.number !== null && (
        <>
          {" · "}
          <a href={linkTo(newest)} onClick={follow(newest)}>
            newest run
          </a>
        </>
      )}
    </>
  );
}

interface ForkProps {
  readonly text: string;
  readonly workflowId: string;
  readonly runNumber: number;
}

function Fork({ text, workflowId, runNumber }: ForkProps) {
  const target = { run: workflowId, number: runNumber, at: null };
  return (
    <>
      {` · ${text} `}
      <a href={linkTo(target)} onClick={follow(target)}>
        {workflowId} run {runNumber}
      </a>
    </>
  );
}

function Duration({ run: open }: { readonly run: RunAnswer }) {
  const { closedAt, startedAt, waitMs, executionMs } = open;
  const durationMs = (closedAt ?? now.value) - startedAt;
  const isWaiting = open.pendingOperations.some(({ key }) => key === "$start");
  const executed = lengthText(closedAt === null ? Math.max(0, durationMs - waitMs) : executionMs);
  return (
    <>
      for {lengthText(durationMs)}
      {waitMs > 0 && !isWaiting && ` (wait ${lengthText(waitMs)}, execution ${executed})`}
    </>
  );
}

/** The status sentence, with the underlying error below it. */
function StatusBanner({ run: open }: { readonly run: RunAnswer }) {
  const { mark, text, cause } = summarizeStatus(open, now.value);
  return (
    <div class={`status-banner ${mark}`}>
      <StatusIcon mark={mark} />
      <p>
        {text}
        {open.waitingFor === "queue" && open.queue !== null && (
          <QueuePosition key={rowKey(open)} workflowId={open.workflowId} queue={open.queue} />
        )}
      </p>
      {cause !== null && <code>{cause}</code>}
    </div>
  );
}
