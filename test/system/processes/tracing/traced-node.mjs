// The module of a node that `raftwork start` runs: an SDK that exports to ZIPKIN_URL, and workflows
// with steps on birch and cedar.
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { ZipkinExporter } from "@opentelemetry/exporter-zipkin";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";
import { defineWorkflow } from "raftwork";
import "../runs/counting-workflows.mjs";

const { ZIPKIN_URL: url, RAFTWORK_NODE_ID: serviceName } = process.env;
const provider = new TracerProvider({
  resource: resourceFromAttributes({ "service.name": serviceName }),
  spanProcessors: [new SimpleSpanProcessor({ exporter: new ZipkinExporter({ url }) })],
});
trace.setGlobalTracerProvider(provider);
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());

export const ship = defineWorkflow({ name: "ship", version: 1 }, async (ctx) =>
  ctx.step("pack", () => trace.getTracer("shop").startSpan("print label").end(), {
    runOn: { label: "node:cedar" },
  }),
);

export const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
  await ctx.step(
    "charge",
    ({ attempt }) => {
      if (attempt === 1) throw new RangeError("declined");
    },
    { runOn: { label: "node:birch" } },
  );
  await ctx.runChild(ship);
});
