/**
 * Runs a LangGraph graph inside a workflow. Two nodes research in parallel, a third writes a draft,
 * and the graph then waits for a person. Kill it while it waits, and run it again with a verdict:
 * no model call is repeated. The model is a stand-in, so it needs no API key.
 *
 *   npm install --no-save @langchain/langgraph @langchain/core
 *   npx tsx examples/recipes/langgraph.ts
 *   npx tsx examples/recipes/langgraph.ts approved
 */
import { AIMessage, BaseMessage, mapStoredMessageToChatMessage } from "@langchain/core/messages";
import {
  Command,
  INTERRUPT,
  interrupt,
  isInterrupted,
  MemorySaver,
  MessagesAnnotation,
  StateGraph,
} from "@langchain/langgraph";
import { defineWorkflow, registerType, type WorkflowContext, WorkflowRuntime } from "raftwork";

// Steps return LangChain's messages, which are instances of classes.
registerType({
  name: "LangChainMessage",
  is: (value) => value instanceof BaseMessage,
  encode: (message) => message.toDict(),
  decode: mapStoredMessageToChatMessage,
});

/** Stands for `model.invoke`. */
async function callModel(task: string, messages: BaseMessage[]): Promise<AIMessage> {
  console.log(`model: ${task}`);
  return new AIMessage(`${task}(${messages.map(({ text }) => text).join(", ")})`);
}

/** Each execution of the workflow function builds its own graph, and replay restores its state. */
function buildGraph(ctx: WorkflowContext) {
  const modelNode = (task: string) => async (state: typeof MessagesAnnotation.State) => ({
    messages: [await ctx.step(task, () => callModel(task, state.messages))],
  });
  return new StateGraph(MessagesAnnotation)
    .addNode("history", modelNode("history"))
    .addNode("prices", modelNode("prices"))
    .addNode("draft", modelNode("draft"))
    .addNode("review", ({ messages }) => {
      const verdict: string = interrupt(messages.at(-1)?.text);
      return { messages: [{ role: "user", content: verdict }] };
    })
    .addEdge("__start__", "history")
    .addEdge("__start__", "prices")
    .addEdge(["history", "prices"], "draft")
    .addEdge("draft", "review")
    .compile({ checkpointer: new MemorySaver() });
}

const article = defineWorkflow({ name: "article", version: 1 }, async (ctx, topic: string) => {
  const graph = buildGraph(ctx);
  const thread = { configurable: { thread_id: ctx.workflowId } };
  let state = await graph.invoke({ messages: [{ role: "user", content: topic }] }, thread);
  while (isInterrupted(state)) {
    const draft = state[INTERRUPT][0]?.value;
    await ctx.step("request review", () => console.log(`please review: ${String(draft)}`));
    const verdict = await ctx.waitForSignal<string>("verdict");
    state = await graph.invoke(new Command({ resume: verdict }), thread);
  }
  return state.messages.slice(-2).map(({ text }) => text);
});

const runtime = await WorkflowRuntime.open({ dataDir: "./data/langgraph", workflows: [article] });
const run = await runtime.startWorkflow(article, "tea", { workflowId: "article-tea" });
if (process.argv[2] !== undefined) await run.signal("verdict", process.argv[2]);
console.log((await run.waitForCompletion()).join(" is "));
await runtime.close();
