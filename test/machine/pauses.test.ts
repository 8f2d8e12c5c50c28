/** The effects that notify the leader of the timers of a run that was paused. */
import { expect, test } from "vitest";
import { pause, resume, start, timerSet } from "./support/commands.ts";
import { Replica } from "./support/replica.ts";

test("resuming a run sets every timer again, due or not, because the leader may have skipped it", () => {
  const replica = new Replica();
  replica.apply(10, start({ runTimeoutMs: 100 }), timerSet("sleep#0", 5), timerSet("sleep#1", 50));
  replica.apply(20, pause({ request: 7 }));
  replica.apply(30, resume({ request: 8 }));
  const reported = replica.told[replica.index] ?? "";
  for (const [key, deadline] of [
    ["sleep#0", 16],
    ["sleep#1", 61],
    ["$timeout", 121],
  ] as const) {
    expect(reported).toContain(`{"key":"${key}","deadline":${deadline},"attempt":0}`);
  }
});
