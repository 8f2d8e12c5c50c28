/**
 * Records the log that a released build writes for scenario/rules.mjs, as
 * recorded/COMMIT/rules-log.json.gz, in the form of record.mjs:
 *
 *   node test/system/released/stored-data/record-rules.mjs 39a055e
 */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rulesScenario } from "../scenario/rules.mjs";
import { openRelease } from "../support/recording.mjs";

const commit = process.argv[2];
const release = await openRelease(commit);
const log = release.watchLog();
const raftwork = await release.load("index.js");
const scenario = rulesScenario(commit, raftwork);
using directory = mkdtempDisposableSync(join(tmpdir(), "raftwork-record-"));
const runtime = await raftwork.WorkflowRuntime.open({
  ...scenario.options,
  dataDir: join(directory.path, "data"),
  nodeId: "recorded",
  logLevel: "silent",
});
await scenario.run(runtime);
await runtime.close();
release.saveLog("rules-log.json.gz", log);
