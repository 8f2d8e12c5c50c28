/**
 * Collects events into batches, and loses none. A batch is written when it is full, or a second
 * after its first event. Stop it with Ctrl-C.
 *
 *   npx tsx examples/recipes/batches.ts
 */
import { defineWorkflow, signal, type WorkflowClient, WorkflowRuntime } from "raftwork";

const BATCH_SIZE = 20;

export const batches = defineWorkflow(
  { name: "batches", version: 1, signals: { event: signal<string>() } },
  async (ctx, events: string[]) => {
    const isFull = (): boolean => events.length >= BATCH_SIZE;
    // Signals that wait for an exclusive handler cannot fail the run by filling its history.
    ctx.onSignal("event", {
      exclusive: true,
      handle: async (scoped, event) => {
        events.push(event);
        if (isFull()) await scoped.condition(() => !isFull());
      },
    });
    do {
      await ctx.condition(() => events.length > 0);
      await ctx.condition(isFull, { timeout: "1s" });
      const batch = [...events];
      await ctx.step(
        "write",
        // After a crash, the same batch may be written again, with the same key.
        ({ idempotencyKey }) => console.log(`wrote ${idempotencyKey} ${batch.join()}`),
        // A step that failed would end the run, and lose this batch.
        { retry: { whenExhausted: "park" } },
      );
      events.splice(0, batch.length);
    } while (!ctx.history.continueAsNewSuggested);
    // The next run gets the events that have arrived meanwhile. A plain return would drop them.
    return ctx.continueAsNew(() => events);
  },
);

/** Resolves when the event is durable. The `signalId` makes it safe to repeat. */
export async function add(client: WorkflowClient, eventId: string): Promise<void> {
  await client.startWorkflow(batches, [], {
    workflowId: "batches",
    signal: { name: "event", payload: eventId, signalId: eventId },
  });
}

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/batches",
  workflows: [batches],
  closeOn: ["SIGINT", "SIGTERM"],
});
await Promise.all(Array.from({ length: 50 }, (_, index) => add(runtime, `click-${index}`)));
