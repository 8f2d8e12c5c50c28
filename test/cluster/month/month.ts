/**
 * A month in the life of a shop: four weeks with the default retention, and three days with a low
 * `retention.runs`. Then the shop closes, and everything expires. The runs and the store are
 * checked every evening.
 */
import { expect } from "vitest";
import type { RunSummary } from "../../../src/index.ts";
import { archivedRuns } from "../../../src/machine/base/archive.ts";
import { StatePrint } from "../../generated/simulation/host/state-digest.ts";
import { IS_FULL, range } from "../../support/suite.ts";
import { ACCOUNTS, Days } from "./days.ts";
import { Deployment, type Form, type Sizes } from "./deployment.ts";
import { DAY_MS, defineShop, OWN_RETENTION_MS } from "./shop.ts";

const START_MS = Date.UTC(2026, 0, 1);
/** The documented default. No option sets it here. */
const RETENTION_MS = 7 * DAY_MS;
const LOWERED_RUNS_MAX = 100;
/** Hourly reports take most of the test's time. */
const REPORTS_PER_DAY = IS_FULL ? 24 : 2;
/** The errors that the incidents cause, after the workflow id. */
const EXPECTED_ERROR =
  /^(order-\d+: a run (failed|was cut off; its saga is not undone)|survey-\d+: run blocked on this node)$/;
/**
 * Rows that outlive all runs: those of the cluster, the fences of statuses, and a queue's starts in
 * its last window.
 */
const PERMANENT_KEY = /^(machine$|retention$|members$|published\/|status\/[^/]+0$)/;
/**
 * The evening's check is at 23:30. No run ends near that time of day, so none is about to expire.
 */
const BEFORE_MIDNIGHT_MS = 30 * 60_000;

export async function liveMonth(form: Form, seed: number): Promise<void> {
  const month = new Month(form, seed);
  await using at = month.at;
  try {
    await at.cluster.open();
    await month.live();
  } finally {
    // A stopped node makes some later call fail. This names the cause instead.
    expect(at.stops, "errors that stopped a node").toEqual([]);
  }
}

class Month {
  readonly at: Deployment;
  readonly #shop = defineShop();
  readonly #days: Days;
  readonly #hasArchive: boolean;
  /** The runs of the evenings' lists, as last seen, until they are found to be deleted. */
  readonly #seen = new Map<string, RunSummary>();
  /** The sizes on each evening, by day. */
  readonly #sizes: { state: Sizes; tables: Sizes }[] = [];

