// Goal: a password file is read as editors save it, or refused with the cause. Method: a server
// that asks for the password in clear text, and then denies it.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";

/** The message AuthenticationCleartextPassword of PostgreSQL's protocol. */
const ASK = Buffer.from("R\0\0\0\x08\0\0\0\x03");
/** An ErrorResponse with the code of a wrong password. */
const DENY = Buffer.from("E\0\0\0\x0cC28P01\0\0");

async function logIn(content: Buffer): Promise<{ sent: string | null; error: string }> {
  let sent: string | null = null;
  await using server = createServer((socket) => {
    socket.on("error", () => socket.destroy());
    socket.on("data", (message: Buffer) => {
      if (message[0] === 0) socket.write(ASK);
      if (message.toString("latin1", 0, 1) !== "p") return;
      sent = message.subarray(5, -1).toString();
      socket.end(DENY);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const passwordFile = join(temporaryDirectory(), "password");
  writeFileSync(passwordFile, content);
  const url = `postgres://app@127.0.0.1:${(server.address() as AddressInfo).port}/shop`;
  const log = postgresLog({ url, passwordFile });
  const error = await WorkflowRuntime.open({ log, logLevel: "silent" }).then(String, String);
  return { sent, error };
}

test("a byte-order mark and a line end are no part of the password", async () => {
  expect(await logIn(Buffer.from("\ufeffhunter2\r\n"))).toMatchObject({ sent: "hunter2" });
});

test("a password file in UTF-16 is refused with its name and the remedy", async () => {
  expect(await logIn(Buffer.from("\ufeffhunter2\r\n", "utf16le"))).toEqual({
    sent: null,
    error: expect.stringMatching(/password to be UTF-8 text.*Save it as UTF-8/),
  });
});
