/**
 * `POST /starts`: many starts in one request. An item has the request id that it would have at
 * `POST /runs`, so either route can repeat it.
 */
import * as v from "valibot";
import { STARTS_MAX, StartWindow } from "../../../api/clients/bulk-start.ts";
import type { CallOptions } from "../../../api/clients/run.ts";
import { RaftworkError } from "../../../errors/index.ts";
import type { StartedAnswer, StartRunRequest, StartsAnswer } from "../../../http-api/answers.ts";
import { listOf } from "../../../http-api/checked.ts";
import { decodeStart, startEntries } from "../../../http-api/start-body.ts";
import type { TimerHandle } from "../../../util/system/scheduler.ts";
import { wait } from "../../base/query-schemas.ts";
import {
  ONCE,
  type Route,
  type RouteCall,
  requestIdOf,
  requestIdSchema,
  route,
} from "../base/route.ts";

type Item = StartRunRequest & { readonly requestId?: string | undefined };
type StartsCall = RouteCall<{ readonly wait: number | undefined }, { readonly starts: Item[] }>;

const SINGLE = { method: "POST", path: "/runs" } as const;
const item = v.strictObject({ ...startEntries, requestId: requestIdSchema });

/** The route of bulk starts. */
export const startsRoute: Route = route({
  method: "POST",
  path: "/starts",
  role: "operate",
  summary: `Makes up to ${STARTS_MAX} starts and returns a run or a problem for each; null for one that is still in progress \`wait\` after the first success`,
  idempotencyKey: `${ONCE}. An item without \`requestId\` gets KEY.INDEX, which is also its workflow id unless it has one`,
  query: { wait },
  body: v.strictObject({ starts: listOf(item, STARTS_MAX) }),
  answers: { 200: "Starts" },
  handle: async (call) => {
    await call.caller.rate?.countItems(call.body.starts.length);
    // A plain body would lose the messages of the caller's own issues if values are hidden. The
    // problems hide what they must.
    return Response.json({ results: await startAll(call) });
  },
});

function startAll(call: StartsCall): Promise<StartsAnswer["results"]> {
  const { node, body, query, view, idempotencyKey, request } = call;
  const { scheduler, logger, group } = node.core;
  const callTimeout = (request.headers.get("x-call-timeout") ??
    undefined) as CallOptions["callTimeout"];
  const window = new StartWindow((start, bounds) => group.calls.start(start, bounds));
  const shared = node.runtime.sendingWith(window.send);
  const start = async ({ requestId, ...sent }: Item, index: number): Promise<StartedAnswer> => {
    const key = requestId ?? (idempotencyKey && `${idempotencyKey}.${index}`);
    const client = key ? shared.forRequest(requestIdOf(SINGLE, {}, key), key) : shared;
    const { workflow, input, options } = decodeStart(sent, view.isExact);
    options.callTimeout = callTimeout;
    // The caller has chosen its key, so the id that is made of it counts as chosen too.
    if (key && requestId === undefined && !options.debounce) options.workflowId ??= key;
    const { workflowId, runNumber, started } = await client.startWith(workflow, input, options);
    return { workflowId, runNumber: runNumber ?? 0, started };
  };
  const results: StartsAnswer["results"][number][] = body.starts.map(() => null);
  let timer: TimerHandle | undefined;
  return new Promise<typeof results>((resolve, reject) => {
    const settled = (result: PromiseSettledResult<StartedAnswer>, index: number): void => {
      const { workflowId = null, requestId } = body.starts[index] as Item;
      if (result.status === "rejected") {
        const err: unknown = result.reason;
        if (!(err instanceof RaftworkError)) logger.error({ err }, "a request failed");
        const problem = (results[index] = call.problemOf(err));
        return call.auditRun(workflowId, problem.code, requestId);
      }
      const run = (results[index] = result.value);
      call.auditRun(run.workflowId, run.started ? "201" : "200", requestId);
      if (query.wait !== undefined)
        timer ??= scheduler.setTimeout(() => resolve(results), query.wait);
    };
    window.run(body.starts, start, settled).then(() => resolve(results), reject);
  }).finally(() => timer && scheduler.clearTimeout(timer));
}
