/**
 * Prints the trace of an order: a step that fails once, and a child workflow. A real program would
 * export the spans to a tracing backend.
 *
 *   npx tsx examples/observing/traces.ts
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

// Raftwork finds the registered SDK by itself.
const exporter = new InMemorySpanExporter();
const spanProcessors = [new SimpleSpanProcessor({ exporter })];
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors }));
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
const tracer = trace.getTracer("shop");

const shipOrder = defineWorkflow({ name: "ship_order", version: 1 }, async (ctx) =>
  ctx.step("pack", () => "parcel-1"),
);

const processOrder = defineWorkflow({ name: "process_order", version: 1 }, async (ctx) => {
  await ctx.step("charge", ({ attempt }) => {
    if (attempt === 1) throw new Error("the bank is busy");
    tracer.startSpan("POST /payments").end();
  });
  return ctx.runChild(shipOrder);
});

const dataDir = await mkdtemp(join(tmpdir(), "raftwork-traces-"));
const runtime = await WorkflowRuntime.open({ dataDir, workflows: [processOrder, shipOrder] });
await tracer.startActiveSpan("GET /buy", async (span) => {
  await runtime.runWorkflow(processOrder);
  span.end();
});
await runtime.close();
await rm(dataDir, { recursive: true, force: true });

function printSpans(parentId: string | undefined, indent: string): void {
  for (const span of exporter.getFinishedSpans()) {
    if (span.parentSpanContext?.spanId !== parentId) continue;
    const { message } = span.status;
    console.log(`${indent}${span.name}${message === undefined ? "" : ` (${message})`}`);
    printSpans(span.spanContext().spanId, `${indent}  `);
  }
}
printSpans(undefined, "");
