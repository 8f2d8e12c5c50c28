/**
 * Calls of a run's function that reach other runs: children, starts, signals, cancels.
 *
 * Each is an operation. What it was given is encoded at the call; the leader makes a command of that, and with it comes the outcome. A
 * child has a second operation under the same key, from its start to its end.
 */
import {
  type AnyWorkflow,
  type DefinitionDetails,
  definitionDetails,
} from "../../api/definition.ts";
import { checkFlag, describeValue, oneOf, optionsObject } from "../../api/options.ts";
import type { ChildOptions, InnerStartOptions } from "../../api/other-runs.ts";
import { resultOf } from "../../api/run-result.ts";
import { type GivenSignal, signalRequest } from "../../api/signal-request.ts";
import { type NewestWorkflow, startChoices, startRequest } from "../../api/start-request.ts";
import { InvalidArgumentError, WorkflowNotRegisteredError } from "../../errors/index.ts";
import { type ChildPolicy, decodeCommand, type RunStart } from "../../model/command.ts";
import { assertWellFormed } from "../../model/names.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import { REPLAY_RULES } from "../../model/replay-rules.ts";
import { encodedNow } from "./encoded-now.ts";
import type { CopiedChild, Operation, SendHost, SendPlace, SendWork } from "./operation.ts";
import { ChildHandle, OtherRunHandle, StartedHandle } from "./other-run.ts";
import { endingOf } from "./run-ending.ts";
import { countedAs } from "./scope.ts";
import type { ScopeCalls } from "./scope-calls.ts";
import { firstSignal, sendIds, sentWorkflowId } from "./send-ids.ts";
import { checkSent } from "./sent-answer.ts";

const START_KEYS = [
  "workflowId",
  "ifRunning",
  "ifClosed",
  "runTimeout",
  "startDelay",
  "attributes",
  "memo",
  "queueKey",
  "priority",
];
const CHILD_KEYS = [...START_KEYS, "parentClosePolicy", "cancellation", "keepOnContinueAsNew"];

type SignalledOptions = InnerStartOptions & { signal?: GivenSignal | undefined };

/** What a start was given. */
export interface GivenStart<Options> {
  /** A name stands for the highest version that any node has when the run is started. */
  readonly definition: AnyWorkflow | string;
  readonly input: unknown;
  readonly options: Options | undefined;
  /** Time for which a schedule starts the run, in ms since 1970. @defaultValue no schedule does */
  readonly scheduledTime?: number | undefined;
}

/** `ctx.startChild`. */
export function startChild(
  calls: ScopeCalls,
  { definition: given, input, options, scheduledTime }: GivenStart<ChildOptions>,
): Promise<ChildHandle> {
  const field = "ctx.startChild";
  const definition = typeof given === "string" ? null : given;
  if (typeof given === "string") assertWellFormed(given, `${field}: the workflow's name`);
  const choices = optionsObject(field, options, { known: CHILD_KEYS });
  const { parentClosePolicy, cancellation, keepOnContinueAsNew, ...rest } = choices;
  const child: ChildPolicy = {
    onClose: oneOf(`${field}.parentClosePolicy`, parentClosePolicy, [
      "terminate",
      "cancel",
      "abandon",
    ]),
    onCancel: oneOf(`${field}.cancellation`, cancellation, ["wait", "try", "abandon"]),
    keepOnContinueAsNew: checkFlag(`${field}.keepOnContinueAsNew`, keepOnContinueAsNew),
  };
  const start: InnerStartOptions = {
    ...rest,
    ifRunning: oneOf<"fail" | "terminateExisting">(`${field}.ifRunning`, choices.ifRunning, [
      "fail",
      "terminateExisting",
    ]),
    ifClosed: oneOf<"startNew" | "startNewIfFailed" | "fail">(
      `${field}.ifClosed`,
      choices.ifClosed,
      ["startNew", "startNewIfFailed", "fail"],
    ),
  };
  const asGiven = { definition: given, input, options: start, scheduledTime };
  const work = startWork(calls, asGiven, { field, child });
  const name = nameOf(given);
  const { run, call } = calls.executor;
  const operation: Operation = calls.create(countedAs("child", name), {
    name,
    work,
    hooks: {
      answered: (event) => {
        const { copiedFrom } = call;
        const workflowId =
          start.workflowId ?? sentWorkflowId(copiedFrom ?? run.runId, operation.key);
        const asked = { workflowId, runNumber: null, workflow: definition, call: "start" };
        const { runNumber } = checkSent(event, { ...asked, historyLimits: call.historyLimits });
        const copied = copiedFrom && { workflowId, runNumber, prepare: work.prepare };
        const ended = awaitChild(calls, operation, { workflowId, child, copied });
        const { cancelledBy } = operation.scope;
        if (cancelledBy === null)
          return new ChildHandle(calls, { definition, workflowId, runNumber }, ended);
        // It was cancelled while the child was being started, and that cleans up first.
        const over = (): never => {
          throw cancelledBy;
        };
        return ended.then(over, over);
      },
    },
  });
  return operation.promise as Promise<ChildHandle>;
}

