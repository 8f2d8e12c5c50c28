/**
 * Goal: the periodic check reaches exactly the attempts in flight, in whatever order they start and
 * end.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SlowSteps } from "../../../../src/engine/leader/steps/slow-steps.ts";
import type { Task } from "../../../../src/engine/leader/tasks/task.ts";
import { silentLogger } from "../../../../src/util/base/logger.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";

const SEED = 35;
const TASKS = 6;
const change = fc.record({ id: fc.nat(TASKS - 1), starts: fc.boolean() });

test(`each attempt in flight is checked once, also if it ends during the check (SEED=${SEED})`, async () => {
  const property = fc.property(fc.array(change, { maxLength: 40 }), async (changes) => {
    const scheduler = new VirtualScheduler();
    const steps = new SlowSteps({ scheduler, logger: silentLogger, isAlone: false });
    const checked: number[] = [];
    const tasks = Array.from({ length: TASKS }, (_, id) => {
      const task = {
        inFlightAt: null,
        operation: { work: { type: "send" } },
        maybeLongRunning: () => {
          checked.push(id);
          steps.ended(task);
        },
      } as Task;
      return task;
    });
    const inFlight = new Set<number>();
    for (const { id, starts } of changes) {
      const task = tasks[id] as Task;
      if (starts) {
        steps.started(task);
        inFlight.add(id);
      } else {
        steps.ended(task);
        inFlight.delete(id);
      }
      expect(steps.size).toBe(inFlight.size);
    }
    await scheduler.run();
    expect(checked.toSorted((a, b) => a - b)).toEqual([...inFlight].toSorted((a, b) => a - b));
    expect(steps.size).toBe(0);
  });
  await fc.assert(property, { seed: SEED });
});
