/** A transaction gets the client type of its pool. Compiled with the tests and never run. */
import { Client, Pool, type PoolClient } from "pg";
import type { WorkflowContext } from "raftwork";
import { transactions } from "raftwork/postgres";

// oxlint-disable typescript/no-unnecessary-type-parameters -- that is how two types are compared
type Equal<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function is<A, B>(_: Equal<A, B>): void;

export async function save(ctx: WorkflowContext): Promise<void> {
  const ids = await ctx.step(
    "save",
    transactions(new Pool()).transaction(async (tx) => {
      is<typeof tx, PoolClient>(true);
      return (await tx.query<{ id: number }>("select 1 as id")).rows;
    }),
  );
  is<typeof ids, { id: number }[]>(true);
  // @ts-expect-error A client is no pool.
  transactions(new Client());
}
