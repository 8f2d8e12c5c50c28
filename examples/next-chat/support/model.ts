import { setTimeout } from "node:timers/promises";
import { openai } from "@ai-sdk/openai";
import { type ScriptedCall, type ScriptedResponse, scriptedModel } from "raftwork/testing";

export const model = process.env.OPENAI_API_KEY ? openai("gpt-5-mini") : scriptedModel(script);

const POLICY =
  "You can return anything within thirty days, opened or not. If something arrives broken, " +
  "send us a photo and keep the pieces. We pay the postage, and the money is back on your card " +
  "within a week. This answer is slow on purpose: reload the page or kill the server, and it " +
  "still reaches its end.";

/** Plays the model when there is no key. */
function script({ prompt }: ScriptedCall): ScriptedResponse {
  const parts = prompt.at(-1)?.content as Record<string, unknown>[];
  const { text, toolName, output } = parts.at(-1) ?? {};
  const { type, value } = Object(output);
  if (toolName === "findOrder") {
    const input = { orderId: value.orderId, dollars: value.dollars };
    return { text: `I can refund your ${value.item}.`, toolCalls: [{ toolName: "refund", input }] };
  }
  if (toolName) return { text: type === "text" ? `${value}.` : "I have not refunded it." };
  if (/refund/i.test(String(text))) return { toolCalls: [{ toolName: "findOrder" }] };
  if (/policy/i.test(String(text))) return { text: slowly(POLICY) };
  if (parts.some((part) => part.type === "file")) return { text: "Thank you for the photo." };
  const count = prompt.filter(({ role }) => role === "user").length;
  return { text: `That was message ${count}. Ask for a refund, or for our return policy.` };
}

async function* slowly(text: string) {
  for (const word of text.split(/(?= )/)) yield await setTimeout(100, word);
}
