/**
 * Goal: the inbox and the archive that a release left in PostgreSQL open whole. Each row is
 * delivered once, and each archived history is read, replayed and forked. Method: a node opens the
 * dump of a killed node's database (record-database.mjs), and is compared with what the release
 * itself did after a restart.
 */
import { Pool } from "pg";
import * as raftwork from "raftwork";
import * as postgres from "raftwork/postgres";
import * as testing from "raftwork/testing";
import { expect, onTestFinished, test } from "vitest";
import { listed, POLL } from "../../../postgres/archive/archive-support.ts";
import { PostgresServer, query } from "../../../support/processes/postgres.ts";
import { recorded, WITH_DATABASE } from "../support/releases.ts";

interface Scenario {
  readonly workflows: raftwork.AnyWorkflow[];
  readonly deployed: raftwork.AnyWorkflow;
  executed(): string[];
  resume(runtime: raftwork.WorkflowRuntime): Promise<unknown>;
  outcomes(runtime: raftwork.WorkflowRuntime): Promise<Record<string, string>>;
}

interface Expected {
  readonly executedAfterRestart: string[];
  readonly observed: unknown;
  readonly outcomes: Record<string, string>;
}

const { databaseScenario } = (await import(
  new URL("../scenario/database.mjs", import.meta.url).href
)) as { databaseScenario: (commit: string, build: object, pool: Pool) => Scenario };

/** The states that a recording must have, or it would guard less than the goal says. */
const STATES = `select
  (select min(idx) > 2 from raftwork.log) as "needsSnapshot",
  exists (select from raftwork.archived_history where first_seq > 0) as "hasSecondPart",
  exists (select from raftwork.archived_history where deleted_at is not null) as "hasDeletedRun",
  exists (select from raftwork.inbox where workflow_id = 'taken' and taken_at is not null) as "hasDeliveredRow",
  (select count(distinct status) = 3 from raftwork.inbox) as "hasEachStatus"`;

test.each(WITH_DATABASE)(
  "the inbox and the archive of %s are used as they are under it",
  async (commit) => {
    const server = await PostgresServer.start({ fsync: "off" });
    onTestFinished(() => server[Symbol.asyncDispose]());
    const url = server.url();
    await query(url, recorded(commit, "database.json.gz") as string);
    const [states] = await query(url, STATES);
    expect(Object.keys(states).filter((name) => !states[name])).toEqual([]);

    const pool = new Pool({ connectionString: url });
    onTestFinished(() => pool.end());
    const expected = recorded(commit, "database-expected.json") as Expected;
    const scenario = databaseScenario(commit, { raftwork, postgres, testing }, pool);
    const workflows = [...scenario.workflows, scenario.deployed];
    const options = { workflows, callTimeout: "2m", logLevel: "silent" } as const;
    const open = () =>
      raftwork.WorkflowRuntime.open({ ...options, log: postgres.postgresLog({ url }) });
    {
      await using runtime = await open();
      expect(await scenario.resume(runtime)).toEqual(expected.observed);
      expect(await scenario.outcomes(runtime)).toEqual(expected.outcomes);
      // The release has stored the option `archive`.
      await expect
        .poll(() => listed(url), POLL)
        .toHaveLength(Object.keys(expected.outcomes).length);
    }

    // The tables now have rows of both versions.
    await using runtime = await open();
    expect(await scenario.outcomes(runtime)).toEqual(expected.outcomes);
    expect(scenario.executed()).toEqual(expected.executedAfterRestart);
    const { runs } = await runtime.listRuns({}, { limit: 1000 });
    for (const { workflowId, runNumber, workflowName } of runs) {
      const workflow = workflows.find(({ name }) => name === workflowName) as raftwork.AnyWorkflow;
      const events = runtime.getRun(workflowId, { runNumber }).history();
      const replayed = await testing.replayHistory(workflow, await testing.recordHistory(events));
      expect(replayed.mismatches, `${workflowId} #${runNumber}`).toEqual([]);
    }
  },
);
