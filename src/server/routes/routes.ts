/** The table of all routes under `/api/v1`. */

import { apiDocument } from "./api-document.ts";
import { approvalRoutes } from "./approvals.ts";
import { backupRoute } from "./backup.ts";
import { causeRoutes } from "./causes.ts";
import { clusterCalls, clusterReads } from "./cluster.ts";
import { forkPreviewRoutes } from "./fork-preview.ts";
import { inboxRoutes } from "./inbox.ts";
import { pendingRoute } from "./pending.ts";
import { promiseRoutes } from "./promises.ts";
import { queueCalls } from "./queues.ts";
import { type Route, route } from "./route.ts";
import { runCalls } from "./run-changes.ts";
import { runReads } from "./run-reads.ts";
import { scheduleRoutes } from "./schedules.ts";
import { sessionRoutes } from "./sessions.ts";
import { sharedRoute } from "./shared-request.ts";
import { startsRoute } from "./starts.ts";
import { streamReads } from "./streams.ts";

let cachedDocument: ReturnType<typeof apiDocument> | null = null;

/** All API routes. */
export const ROUTES: readonly Route[] = [
  ...runReads,
  pendingRoute,
  sharedRoute,
  ...streamReads,
  ...runCalls,
  startsRoute,
  ...promiseRoutes,
  ...forkPreviewRoutes,
  ...approvalRoutes,
  ...causeRoutes,
  ...scheduleRoutes,
  ...clusterReads,
  ...clusterCalls,
  backupRoute,
  ...queueCalls,
  ...inboxRoutes,
  ...sessionRoutes,
  route({
    method: "GET",
    path: "/openapi.json",
    role: "metrics",
    summary: "Returns this OpenAPI document",
    answers: { 200: "Document" },
    handle: async () => {
      cachedDocument ??= apiDocument(ROUTES);
      return { status: 200, body: await cachedDocument };
    },
  }),
];
