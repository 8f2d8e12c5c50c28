/** DBOS in this process, with its default pool, on a PostgreSQL of its own. */
import { DBOS } from "@dbos-inc/dbos-sdk";
import { pinned, startPostgres } from "../servers.mjs";
import { checksum, STEPS, step } from "../workloads.mjs";

const runStep = (run, index) => DBOS.runStep(async () => step(run, index), { name: "step" });

async function sequential(run) {
  const results = [];
  for (let index = 0; index < STEPS.sequential; index += 1) results.push(await runStep(run, index));
  return checksum(results);
}

async function parallel(run) {
  const steps = Array.from({ length: STEPS.parallel }, (_, index) => runStep(run, index));
  return checksum(await Promise.all(steps));
}

export async function start({ directory }) {
  const { url, version } = await startPostgres(directory);
  const workflows = {
    sequential: DBOS.registerWorkflow(sequential),
    parallel: DBOS.registerWorkflow(parallel),
  };
  DBOS.setConfig({ name: "bench", systemDatabaseUrl: url, logLevel: "warn" });
  await DBOS.launch();
  return {
    title: `DBOS ${pinned["@dbos-inc/dbos-sdk"]}, PostgreSQL ${version}`,
    run: (workflow, run) => workflows[workflow].call(undefined, run),
  };
}
