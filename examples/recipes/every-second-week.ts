/**
 * Runs a payroll every second Monday at 09:00 in Berlin, in summer and winter. It prints the next
 * paydays. Stop it with Ctrl-C.
 *
 *   npx tsx examples/recipes/every-second-week.ts
 */
import { defineWorkflow, WorkflowRuntime } from "raftwork";

/** Must be one of the times of the cron expression. */
const FIRST_PAYDAY = Date.parse("2026-01-05T09:00+01:00");
const WEEK_MS = 7 * 86_400_000;
const timeZone = "Europe/Berlin";

function isPayday(time: number): boolean {
  // Rounded, because a week with a clock change is an hour shorter or longer.
  return Math.round((time - FIRST_PAYDAY) / WEEK_MS) % 2 === 0;
}

const local = (time: number): string => new Date(time).toLocaleString("sv", { timeZone });

const payroll = defineWorkflow({ name: "payroll", version: 1 }, async (ctx) => {
  // The scheduled time decides, because a run can start days late after an outage.
  const time = ctx.scheduledTime ?? ctx.now();
  if (!isPayday(time)) return "skipped";
  await ctx.step("pay", () => console.log(`paid ${local(time)}`));
  return "paid";
});

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/every-second-week",
  workflows: [payroll],
  closeOn: ["SIGINT", "SIGTERM"],
});
const schedule = await runtime.schedule(payroll, {
  scheduleId: "payroll",
  cron: "0 9 * * MON",
  timeZone,
  startAt: FIRST_PAYDAY,
  // By default, an outage of more than a day would skip a payday.
  catchUp: "2w",
});
const { nextTimes } = await schedule.describe();
for (const time of nextTimes.filter(isPayday)) console.log(`next ${local(time)}`);
