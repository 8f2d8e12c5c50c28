/** The schedules of a workflow: their next times and their actions. */

import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { ScheduleAnswer, SchedulesAnswer } from "../../src/server/answers.ts";
import { pathPart } from "../../src/util/path-part.ts";
import { lengthText, timesText } from "../../src/view/format.ts";
import { follow, linkTo } from "../app/address.ts";
import { errorText, read, send } from "../app/api.ts";
import { now } from "../app/clock.ts";
import { mayOperate } from "../app/live.ts";
import { clockText, zonedText } from "../parts/clock-text.ts";

const SHOWN = 200;
const PERIOD_MS = 5000;

/** Lists the schedules; renders nothing if there are none. */
export function Schedules({ workflowName }: { readonly workflowName: string }) {
  const schedules = useSignal<readonly ScheduleAnswer[]>([]);
  const problem = useSignal<string | null>(null);
  const load = async (): Promise<void> => {
    try {
      schedules.value = (await read<SchedulesAnswer>("/schedules", { limit: SHOWN })).schedules;
    } catch {
      // Keep the last response. The top bar reports a lost connection.
    }
  };
  useEffect(() => {
    void load();
    const timer = setInterval(() => {
      if (!document.hidden) void load();
    }, PERIOD_MS);
    return () => {
      clearInterval(timer);
    };
  }, []);
  const act = async (scheduleId: string, what: string): Promise<void> => {
    problem.value = null;
    try {
      await send(`/schedules/${pathPart(scheduleId)}/${what}`);
      await load();
    } catch (error) {
      problem.value = errorText(error);
    }
  };
  const own = schedules.value.filter((schedule) => schedule.workflowName === workflowName);
  if (own.length === 0) return null;
  return (
    <>
      <h2>Schedules</h2>
      <div class="scroll" tabIndex={0} role="region" aria-label="Schedules">
        <table>
          <thead>
            <tr>
              <th>Schedule</th>
              <th>When</th>
              <th>Next run</th>
              {mayOperate.value && (
                <th>
                  <span class="visually-hidden">Actions</span>
                </th>
              )}
            </tr>
          </thead>
          <tbody>
            {own.map((schedule) => (
              <Row key={schedule.scheduleId} schedule={schedule} onAct={act} />
            ))}
          </tbody>
        </table>
      </div>
      {problem.value !== null && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
    </>
  );
}

interface RowProps {
  readonly schedule: ScheduleAnswer;
  readonly onAct: (scheduleId: string, what: string) => Promise<void>;
}

function Row({ schedule, onAct }: RowProps) {
  const { scheduleId, pausedAt, lastError } = schedule;
  const act = (what: string) => () => void onAct(scheduleId, what);
  return (
    <tr>
      <th scope="row">{scheduleId}</th>
      <td>{whenText(schedule)}</td>
      <td>
        {nextText(schedule)}
        <Skipped schedule={schedule} />
        {lastError !== null && (
          <span class="bad" title={lastError}>
            {" "}
            The last start failed
          </span>
        )}
      </td>
      {mayOperate.value && (
        <td>
          <div class="actions">
            <button type="button" aria-label={`Start now: ${scheduleId}`} onClick={act("trigger")}>
              Start now
            </button>
            {pausedAt === null ? (
              <button type="button" aria-label={`Pause ${scheduleId}`} onClick={act("pause")}>
                Pause
              </button>
            ) : (
              <button type="button" aria-label={`Resume ${scheduleId}`} onClick={act("resume")}>
                Resume
              </button>
            )}
          </div>
        </td>
      )}
    </tr>
  );
}

/** Names the run for which the schedule skips its times, if there is one. */
function Skipped({ schedule }: { readonly schedule: ScheduleAnswer }) {
  // A node of an older version does not send the field.
  if (!schedule.skipped) return null;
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
