// Goal: administrators change the cluster over HTTP, and the audit log records who did. Method: two real nodes with a server, and the log
// lines of a process with the default logger.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { expect, onTestFinished, test } from "vitest";
import { checkOptions } from "../../src/runtime/options.ts";
import { type LogLine, recordingLogger } from "../support/recording-logger.ts";
import { slowTest } from "../support/suite.ts";
import { EVENTUALLY } from "../support/waiting.ts";
import { got } from "./support/served.ts";

slowTest(
  "leadership is transferred, a node is removed and the last one stays, each with an audit line",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "raftwork-members-"));
    const lines: LogLine[] = [];
    const open = (nodeId: string, join_: readonly string[]): Promise<WorkflowRuntime> =>
      WorkflowRuntime.open({
        nodeId,
        dataDir: join(directory, nodeId),
        listen: { host: "127.0.0.1", port: 0 },
        cluster: join_.length === 0 ? {} : { join: join_ },
        logger: recordingLogger(lines, {}),
      });
    const amber = await open("amber", []);
    if (amber.cluster.info().members.length === 0) await amber.events.once("nodeJoined");
    const birch = await open("birch", [amber.cluster.info().members[0]?.address ?? ""]);
    onTestFinished(async () => {
      await birch.close();
      await amber.close();
      rmSync(directory, { recursive: true, force: true });
    });
    const { url } = await serve(amber, { port: 0 });
    const api = (method: string, path: string, body?: object): ReturnType<typeof got> =>
      got(`${url}api/v1/cluster${path}`, {
        method,
        headers: { "content-type": "application/json" },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });

    await expect
      .poll(
        () => amber.cluster.info().members.filter(({ role }) => role === "voter").length,
        EVENTUALLY,
      )
      .toBe(2);
    const moved = await api("POST", "/transfer", { to: "birch", drain: "1s" });
    expect([moved.status, moved.body]).toEqual([200, { leaderNodeId: "birch" }]);
    const cluster = await api("GET", "");
    expect(cluster.body).toMatchObject({
      leaderNodeId: "birch",
      members: [
        { nodeId: "amber", isLeader: false, memoryBytes: expect.any(Number) as number },
        { nodeId: "birch", isLeader: true, commitIndex: expect.any(Number) as number },
      ],
    });
    expect(await api("POST", "/transfer", { to: "elm" })).toMatchObject({ status: 404 });
    expect(await api("DELETE", "/members/elm")).toMatchObject({ status: 404 });
    expect((await api("DELETE", "/members/birch")).status).toBe(204);
    await expect.poll(() => amber.cluster.info().leaderNodeId, EVENTUALLY).toBe("amber");
    const last = await api("POST", "/leave", {});
    expect([last.status, last.body]).toMatchObject([409, { code: "ERR_LAST_MEMBER" }]);
    const audits = lines.filter(({ message }) => message === "audit").map(({ fields }) => fields);
    expect(audits).toMatchObject([
      {
        who: expect.any(String) as string,
        call: "POST /cluster/transfer",
        nodeId: "birch",
        outcome: "200",
      },
      { call: "POST /cluster/transfer", outcome: "ERR_MEMBER_NOT_FOUND" },
      { call: "DELETE /cluster/members/{nodeId}", nodeId: "elm", outcome: "ERR_MEMBER_NOT_FOUND" },
      { call: "DELETE /cluster/members/{nodeId}", nodeId: "birch", outcome: "204" },
      { call: "POST /cluster/leave", outcome: "ERR_LAST_MEMBER" },
    ]);
  },
);

test("audit lines are written at every level except silent, and to a custom logger", () => {
  const isWritten = (options: object): unknown => {
    const { auditLogger, logger } = checkOptions({ dataDir: "x", ...options }, {});
    return auditLogger === logger ? "as all else" : (auditLogger as { level?: string }).level;
  };
  for (const logLevel of ["debug", "info", "warn", "error"] as const) {
    expect(isWritten({ logLevel })).toBe("info");
  }
  expect(isWritten({})).toBe("info");
  expect(isWritten({ logLevel: "silent" })).toBe("as all else");
  expect(isWritten({ logger: recordingLogger([], {}) })).toBe("as all else");
});
