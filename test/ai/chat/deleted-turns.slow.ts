// Goal: a chat answers a question whose earlier run `retention.runs` has deleted, although that run
// keeps its id taken. Method: a node on virtual time that retains no ended run.
import { defineWorkflow } from "raftwork";
import { type ChatTurn, durable, getChat } from "raftwork/ai";
import { scriptedModel } from "raftwork/testing";
import { expect, test } from "vitest";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import { support, textOf } from "../support/chat.ts";
import { SDKS } from "../support/sdks.ts";

const [sdk] = SDKS;

test("a question without a stored answer is answered again", async () => {
  const rows = new Map();
  const store = {
    load: async () => structuredClone([...rows.values()]),
    save: async (_chatId, message) => rows.set(message.id, message),
    delete: async (_chatId, id) => rows.delete(id),
  };
  const turn = defineWorkflow({ name: "turn", version: 1 }, async (ctx, input: ChatTurn) => {
    const ai = durable(ctx);
    await ai.answer(input, { store }, ({ messages, stream }) =>
      sdk.ai.generateText({ model: ai.model(scriptedModel(support), { stream }), messages }),
    );
  });
  const retention = { ageMs: 3_600_000, endedRunsMax: 0 };
  const cluster = await NodeCluster.open({ nodes: ["n1"], seed: 1, workflows: [turn], retention });
  const messages = [{ id: "1", role: "user", parts: [{ type: "text", text: "hello" }] }];
  // The repeat has another input too, as when a route passes on something of its request.
  for (const requestId of ["a", "b"]) {
    rows.clear();
    const chat = getChat(cluster.node("n1"), "turn", { store, input: { chatId: "c", requestId } });
    await cluster.wait(chat.send({ messages }).then((response) => response.text()));
    expect([...rows.values()].map(textOf)).toEqual(["hello", "Hello there."]);
    await cluster.advance(61_000);
    expect(await cluster.wait(cluster.node("n1").countRuns())).toBe(0);
  }
  await cluster.close();
});
