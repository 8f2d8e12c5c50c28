/**
 * Schedules with their last runs, their next times and their actions: all of them as a page, or
 * those of one workflow.
 */

import { type Signal, useSignal } from "@preact/signals";
import { lengthText, timesText } from "../../src/display/format.ts";
import type { Mark } from "../../src/display/status.ts";
import type { ScheduleAnswer, SchedulesAnswer } from "../../src/http-api/answers.ts";
import { pathPart } from "../../src/util/text/path-part.ts";
import { follow, linkTo } from "../app/address.ts";
import { errorText, read, send } from "../app/api.ts";
import { now } from "../app/clock.ts";
import { mayOperate } from "../app/live.ts";
import { type Polled, usePolled } from "../app/polling.ts";
import { clockText, zonedText } from "../parts/clock-text.ts";
import { Loading, StatusIcon } from "../parts/icons.tsx";
import { BackfillDialog } from "./backfill-dialog.tsx";

/** Schedules per request. The node reads ten runs for each. */
const PAGE = 50;
/** Maximum number of schedules that are loaded. */
const LOADED_MAX = 500;
const PAUSE_MS = 5000;

interface Loaded {
  readonly schedules: readonly ScheduleAnswer[];
  readonly blocked: readonly string[];
  readonly hasMore: boolean;
}

async function load(): Promise<Loaded> {
  const schedules: ScheduleAnswer[] = [];
  const blocked: string[] = [];
  let cursor: string | null = null;
  do {
    const page: SchedulesAnswer = await read("/schedules", { limit: PAGE, cursor, status: true });
    schedules.push(...page.schedules);
    blocked.push(...(page.blocked ?? []));
    cursor = page.nextCursor;
  } while (cursor !== null && schedules.length < LOADED_MAX);
  schedules.sort((one, other) => one.scheduleId.localeCompare(other.scheduleId));
  return { schedules, blocked, hasMore: cursor !== null };
}

/** Shows all schedules. */
export function SchedulesPage() {
  const polled = usePolled(load, PAUSE_MS);
  const loaded = polled.data.value;
  return (
    <main class="sheet page">
      <h1>Schedules</h1>
      {loaded === null && <Loading />}
      {loaded?.blocked.map((id) => (
        <p key={id} class="problem" role="alert">
          {id} is blocked; see its run <code>schedule:{id}</code>.
        </p>
      ))}
      {loaded?.schedules.length === 0 && loaded.blocked.length === 0 && (
        <p class="empty">
          There are no schedules. Use <code>runtime.schedule</code> to start runs at set times.
        </p>
      )}
      {loaded?.hasMore === true && (
        <p class="hint">
          These are the newest {loaded.schedules.length}. <code>raftwork schedule list</code> shows
          all.
        </p>
      )}
      <List schedules={loaded?.schedules ?? []} polled={polled} />
    </main>
  );
}

/** Shows the schedules of a workflow; nothing if it has none. */
export function Schedules({ workflowName }: { readonly workflowName: string }) {
  const polled = usePolled(load, PAUSE_MS);
  const own = polled.data.value?.schedules.filter((one) => one.workflowName === workflowName) ?? [];
  if (own.length === 0) return null;
  return (
    <>
      <h2>Schedules</h2>
      <List key={workflowName} schedules={own} polled={polled} />
    </>
  );
}

interface ListProps {
  readonly schedules: readonly ScheduleAnswer[];
  readonly polled: Polled<Loaded>;
}

type Act = (scheduleIds: readonly string[], what: string) => void;

