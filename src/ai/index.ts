/** Durable agents: models and tools of the AI SDK as workflow steps. `import { durable } from "raftwork/ai"`. */

/** Human approval of tool calls. */
export type { Approval, OpenApproval } from "./approvals.ts";
/** Makes models and tools durable. */
export { type DurableAi, type DurableOptions, durable } from "./durable.ts";
/** Callbacks that download and store files. */
export type { Download, SaveFile } from "./files.ts";
/** Options of models and tools. */
export type { ModelOptions } from "./model.ts";
export type { ToolInput, ToolStep, ToolsOptions } from "./tools.ts";
/** Streams an agent to a browser. */
export { type UiResponseOptions, uiResponse } from "./ui-response.ts";
/** Token usage. */
export type { Usage } from "./usage.ts";