/** `ctx.startWorkflow`. */
export function startOther(
  calls: ScopeCalls,
  { definition, input, options }: GivenStart<SignalledOptions> & { definition: AnyWorkflow },
): Promise<StartedHandle> {
  const field = "ctx.startWorkflow";
  const given = optionsObject(field, options, { known: [...START_KEYS, "signal"] });
  const work = startWork(calls, { definition, input, options: given }, { field, child: null });
  const { name } = definition;
  const { run, call } = calls.executor;
  const operation: Operation = calls.create(countedAs("send", name), {
    name,
    work,
    hooks: {
      answered: (event) => {
        const workflowId =
          given.workflowId ?? sentWorkflowId(call.copiedFrom ?? run.runId, operation.key);
        const asked = { workflowId, runNumber: null, workflow: definition, call: "start" };
        const { runNumber, outcome } = checkSent(event, {
          ...asked,
          historyLimits: call.historyLimits,
        });
        const started = outcome === "started";
        return new StartedHandle(calls, { definition, workflowId, runNumber }, started);
      },
    },
  });
  return operation.promise as Promise<StartedHandle>;
}

/** `ctx.getRun`. */
export function getOther(
  calls: ScopeCalls,
  idOrDefinition: string | AnyWorkflow,
  id: string | undefined,
): OtherRunHandle {
  const definition = typeof idOrDefinition === "string" ? null : idOrDefinition;
  const workflowId = typeof idOrDefinition === "string" ? idOrDefinition : id;
  if (definition !== null) detailsOf(definition, "ctx.getRun");
  assertWellFormed(workflowId as string, "ctx.getRun: workflowId");
  return new OtherRunHandle(calls, {
    definition,
    workflowId: workflowId as string,
    runNumber: null,
  });
}

/** The operation of a child that has been started: its end settles it. */
function awaitChild(
  { executor }: ScopeCalls,
  { key, name, scope, calledAt }: Operation,
  {
    workflowId,
    child,
    copied,
  }: {
    readonly workflowId: string;
    readonly child: ChildPolicy;
    readonly copied: CopiedChild | null;
  },
): Promise<unknown> {
  const { promise } = executor.create({
    key,
    name,
    scope,
    calledAt,
    work: { type: "child", child, copied },
    hooks: {
      answered: (event) => {
        if (event.type !== "ChildEnded") return undefined;
        const { cancelledBy } = scope;
        // It has done what it was asked to.
        if (cancelledBy !== null && event.status === "cancelled") throw cancelledBy;
        const last = decodeCommand(event.end, { group: 0, index: 0 });
        return resultOf(workflowId, endingOf(event.status, last));
      },
    },
  });
  // Whoever does not ask for the outcome need not handle it. By the native function, which does not count as somebody who listens.
  void Reflect.apply(promiseThen, promise, [undefined, () => {}]);
  return promise;
}

