/** The table of all routes under `/api/v1`. */
import * as v from "valibot";
import { apiDocument } from "./api-document.ts";
import { approvalRoutes } from "./approval-routes.ts";
import { backupRoute } from "./backup-route.ts";
import { causeRoutes } from "./cause-routes.ts";
import { clusterCalls, clusterReads } from "./cluster-routes.ts";
import { forkPreviewRoutes } from "./fork-preview.ts";
import { promiseRoutes } from "./promise-routes.ts";
import { queueCalls } from "./queue-calls.ts";
import { type Route, route } from "./route.ts";
import { runCalls } from "./run-calls.ts";
import { runReads } from "./run-reads.ts";
import { scheduleRoutes } from "./schedules.ts";
import { sessionRoutes } from "./sessions.ts";
import { streamReads } from "./stream-reads.ts";

let cachedDocument: ReturnType<typeof apiDocument> | null = null;

/** All API routes. */
export const ROUTES: readonly Route[] = [
  ...runReads,
  ...streamReads,
  ...runCalls,
  ...promiseRoutes,
  ...forkPreviewRoutes,
  ...approvalRoutes,
  ...causeRoutes,
  ...scheduleRoutes,
  ...clusterReads,
  ...clusterCalls,
  backupRoute,
  ...queueCalls,
  ...sessionRoutes,
  route({
    method: "GET",
    path: "/openapi.json",
    role: "metrics",
    summary: "Returns this OpenAPI document",
    answers: { 200: v.looseObject({ openapi: v.string() }) },
    handle: async () => {
      cachedDocument ??= apiDocument(ROUTES);
      return { status: 200, body: await cachedDocument };
    },
  }),
];
