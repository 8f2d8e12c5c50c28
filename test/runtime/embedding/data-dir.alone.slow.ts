// Goal: a node keeps its data from other users, and in production off a disk that a deployment
// deletes. Method: real modes, and programs in a mount namespace with real file systems.
import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { describe, expect, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { IS_POSIX } from "../../support/suite.ts";

function modeOf(...path: string[]): string {
  return (statSync(join(...path)).mode & 0o777).toString(8);
}

// Windows has no modes.
if (IS_POSIX)
  describe("only the node's user can read", () => {
    test.each(["inline", "thread"] as const)("a new directory, with Raft %s", async (raftHost) => {
      const parent = join(temporaryDirectory(), "shared");
      await using _ = await WorkflowRuntime.open({ dataDir: join(parent, "data"), raftHost });
      const modes = ["", "db", "journal", "LIFE"].map((name) => modeOf(parent, "data", name));
      expect(modes).toEqual(["700", "700", "700", "600"]);
      mkdirSync(`${parent}-2`);
      expect(modeOf(parent)).toBe(modeOf(`${parent}-2`));
    });

    test("the parts of an existing directory, which keeps its own mode", async () => {
      const dataDir = temporaryDirectory();
      await (await WorkflowRuntime.open({ dataDir })).close();
      writeFileSync(
        join(dataDir, "SUSPECTS"),
        '{"workflowId":"a","runNumber":1,"why":"stuckTurn"}',
      );
      for (const name of ["", ...readdirSync(dataDir)]) chmodSync(join(dataDir, name), 0o775);
      await using _ = await WorkflowRuntime.open({ dataDir, logLevel: "silent" });
      const modes = ["", "db", "journal", "SUSPECTS"].map((name) => modeOf(dataDir, name));
      expect(modes).toEqual(["775", "700", "700", "600"]);
    });

    test("what a restore writes into a volume", async () => {
      const [file, dataDir] = [join(temporaryDirectory(), "backup"), temporaryDirectory()];
      await using runtime = await WorkflowRuntime.open({ dataDir: temporaryDirectory() });
      await runtime.backup(file);
      await WorkflowRuntime.restore(file, { dataDir });
      expect([modeOf(dataDir, "db"), modeOf(dataDir, "journal")]).toEqual(["700", "700"]);
    });
  });