function List({ schedules, polled: { problem, change } }: ListProps) {
  const selected = useSignal<readonly string[]>([]);
  const act: Act = (scheduleIds, what) =>
    void change(async () => {
      const errors: string[] = [];
      for (const id of scheduleIds) {
        await send(`/schedules/${pathPart(id)}/${what}`).catch((error: unknown) => {
          errors.push(`${id}: ${errorText(error)}`);
        });
      }
      if (errors.length > 0) throw new Error(errors.join("\n"));
    });
  const isSelectable = mayOperate.value && schedules.length > 1;
  return (
    <section class="schedules" aria-label="Schedules">
      {isSelectable && <Selection schedules={schedules} selected={selected} act={act} />}
      {problem !== null && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      <ul class="cards">
        {schedules.map((schedule) => (
          <Row
            key={schedule.scheduleId}
            schedule={schedule}
            selected={isSelectable ? selected : null}
            act={act}
          />
        ))}
      </ul>
    </section>
  );
}

interface SelectionProps {
  readonly schedules: readonly ScheduleAnswer[];
  readonly selected: Signal<readonly string[]>;
  readonly act: Act;
}

/**
 * Pauses or resumes the selected schedules. They stay selected, so that the change is easy to undo.
 */
function Selection({ schedules, selected, act }: SelectionProps) {
  const chosen = schedules.filter(({ scheduleId }) => selected.value.includes(scheduleId));
  const isAll = chosen.length === schedules.length;
  const button = (verb: string, isPaused: boolean) => {
    const ids = chosen.flatMap((one) =>
      (one.pausedAt !== null) === isPaused ? [one.scheduleId] : [],
    );
    return (
      ids.length > 0 && (
        <button type="button" class="main" onClick={() => act(ids, verb.toLowerCase())}>
          {verb} {ids.length} selected
        </button>
      )
    );
  };
  return (
    <div class="actions">
      <label class="check">
        <input
          type="checkbox"
          checked={isAll}
          onChange={() => {
            selected.value = isAll ? [] : schedules.map(({ scheduleId }) => scheduleId);
          }}
        />
        Select all
      </label>
      {button("Pause", false)}
      {button("Resume", true)}
    </div>
  );
}

interface RowProps {
  readonly schedule: ScheduleAnswer;
  /** Null if schedules cannot be selected. */
  readonly selected: Signal<readonly string[]> | null;
  readonly act: Act;
}

function Row({ schedule, selected, act }: RowProps) {
  const { scheduleId, workflowName, pausedAt, lastError } = schedule;
  const isSelected = selected?.value.includes(scheduleId) === true;
  const toggle = (): void => {
    if (selected === null) return;
    const others = selected.value.filter((id) => id !== scheduleId);
    selected.value = isSelected ? others : [...others, scheduleId];
  };
  return (
    <li class="card">
      <div>
        {selected === null ? (
          <b>{scheduleId}</b>
        ) : (
          <label class="check">
            <input type="checkbox" checked={isSelected} onChange={toggle} />
            <b>{scheduleId}</b>
          </label>
        )}
        <p class="hint">
          {workflowName}, {whenText(schedule)}
        </p>
      </div>
      <RecentRuns schedule={schedule} />
      <div>
        <p class="hint">Next run</p>
        <p class={pausedAt === null ? undefined : "warning"}>{nextText(schedule)}</p>
        <Skipped schedule={schedule} />
        {lastError !== null && <p class="bad">The last start failed: {lastError}</p>}
      </div>
      {mayOperate.value && <Buttons schedule={schedule} act={act} />}
    </li>
  );
}

function Buttons({ schedule, act }: Omit<RowProps, "selected">) {
  const { scheduleId, pausedAt } = schedule;
  const isBackfilling = useSignal(false);
  const verb = pausedAt === null ? "Pause" : "Resume";
  const button = (text: string, label: string, onClick: () => void) => (
    <button type="button" aria-label={`${label} ${scheduleId}`} onClick={onClick}>
      {text}
    </button>
  );
  const closed = (): void => {
    isBackfilling.value = false;
    // Acting on no schedule only reloads the list.
    act([], "backfill");
  };
  return (
    <div class="actions">
      {button("Start now", "Start now:", () => act([scheduleId], "trigger"))}
      {button("Backfill", "Backfill", () => {
        isBackfilling.value = true;
      })}
      {button(verb, verb, () => act([scheduleId], verb.toLowerCase()))}
      {isBackfilling.value && <BackfillDialog schedule={schedule} onClose={closed} />}
    </div>
  );
}

const MARKS: Readonly<Record<string, Mark>> = {
  running: "works",
  completed: "done",
  failed: "failed",
  timedOut: "failed",
};

/** The last ten runs as links, the newest on the right. */
function RecentRuns({ schedule }: { readonly schedule: ScheduleAnswer }) {
  const runs = schedule.recentRuns.toReversed();
  return (
    <div>
      <p class="hint">{runs.length === 0 ? "No runs yet" : "Last runs, oldest first"}</p>
      <div class="recent">
        {runs.map(({ workflowId, runNumber, scheduledTime, status }) => {
          const target = { page: "runs", run: workflowId, number: runNumber, at: null } as const;
          const label = `${timeText(schedule, scheduledTime)}: ${status ?? "no longer retained"}`;
          return (
            <a
              key={`${runNumber} ${workflowId}`}
              href={linkTo(target)}
              title={label}
              aria-label={label}
              onClick={follow(target)}
            >
              <StatusIcon mark={MARKS[status ?? ""] ?? "ended"} />
            </a>
          );
        })}
      </div>
    </div>
  );
}

/** Names the run for which the schedule skips its times, if there is one. */
function Skipped({ schedule }: { readonly schedule: ScheduleAnswer }) {
  if (schedule.skipped === null) return null;
  const { count, since, workflowId } = schedule.skipped;
  const target = { page: "runs", run: workflowId, number: null, at: null } as const;
  return (
    <div class="bad">
      Skipped {timesText(count)} since {timeText(schedule, since)}:{" "}
      <a href={linkTo(target)} onClick={follow(target)}>
        {workflowId}
      </a>{" "}
      is still running
    </div>
  );
}

function whenText({ cron, every, timeZone }: ScheduleAnswer): string {
  return every === null ? `${cron.join(", ")} (${timeZone})` : `every ${lengthText(every)}`;
}

function nextText(schedule: ScheduleAnswer): string {
  const { pausedAt, pauseReason, nextTimes } = schedule;
  if (pausedAt !== null) return pauseReason === null ? "Paused" : `Paused: ${pauseReason}`;
  const [next] = nextTimes;
  if (next === undefined) return "none";
  const leftMs = next - now.value;
  return `${timeText(schedule, next)}, ${leftMs > 0 ? `in ${lengthText(leftMs)}` : "due"}`;
}

/** An interval has no time zone, so its times are in the browser's, like all others on the page. */
function timeText({ every, timeZone }: ScheduleAnswer, time: number): string {
  return every === null ? zonedText(time, timeZone, now.value) : clockText(time);
}
