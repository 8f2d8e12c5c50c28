/**
 * Goal: only the holder of a token that is in the file gets in, whatever happens to the file.
 * Method: real files, and a fake clock.
 */
import fs from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { newToken, SESSION_MS, Tokens } from "../../../src/server/access/tokens.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

const ada = newToken({ name: "ada", role: "admin" });
const bob = newToken({ name: "bob", role: "read" });
const BOTH = `${ada.line}\n${bob.line}\n`;

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => void vi.useRealTimers());

async function open(file = join(temporaryDirectory(), "tokens.yaml")) {
  fs.writeFileSync(file, BOTH);
  const lines: LogLine[] = [];
  const tokens = await Tokens.open(file, recordingLogger(lines));
  /** Returns the names of the tokens that are accepted a second later, in concurrent requests. */
  const admitted = async (): Promise<string[]> => {
    vi.setSystemTime(Date.now() + 1000);
    const found = await Promise.all([bob, ada].map(({ token }) => tokens.find(token)));
    return found.flatMap((one) => one?.name ?? []).sort();
  };
  return { file, tokens, lines, admitted };
}

test("a cookie that is made with a token's hash, but without the token, is refused", async () => {
  const { tokens } = await open();
  const known = await tokens.find(ada.token);
  if (known === null) throw new Error("the token is unknown");
  expect(await tokens.ofSession(tokens.session(known, ada.token))).toBe(known);
  expect(await tokens.ofSession(tokens.session(known, known.sha256))).toBeNull();
});

test("a cookie is valid on another node for 12 hours, and does not show its token", async () => {
  const [{ tokens }, other] = [await open(), await open()];
  const known = await tokens.find(bob.token);
  if (known === null) throw new Error("the token is unknown");
  const session = tokens.session(known, bob.token);
  expect(session + Buffer.from(session, "base64url").toString()).not.toContain(bob.token);
  expect(await other.tokens.ofSession(session)).toEqual(known);
  for (const cut of ["", session.slice(0, 20), session.slice(0, -4)])
    expect(await tokens.ofSession(cut)).toBeNull();
  vi.setSystemTime(Date.now() + SESSION_MS);
  expect(await tokens.ofSession(session)).toBeNull();
});

const write = (text: string) => (file: string) => fs.writeFileSync(file, text);

test.each([
  { what: "a misspelt field", spoil: write(BOTH.replace('"role"', '"rol"')), left: ["bob"] },
  { what: "a wrong date", spoil: write(BOTH.replace("}", ',"expires":"1.2."}')), left: ["bob"] },
  { what: "a syntax error", spoil: write(bob.line.slice(0, -1)), left: [] },
  { what: "its deletion", spoil: (file: string) => fs.rmSync(file), left: [] },
])("after $what, the file admits $left until it is repaired", async ({ spoil, left }) => {
  const { file, lines, admitted } = await open();
  spoil(file);
  expect([await admitted(), await admitted()]).toEqual([left, left]);
  expect(lines).toMatchObject([{ level: "error" }]);
  fs.writeFileSync(file, BOTH);
  expect(await admitted()).toEqual(["ada", "bob"]);
});

test("a file that an editor truncates and then writes refuses no caller", async () => {
  const { file, lines, admitted } = await open();
  fs.truncateSync(file);
  const parse = vi.spyOn(TextDecoder.prototype, "decode").mockImplementationOnce(() => {
    fs.writeFileSync(file, BOTH);
    return "";
  });
  expect(await admitted()).toEqual(["ada", "bob"]);
  expect(lines).toEqual([]);
  parse.mockRestore();
});

test("a token is revoked when Kubernetes swaps the link of a mounted Secret", async () => {
  const at = (name: string): string => join(directory, name);
  const directory = temporaryDirectory();
  for (const name of ["old", "new"]) fs.mkdirSync(at(name));
  fs.symlinkSync("old", at("..data"));
  fs.symlinkSync("..data/tokens.yaml", at("tokens.yaml"));
  const { lines, admitted } = await open(at("tokens.yaml"));
  fs.writeFileSync(at("new/tokens.yaml"), bob.line);
  fs.symlinkSync("new", at("..data_tmp"));
  fs.renameSync(at("..data_tmp"), at("..data"));
  fs.rmSync(at("old"), { recursive: true });
  expect([await admitted(), lines]).toEqual([["bob"], []]);
});
