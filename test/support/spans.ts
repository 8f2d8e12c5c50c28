/** An OpenTelemetry SDK for one test, which records spans in memory. */
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import {
  CompositePropagator,
  W3CBaggagePropagator,
  W3CTraceContextPropagator,
} from "@opentelemetry/core";
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
  type TracerProviderOptions,
} from "@opentelemetry/sdk-trace";
import { onTestFinished } from "vitest";

/** Removes the SDK, also its version, because test files share a process. */
export function unregisterSdk(): void {
  trace.disable();
  context.disable();
  propagation.disable();
  Reflect.deleteProperty(globalThis, Symbol.for("opentelemetry.js.api.1"));
}

/**
 * Registers an SDK until the test ends. Returns a function that lists the ended spans, in the order
 * of their ends.
 */
export function registerSdk(config: TracerProviderOptions = {}): () => ReadableSpan[] {
  const exporter = new InMemorySpanExporter();
  const spanProcessors = [new SimpleSpanProcessor({ exporter }), ...(config.spanProcessors ?? [])];
  trace.setGlobalTracerProvider(new TracerProvider({ ...config, spanProcessors }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  const propagators = [new W3CTraceContextPropagator(), new W3CBaggagePropagator()];
  propagation.setGlobalPropagator(new CompositePropagator({ propagators }));
  onTestFinished(unregisterSdk);
  return () => exporter.getFinishedSpans();
}

/** Calls `fn` in a span of the application. */
export function inSpan<T>(name: string, fn: () => T | Promise<T>): Promise<T> {
  return trace.getTracer("test").startActiveSpan(name, async (span) => {
    try {
      return await fn();
    } finally {
      span.end();
    }
  });
}

/** Returns each span with its ancestors, such as `request > start order > step charge`, sorted. */
export function pathsOf(spans: readonly ReadableSpan[]): string[] {
  const byId = new Map(spans.map((span) => [span.spanContext().spanId, span]));
  const pathOf = ({ name, parentSpanContext }: ReadableSpan): string => {
    if (parentSpanContext === undefined) return name;
    const parent = byId.get(parentSpanContext.spanId);
    return `${parent === undefined ? parentSpanContext.spanId : pathOf(parent)} > ${name}`;
  };
  return spans.map(pathOf).toSorted();
}
