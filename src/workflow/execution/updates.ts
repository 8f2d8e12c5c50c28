/**
 * Updates are messages with a result. Their handlers are called like signal handlers. The result is an operation of the run: every node
 * computes it, the leader commits it, and it can be read later.
 *
 * Invariant: a validator runs on the leader before the update is in the log, and never in a replay.
 */
import { optionsObject } from "../../api/options.ts";
import { HandlerNotFoundError, RunEndedError, UpdateRefusedError } from "../../errors/index.ts";
import type { Outcome } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import { decodePayload, encodeChecked } from "../../model/payload-codec.ts";
import type { RunExecutor } from "./executor.ts";
import { NEVER } from "./operation.ts";
import { assertNoPromise, QUERY_NEXT_RUN, type Question } from "./queries.ts";
import { countedAs, type Scope } from "./scope.ts";
import type { ScopeCalls } from "./scope-calls.ts";
import { assertFunction } from "./scope-calls.ts";
import type { ReceivedSignal } from "./signals.ts";

/** The validator and handler of an update. */
export interface UpdateHandling {
  readonly validate: ((input: unknown) => unknown) | undefined;
  /** Receives the scope of its call. */
  readonly handle: (scope: Scope, input: unknown) => unknown;
}

/** The argument of `ctx.onUpdate`. */
export interface UpdateFunctions<Ctx> {
  readonly validate?: ((input: unknown) => unknown) | undefined;
  readonly handle: (ctx: Ctx, input: unknown) => unknown;
}

/** Checks the argument of `ctx.onUpdate`. @throws {InvalidArgumentError} */
export function checkUpdateHandler(handler: object): void {
  const field = "ctx.onUpdate: handler";
  const { validate, handle } = optionsObject<Partial<UpdateFunctions<never>>>(field, handler, {
    known: ["validate", "handle"],
  });
  if (validate !== undefined) assertFunction(validate, `${field}.validate`);
  assertFunction(handle, `${field}.handle`);
}

/** `ctx.onUpdate`. */
export function handleUpdates(
  { executor, scope }: ScopeCalls,
  name: string,
  { validate, handle }: UpdateHandling,
): void {
  if (executor.isDropped) return;
  const handler = {
    scope,
    validate,
    handle: async (inner: Scope, payload: Uint8Array, received: ReceivedSignal) => {
      const input = await executor.decode(() => decodePayload(payload, inputOf(name)));
      const outcome = await outcomeOf(executor, name, async () => handle(inner, input));
      // The handler awaited something that is not a context call.
      if (!executor.isActing()) return NEVER;
      return answer(executor, scope, { ...received, outcome });
    },
  };
  executor.signals.handle(name, handler, "update");
}

/** Calls a handler. Its error goes to the update's caller and does not fail the run. */
async function outcomeOf(
  { settings }: RunExecutor,
  name: string,
  call: () => Promise<unknown>,
): Promise<Outcome> {
  try {
    const field = `answer of update ${JSON.stringify(name)}`;
    const limitBytes = settings.payloadBytesMax;
    const { payload } = encodeChecked(await call(), { field, limitBytes });
    return { type: "value", payload };
  } catch (error) {
    return { type: "failure", failure: failureOf(error) };
  }
}

/** Resolves when the result is committed. The run does not end before that. */
async function answer(
  executor: RunExecutor,
  scope: Scope,
  { name, number, requestId, outcome }: ReceivedSignal & { readonly outcome: Outcome },
): Promise<void> {
  const operation = executor.create({
    key: scope.answerKey(countedAs("update", name), number),
    name,
    // The result is committed even if the run is cancelled.
    scope: scope.unbound(),
    work: { type: "assign", outcome, requestId },
    calledAt: executor.now,
  });
  try {
    await operation.promise;
  } catch {
    // The error belongs to the update's caller.
  }
}

/**
 * Runs the validator of an update, if it has one. Returns a payload that says whether it has, or QUERY_NEXT_RUN. The run must be between two
 * turns.
 * @throws {UpdateRefusedError} when the validator throws.
 * @throws {HandlerNotFoundError}
 * @throws {RunEndedError}
 */
export function validateUpdate(executor: RunExecutor, { name, input }: Question): Uint8Array {
  const { workflowId } = executor.run;
  if (executor.continuation.defers) return QUERY_NEXT_RUN;
  // The function has ended, so its validator would check stale state.
  if (executor.ending !== null) {
    const call = `update ${JSON.stringify(name)}`;
    throw new RunEndedError({ workflowId, call, status: "about to end" });
  }
  const handler = executor.signals.handlerOf(name, "update");
  // A function that has not started yet may still register the handler.
  if (handler === null && executor.call.isCalled) {
    const known = executor.signals.handled("update");
    throw new HandlerNotFoundError({ workflowId, call: `update ${JSON.stringify(name)}`, known });
  }
  const validate = handler?.validate;
  if (validate !== undefined) {
    try {
      // The validator cannot see the effect of a held update, so it could accept two that conflict.
      if (executor.holdsUpdates) throw new Error(HELD);
      const decodedInput = decodePayload(input, inputOf(name));
      const checked = executor.callBetweenTurns(() => validate(decodedInput));
      assertNoPromise(checked, `validator of update ${JSON.stringify(name)}`);
    } catch (cause) {
      throw new UpdateRefusedError({ workflowId, updateName: name, cause });
    }
  }
  const field = "the answer of a validator";
  return encodeChecked(validate !== undefined, { field, limitBytes: Infinity }).payload;
}

const HELD =
  "the run is paused, and this update cannot be validated until an earlier pending update has been handled";

function inputOf(name: string): string {
  return `input of update ${JSON.stringify(name)}`;
}
