/** Agents that survive: models and tools of the AI SDK as steps of a workflow: `import { durable } from "raftwork/ai"`. */

/** Questions to people. */
export type { Approval, OpenApproval } from "./approvals.ts";
/** Makes models and tools durable. */
export { type DurableAi, type DurableOptions, durable } from "./durable.ts";
/** Callbacks that download and store files. */
export type { Download, SaveFile } from "./files.ts";
/** Options of models and tools. */
export type { ModelOptions } from "./model.ts";
export type { ToolInput, ToolStep, ToolsOptions } from "./tools.ts";
/** Shows agents to pages. */
export { type UiResponseOptions, uiResponse } from "./ui-response.ts";
/** What models have used. */
export type { Usage } from "./usage.ts";
