import { existsSync } from "node:fs";
import { type RaftworkServer, serve } from "raftwork/server";
import { getRuntime } from "../../../support/runtime";

// A page of another site can reach 127.0.0.1 under a name of its own.
const isLocal = ({ headers }: Request) =>
  /^(localhost|127\.0\.0\.1)(:\d+)?$/.test(headers.get("host") ?? "");
const developer = { name: "developer", role: "admin" } as const;

// The dashboard shows all customers' runs and approves their refunds, so outside development it
// needs a token.
const auth =
  process.env.NODE_ENV === "development"
    ? { authenticate: (request: Request) => (isLocal(request) ? developer : null) }
    : { tokensFile: "tokens.yaml" };
let server: RaftworkServer; // set at the first request

async function dashboard(request: Request) {
  if (auth.tokensFile && !existsSync("tokens.yaml"))
    return new Response("The dashboard needs tokens.yaml: see README.md.", { status: 403 });
  const runtime = await getRuntime();
  server ??= await serve(runtime, { listen: false, basePath: "/raftwork", auth });
  return server.fetch(request);
}

export { dashboard as DELETE, dashboard as GET, dashboard as POST };
