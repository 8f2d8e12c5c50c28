/**
 * Records what a released build does with its scenario, into recorded/COMMIT/:
 *
 *   node test/system/released/support/record.mjs 39a055e
 *
 * - data.json.gz: the data directory of a process that was killed with its runs in flight (file
 *   name → base64).
 * - expected.json: what the same release did with that directory after a restart.
 * - log.json.gz: each log entry of both processes, with the results and the changed rows that the
 *   release's state machine gave for it.
 */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { loadScenario } from "../scenario/index.mjs";
import { openRelease } from "./recording.mjs";

const [, script, commit, phase, scratch] = process.argv;
const release = await openRelease(commit);
const { build } = release;

await (phase === undefined ? record() : runNode());

async function record() {
  const directory = fs.mkdtempSync(join(tmpdir(), "raftwork-record-"));
  const runPhase = (name) => {
    spawnSync(process.execPath, [script, commit, name, directory], { stdio: "inherit" });
    return JSON.parse(fs.readFileSync(join(directory, `${name}.json`), "utf8"));
  };

  const before = runPhase("start");
  const dataDir = join(directory, "data");
  const files = fs
    .readdirSync(dataDir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    // LevelDB's diagnostic log is not data.
    .filter((path) => !path.endsWith("LOG"))
    .map((path) => [relative(dataDir, path), fs.readFileSync(path, "base64")]);
  release.save("data.json.gz", Object.fromEntries(files));

  const after = runPhase("resume");
  release.save("expected.json", { executedBeforeKill: before.executed, ...after.report });
  release.saveLog("log.json.gz", [...before.log, ...after.log]);
  fs.rmSync(directory, { recursive: true });
}

async function runNode() {
  const log = release.watchLog();
  const raftwork = await release.load("index.js");
  const hasAgents = !release.hasDist || fs.existsSync(join(build, "dist/ai"));
  const { durable } = hasAgents ? await release.load("ai.js", "ai/index.js") : {};
  const scenario = await loadScenario(commit, { raftwork, durable });
  const databases = watchDatabases();
  const runtime = await raftwork.WorkflowRuntime.open({
    dataDir: join(scratch, "data"),
    nodeId: "recorded",
    workflows: scenario.workflows,
    idleEviction: 100,
    // A short default makes the retention scan run every second. Each workflow sets its own
    // retention.
    ...(phase === "start" ? { retention: { age: 1000 }, ...scenario.options } : {}),
    logLevel: "silent",
  });
  const save = (value) =>
    fs.writeFileSync(join(scratch, `${phase}.json`), JSON.stringify({ log, ...value }));
  if (phase === "start") {
    await scenario.start(runtime);
    if (scenario.compacts) await databases[0].compactRange("", "\uffff", { keyEncoding: "utf8" });
    await delay(1000);
    save({ executed: scenario.executed() });
    process.kill(process.pid, "SIGKILL");
  }
  const observed = await scenario.resume(runtime);
  const outcomes = await scenario.outcomes(runtime);
  await runtime.close();
  save({ report: { executedAfterRestart: scenario.executed(), observed, outcomes } });
}

/** Returns a list that gets each LevelDB database that this thread opens. */
function watchDatabases() {
  const { prototype } = createRequire(join(build, "package.json"))("level").Level;
  const databases = [];
  const { open } = prototype;
  prototype.open = function (...args) {
    databases.push(this);
    return open.apply(this, args);
  };
  return databases;
}
