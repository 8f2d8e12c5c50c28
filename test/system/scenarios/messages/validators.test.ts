/** Goal: a validator that answers with a boolean is understood, whenever it is called. */
import { defineWorkflow } from "raftwork";
import { expect } from "vitest";
import { describeModes, MODES, openIn } from "../support/modes.ts";

describeModes(MODES, (mode, test) => {
  test("a validator that returns false refuses its update", async () => {
    const account = defineWorkflow({ name: "account", version: 1 }, async (ctx, balance) => {
      const validate = (amount) => amount <= balance;
      const handle = (_, amount) => (balance -= amount);
      ctx.onUpdate("withdraw", { validate, handle });
      ctx.onUpdate("transfer", { validate, handle, exclusive: true });
      await ctx.waitForSignal("close");
      return balance;
    });
    await using runtime = await openIn(mode, [account]);
    const run = await runtime.startWorkflow(account, 10, { startDelay: "1m" });
    const refused = { code: "ERR_UPDATE_REFUSED", message: expect.stringContaining("false") };
    // The function has not been called, so this update is validated after it is stored.
    await expect(run.update("withdraw", 11)).rejects.toMatchObject(refused);
    for (const name of ["withdraw", "transfer"]) {
      await expect(run.update(name, 11)).rejects.toMatchObject(refused);
      await run.update(name, 1);
    }
    await runtime.restart();
    await run.signal("close");
    expect(await run.waitForCompletion()).toBe(8);
  });
});
