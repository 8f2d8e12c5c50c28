/**
 * A graph that uses every feature. Every later version must replay its recorded histories, so do
 * not change it.
 */
import { defineGraph, type GraphDefinition } from "raftwork";

export interface Paper {
  readonly pages: number;
  readonly texts: Readonly<Record<string, string>>;
  readonly isApproved?: boolean;
  readonly notes: readonly string[];
}
export interface PaperNodes {
  split: void;
  read: { page: number };
  count: void;
  review: void;
  note: string;
  send: { to: string };
}

/** If `fails` is true, the last node fails permanently, so that all are compensated. */
export function paperGraph(fails: boolean): GraphDefinition<Paper, PaperNodes> {
  return defineGraph<Paper, PaperNodes>({
    name: "paper",
    version: 1,
    start: "split",
    concurrency: 3,
    joins: { count: { onlyAfter: "read" } },
    reducers: {
      texts: (all, more) => ({ ...all, ...more }),
      notes: (all, more) => [...all, ...more],
    },
    nodes: {
      split: (ctx, state) => ({
        globalState: { ...state, pages: 4 },
        nextNodes: [
          ...[1, 2, 3, 4, 4].map((page) =>
            ctx.next("read", { page }, { idempotencyKey: `p${page}`, priority: page }),
          ),
          ctx.next("note", "an hour later", { delay: "1h" }),
        ],
      }),
      read: {
        concurrency: 2,
        retry: { maximumAttempts: 2, jitter: "none" },
        execute: ({ attempt }, _state, { page }) => {
          if (page === 2 && attempt === 1) throw new Error("a torn page");
          if (page === 3) throw new Error("a lost page");
          return { update: { texts: { [page]: `page ${page}` } }, data: page };
        },
        onFailure: (error, _state, { page }) => [
          { nodeName: "note", config: `${page}: ${error.message}` },
        ],
        compensate: (_step, { data }) => `unread ${String(data)}`,
      },
      count: (ctx, { texts }) => ({
        data: Object.keys(texts).length,
        nextNodes: [ctx.next("review")],
      }),
      review: {
        canStart: ({ notes }) => notes.length >= 2,
        flow: async (ctx) => {
          const isApproved =
            (await ctx.waitForSignal<boolean>("approve", { timeout: "7d" })) ?? false;
          const editor = await ctx.step("ask", () => "Ada");
          return { update: { isApproved }, nextNodes: [ctx.next("send", { to: editor })] };
        },
      },
      note: (_ctx, _state, text) => ({ update: { notes: [text] } }),
      send: {
        retry: { maximumAttempts: 1 },
        execute: (_ctx, _state, { to }) => {
          if (fails) throw new Error(`no route to ${to}`);
          return {};
        },
      },
    },
  });
}
