/**
 * Durable agents: models and tools of the AI SDK as workflow steps.
 * `import { durable } from "raftwork/ai"`.
 */

/** Downloads the files of one origin. */
export type { Download } from "./base/downloads.ts";
/** Stores generated files. */
export type { SaveFile } from "./base/files.ts";
/** The routes of a chat. */
export { type Chat, type ChatOptions, getChat } from "./chat/chat.ts";
/** Stored conversations. */
export type { AnswerOptions, ChatStore, ChatTurn } from "./chat/conversation.ts";
/** Selects the approvals that a chat's user may decide. */
export type { UserDecides } from "./chat/ui-approvals.ts";
/** Prepares a conversation for its next turn. */
export { closeToolCalls } from "./chat/ui-message.ts";
/** Streams an agent to a browser. */
export {
  type ApprovalResponseOptions,
  approvalResponse,
  type UiResponseOptions,
  uiResponse,
} from "./chat/ui-response.ts";
/** Makes models and tools durable. */
export {
  type DurableAi,
  type DurableOptions,
  durable,
  type SaveMessageOptions,
} from "./durable.ts";
/** Options of models and tools. */
export type { ModelOptions } from "./model.ts";
/** Human approval of tool calls. */
export type { Approval, OpenApproval } from "./tools/approvals.ts";
export type { ToolInput, ToolStep, ToolsOptions } from "./tools/tools.ts";
/** Token usage. */
export type { Usage } from "./usage.ts";
