/** `raftwork token create NAME`: a token for the HTTP server, and the line that makes it known. */
import { oneOf } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { Role } from "../server/answers.ts";
import { newToken, ROLES } from "../server/tokens.ts";
import { endOfTime, TIME_FORMS } from "../util/time-text.ts";

/** What `token create` is given. */
export interface TokenFlags {
  readonly role?: string | undefined;
  readonly expires?: string | undefined;
  readonly json?: boolean | undefined;
}

/** Prints the token once: it is kept nowhere. What is to be done with it goes to stderr. */
export function createToken(name: string, given: TokenFlags): void {
  const role = oneOf("--role", (given.role ?? "read") as Role, ROLES);
  const { expires } = given;
  if (expires !== undefined && Number.isNaN(endOfTime(expires))) {
    throw new InvalidArgumentError({ field: "--expires", expected: TIME_FORMS, found: expires });
  }
  const { token, line } = newToken({ name, role, expires });
  if (given.json) {
    process.stdout.write(`${JSON.stringify({ token, line })}\n`);
    return;
  }
  process.stderr.write("The token, which is shown this once:\n");
  process.stdout.write(`${token}\n`);
  process.stderr.write(`The line for the file of tokens:\n${line}\n`);
}