/** What a leader does to start a run. @throws {InvalidArgumentError} for an option that is none. */
function startWork(
  { executor }: ScopeCalls,
  { definition, input, options = {}, scheduledTime }: GivenStart<SignalledOptions>,
  { field, child }: { readonly field: string; readonly child: ChildPolicy | null },
): SendWork {
  const details = typeof definition === "string" ? undefined : detailsOf(definition, field);
  if (options.workflowId !== undefined) assertWellFormed(options.workflowId, `${field}.workflowId`);
  const { payloadBytesMax: limitBytes } = executor.settings;
  const choices = startChoices(options, limitBytes);
  const given = encodedNow(input, { field: "input", limitBytes });
  const signal = signalNow(options.signal, { field, limitBytes });
  const prepare = async ({ run, key, host }: SendPlace): Promise<RunStart> => {
    const found = await startable({ definition, details, input: given }, host);
    const request = await startRequest(found.workflow, found.input, {
      choices,
      signal:
        signal &&
        signalRequest(signal(), {
          call: `${field}.signal`,
          workflowName: found.workflow.name,
          definition: details,
          limitBytes: host.payloadBytesMax,
        }),
      payloadBytesMax: host.payloadBytesMax,
      uuid: () => sentWorkflowId(run.runId, key),
    });
    const { workflowId, runId, runNumber } = run;
    return {
      type: "RunStart",
      ...request,
      signal: firstSignal(request),
      ...host.historyLimits,
      ...sendIds(runId, key),
      rules: REPLAY_RULES,
      ...(child === null ? null : { parent: { workflowId, runId, runNumber, key } }),
      ...(scheduledTime === undefined ? null : { scheduledTime }),
    };
  };
  return { type: "send", child, prepare };
}

/** What a run is started of, and with. @throws {WorkflowNotRegisteredError} when no node has it. */
async function startable(
  {
    definition,
    details,
    input,
  }: {
    readonly definition: AnyWorkflow | string;
    readonly details: DefinitionDetails | undefined;
    readonly input: () => Uint8Array;
  },
  host: SendHost,
): Promise<NewestWorkflow> {
  const value = decodePayload(input(), "input");
  if (typeof definition === "string") return host.client().newestOf(definition, value);
  const { name, version } = definition;
  if (details === undefined || !host.knowsWorkflow(name, version)) {
    throw new WorkflowNotRegisteredError({ name, version });
  }
  return { workflow: { name, version, ...details }, input: value };
}

function nameOf(definition: AnyWorkflow | string): string {
  return typeof definition === "string" ? definition : definition.name;
}

/** The signal of a start as it is now; undefined when there is none. @throws {InvalidArgumentError} */
function signalNow(
  signal: GivenSignal | undefined,
  { field, limitBytes }: { readonly field: string; readonly limitBytes: number },
): (() => GivenSignal) | undefined {
  if (signal === undefined) return undefined;
  const known = ["name", "payload", "signalId"];
  const { name, payload = null, signalId } = optionsObject(`${field}.signal`, signal, { known });
  assertWellFormed(name, `${field}.signal: name`);
  const encoded = encodedNow(payload, { field: `signal ${JSON.stringify(name)}`, limitBytes });
  return () => ({ name, payload: decodePayload(encoded(), "signal"), signalId });
}

/** @throws {InvalidArgumentError} when `defineWorkflow` has not made it. */
function detailsOf(definition: AnyWorkflow, field: string): DefinitionDetails {
  const details = definitionDetails(definition);
  if (details !== undefined) return details;
  throw new InvalidArgumentError({
    field: `${field}: the workflow`,
    expected: "a definition: what defineWorkflow() has returned",
    found: describeValue(definition),
  });
}

// oxlint-disable-next-line typescript/unbound-method -- called with the promise as its `this`
const promiseThen: Promise<unknown>["then"] = Promise.prototype.then;
