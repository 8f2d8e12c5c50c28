import { existsSync } from "node:fs";
import { type RaftworkServer, serve } from "raftwork/server";
import { getRuntime } from "../../../support/runtime";

// The dashboard shows all customers' runs and approves their refunds, so outside development it
// needs a token.
const auth =
  process.env.NODE_ENV === "development"
    ? { anonymous: "admin" as const }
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