  constructor(form: Form, seed: number) {
    this.at = new Deployment(form, seed, Object.values(this.#shop.workflows));
    this.#days = new Days(this.at, this.#shop, seed);
    this.#hasArchive = form === "archive";
  }

  async live(): Promise<void> {
    const { at } = this;
    const { workflows, services } = this.#shop;
    const schedule = await at.schedule(workflows.report, {
      scheduleId: "reports",
      every: DAY_MS / REPORTS_PER_DAY,
    });
    for (const day of range(28)) await this.#workday(day);
    this.#expectLevel();

    at.runsMax = LOWERED_RUNS_MAX;
    for (const nodeId of at.nodeIds) await at.restart(nodeId).then(() => at.settled());
    for (const day of range(3, 29)) await this.#workday(day);
    const histories = (day: number) => {
      const { state, tables } = this.#sizes[day];
      return this.#hasArchive ? tables["archived_history"] : state["history"];
    };
    expect(histories(31).bytes).toBeLessThan(histories(28).bytes / 4);
    expect(sum([...services.payments.values()]), "earnings").toBe(this.#days.cents);
    expect(services.reports.size, "reports").toBe(31 * REPORTS_PER_DAY - 1);

    await at.sleep("10m");
    await schedule.delete();
    for (const workflowId of ACCOUNTS) await at.getRun(workflowId).cancel();
    // The last trial ends after eight days, and is retained for seven more.
    for (const day of range(15, 32)) await this.#evening(day);
    const [rows] = await at.states();
    expect(
      rows.map(({ key }) => key).filter((key) => !PERMANENT_KEY.test(key)),
      "rows left over",
    ).toEqual([]);
    if (!this.#hasArchive) return;
    await at.sleep("2h");
    expect((await at.tableSizes())["archived_history"]).toEqual({ rows: 0, bytes: 0 });
  }

  /**
   * Compares the fourth week with the third. The margins allow for crashes; the end of the test
   * finds even a single leaked row.
   */
  #expectLevel(): void {
    const peak = (week: number, part: "state" | "tables", kind: string, unit: "rows" | "bytes") =>
      Math.max(...range(7, 7 * week - 6).map((day) => this.#sizes[day][part][kind]?.[unit] ?? 0));
    // The row `members` grows on PostgreSQL with each restart, up to its limit of removed members.
    const { schedule, members: _members, ...weekly } = this.#sizes[28].state;
    for (const kind of Object.keys(weekly)) {
      for (const unit of ["rows", "bytes"] as const)
        expect(peak(4, "state", kind, unit), `${unit} of ${kind}`).toBeLessThanOrEqual(
          Math.ceil(1.03 * peak(3, "state", kind, unit)),
        );
    }
    expect(schedule.rows).toBeLessThan(150);
    // Snapshots are written every few days, and include the schedule's history.
    for (const table of Object.keys(this.#sizes[28].tables))
      expect(peak(4, "tables", table, "bytes"), `bytes of the table ${table}`).toBeLessThanOrEqual(
        1.25 * peak(3, "tables", table, "bytes"),
      );
    // Journal files are too large to level off in this month, but trimming must have begun to
    // remove them.
    for (const files of this.at.journals()) expect(files, "journal files").not.toContain(1);
  }

  async #workday(day: number): Promise<void> {
    await this.at.sleep("8h");
    await this.#days.work(day);
    await this.#evening(day);
  }

  async #evening(day: number): Promise<void> {
    const { at } = this;
    await at.sleep(START_MS + day * DAY_MS - BEFORE_MIDNIGHT_MS - at.now());
    // Time jumps over the archiver's delays, so what has ended or expired with the last jump needs
    // a few more.
    if (this.#hasArchive) await at.sleep("5m");
    expect(at.stops).toEqual([]);
    const errors = at.lines
      .splice(0)
      .filter(({ level }) => level === "error")
      .map(({ fields, message }) => `${String(fields["workflowId"])}: ${message}`);
    expect(
      errors.filter((text) => !EXPECTED_ERROR.test(text)),
      `errors on day ${day}`,
    ).toEqual([]);
    await this.#expectRetained(day);
    const states = await at.states();
    const digests = states.map((rows) => StatePrint.of(rows).text);
    expect(digests, `the states on day ${day}`).toEqual(digests.map(() => digests[0]));
    const state: Sizes = {};
    for (const { key, value } of states[0]) {
      const size = (state[kindOf(key)] ??= { rows: 0, bytes: 0 });
      size.rows += 1;
      size.bytes += key.length + value.length;
    }
    this.#sizes[day] = { state, tables: await at.tableSizes() };
  }

  /** Checks that every ended run has a stub, and that the view has just those runs. */
  async #expectArchived(day: number, listed: readonly RunSummary[]): Promise<void> {
    const { machine, overlay } = this.at.cluster.entry.group.reader.state;
    expect(archivedRuns(overlay), `stubs on day ${day}`).toBe(machine.endedRuns);
    const view = await this.at.query(
      'select workflow_id as "workflowId", run_number as "runNumber" from raftwork.ended_runs',
    );
    const ended = listed.filter(({ closedAt }) => closedAt !== null);
    expect((view as RunSummary[]).map(nameOf).toSorted(), `the view on day ${day}`).toEqual(
      ended.map(nameOf).toSorted(),
    );
  }

  /**
   * Checks that exactly those runs are listed that are open, or within both limits of retention.
   */
  async #expectRetained(day: number): Promise<void> {
    const { at } = this;
    const listed: RunSummary[] = [];
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await at.listRuns({}, { cursor });
      listed.push(...page.runs);
      cursor = page.nextCursor;
    }
    for (const run of listed) this.#seen.set(nameOf(run), run);
    if (this.#hasArchive) await this.#expectArchived(day, listed);
    const jobs = listed.filter(({ workflowName }) => workflowName === "reprice");
    if (at.runsMax === undefined) expect(jobs.length, "this week's batch").toBe(300);
    const names = new Set(listed.map(nameOf));
    const isExpired = ({ closedAt, workflowName }: RunSummary): boolean =>
      closedAt !== null && closedAt + (OWN_RETENTION_MS[workflowName] ?? RETENTION_MS) <= at.now();
    expect(listed.filter(isExpired).map(nameOf), `expired runs on day ${day}`).toEqual([]);
    const early = [...this.#seen.values()].filter(
      (run) => !names.has(nameOf(run)) && !isExpired(run),
    );
    const expired = [...this.#seen.values()].filter(isExpired);
    for (const run of [...early, ...expired]) this.#seen.delete(nameOf(run));
    if (at.runsMax === undefined)
      expect(early.map(nameOf), `missing runs on day ${day}`).toEqual([]);
    else expectOldestDeleted(day, { listed, early, expired });
  }
}

/**
 * Over the limit, the oldest runs without a retention of their own are deleted early, and no more
 * than needed. Those that need attention stay.
 */
function expectOldestDeleted(
  day: number,
  { listed, early, expired }: Record<"listed" | "early" | "expired", RunSummary[]>,
): void {
  const ended = listed.filter(({ closedAt }) => closedAt !== null);
  expect(ended.length, `ended runs on day ${day}`).toBeLessThanOrEqual(LOWERED_RUNS_MAX);
  // A run that needs attention keeps its place until it expires, which may be after the day's work.
  const least = LOWERED_RUNS_MAX - expired.filter(({ needsLook }) => needsLook).length;
  if (day <= 31) expect(ended.length, `ended runs on day ${day}`).toBeGreaterThanOrEqual(least);
  const hasOwn = (run: RunSummary): boolean => run.workflowName in OWN_RETENTION_MS;
  const isSpared = (run: RunSummary): boolean => hasOwn(run) || Boolean(run.needsLook);
  const oldest = Math.min(...ended.filter((run) => !isSpared(run)).map((run) => run.closedAt ?? 0));
  const wrong = early.filter((run) => isSpared(run) || (run.closedAt ?? 0) > oldest);
  expect(wrong.map(nameOf), `runs deleted out of order on day ${day}`).toEqual([]);
}

function nameOf({ workflowId, runNumber }: RunSummary): string {
  return `${workflowId} run ${runNumber}`;
}

/** A schedule continues as new after a few starts, so its history does not follow the week. */
function kindOf(key: string): string {
  return /^history\/[^/]*reports\0/.test(key) ? "schedule" : key.split("/")[0];
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
