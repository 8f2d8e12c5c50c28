/** Runtimes with parts that the caller has chosen, for tests and simulators. */
import type { AnyWorkflow } from "../api/definition.ts";
import { openInlineCore } from "../runtime/inline-core.ts";
import type { NodeCore, NodeCoreOptions } from "../runtime/node-core.ts";
import { runtimeOn, type WorkflowRuntime } from "../runtime/workflow-runtime.ts";
import { Registry } from "../workflow/execution/registry.ts";

/** Parts of a node that is put together by hand. */
export interface OpenRuntimeOptions extends Omit<NodeCoreOptions, "registry"> {
  readonly workflows: readonly AnyWorkflow[];
  readonly callTimeoutMs: number;
}

/** Opens a runtime. It does not keep the process alive, and listens to no signals. */
export async function openRuntime(options: OpenRuntimeOptions): Promise<WorkflowRuntime> {
  return (await openNode(options)).runtime;
}

/** Opens a runtime like {@link openRuntime}, and returns the node below it as well. */
export async function openNode(
  options: OpenRuntimeOptions,
): Promise<{ readonly runtime: WorkflowRuntime; readonly core: NodeCore }> {
  const registry = new Registry();
  for (const workflow of options.workflows) registry.add(workflow);
  const core = await openInlineCore({ ...options, registry });
  return { runtime: runtimeOn(core, { ...options, registry }), core };
}
