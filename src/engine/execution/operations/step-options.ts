/**
 * Validates step options and merges them with the defaults of their definition. Also validates the
 * node labels that `runOn` can name.
 */

import { checkAfterFailure, describeValue, oneOf, optionsObject } from "../../../api/options.ts";
import type { StepFn, StepOptions } from "../../../api/workflows/context.ts";
import { checkStepQueues } from "../../../api/workflows/queue.ts";
import { InvalidArgumentError } from "../../../errors/index.ts";
import { assertWellFormed } from "../../../model/base/names.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import {
  type ResolvedRetryPolicy,
  resolveRetryPolicy,
} from "../../../model/failures/retry-policy.ts";
import { setField } from "../../../model/values/payload-copy.ts";
import type { RunOn, StepSettings, StepWork } from "./operation.ts";
import { parseTimeouts, TIMEOUT_OPTIONS } from "./step-timeouts.ts";

const KEYS = {
  known: [
    "retry",
    ...TIMEOUT_OPTIONS,
    "semantics",
    "cancellation",
    "runOn",
    "queue",
    "queueKey",
    "priority",
    "afterFailure",
  ],
};

/** Names of all options of a step. */
export const STEP_OPTIONS: readonly string[] = KEYS.known;

const DEFAULT_POLICY: ResolvedRetryPolicy = resolveRetryPolicy(undefined, "retry");
const ONCE: ResolvedRetryPolicy = resolveRetryPolicy({ maximumAttempts: 1 }, "retry");
/** An `atMostOnce` step has no `retry` of its own, and takes only this from the defaults. */
const ONCE_FAILING: ResolvedRetryPolicy = { ...ONCE, whenUnstorable: "fail" };

const constants = new WeakSet<StepOptions>();

/**
 * Marks an options object that the caller will not change, so that each definition validates it
 * once and reuses the settings.
 */
export function constantOptions(options: StepOptions): StepOptions {
  constants.add(options);
  return options;
}

const withoutValues = new WeakMap<StepOptions, string>();

/**
 * Marks the options of a step that an operator may not complete with a value when it is parked,
 * such as an agent's call of a model. `fix` tells the operator how to make its result storable.
 */
export function withoutValue(options: StepOptions, fix: string): StepOptions {
  withoutValues.set(options, fix);
  return options;
}

/**
 * Returns the work of a step that has a compensation. A cancellation must wait for such a step, or
 * its effect would stand unnoticed, so `cancellation: "try"` only aborts it. Under earlier rules,
 * `try` does not wait, and any other step is aborted too, as it is on the workers of that release.
 */
export function undoable(work: StepWork, rules: ReplayRules): StepWork {
  const tries = work.settings.cancellation === "try";
  const isAborted = rules.waitsForUndoableSteps ? tries : !tries;
  const settings = isAborted ? { ...work.settings, cancellation: "abort" as const } : work.settings;
  return { ...work, settings, inSaga: "undoable" };
}

/** Builds the work of steps, with the defaults of one definition. */
export class StepOptionsReader {
  /**
   * The definition's default for whether a fork keeps or repeats steps that were called after the
   * run's failure. A scope can override it.
   */
  readonly afterFailure: StepOptions["afterFailure"];
  readonly #defaults: StepOptions | undefined;
  /** Cached settings for steps without options, which is most of them. */
  #defaultSettings: StepSettings | null = null;
  readonly #constantSettings = new WeakMap<StepOptions, StepSettings>();

  constructor(defaults: StepOptions | undefined) {
    this.#defaults = defaults;
    this.afterFailure = defaults?.afterFailure;
  }

  /** True if the definition's steps park by default. */
  get hasPark(): boolean {
    return this.#defaults?.retry?.whenExhausted === "park";
  }

  /** Fills in missing options from the definition's defaults. Nothing is validated. */
  withDefaults(options: StepOptions): StepOptions {
    return withDefaults(options, this.#defaults);
  }

  /** @throws {InvalidArgumentError} naming what is wrong with the function or an option. */
  work(call: string, fn: StepFn<unknown>, options: StepOptions | undefined): StepWork {
    if (typeof fn !== "function") {
      throw new InvalidArgumentError({
        field: `${call}: fn`,
        expected: "a function",
        found: describeValue(fn),
      });
    }
    if (options === undefined) {
      this.#defaultSettings ??= parseSettings(this.#defaults ?? {}, "stepDefaults");
      return { type: "step", fn, settings: this.#defaultSettings };
    }
    const known = this.#constantSettings.get(options);
    if (known !== undefined)
      return { type: "step", fn, settings: known, afterFailure: options.afterFailure };
    const field = `${call}: options`;
    const checked = optionsObject(field, options, KEYS);
    const semantics = checked.semantics ?? this.#defaults?.semantics;
    refuseRetry({ semantics, retry: checked.retry }, field);
    const merged = withDefaults(checked, this.#defaults);
    if (merged.totalTimeout !== undefined) refusePark(checked, field, WITH_TOTAL_TIMEOUT);
    const settings = parseSettings(merged, field, options);
    if (constants.has(options)) this.#constantSettings.set(options, settings);
    return { type: "step", fn, settings, afterFailure: checked.afterFailure };
  }
}

/**
 * Checks the `stepDefaults` of a definition.
 *
 * @throws {InvalidArgumentError} naming what is wrong.
 */
export function checkStepOptions(options: StepOptions, field: string): void {
  const checked = optionsObject(field, options, KEYS);
  refuseRetry(checked, field);
  if (checked.totalTimeout !== undefined) refusePark(checked, field, WITH_TOTAL_TIMEOUT);
  parseSettings(checked, field);
}

const WITH_TOTAL_TIMEOUT = "with totalTimeout, which ends the step";

/** Refuses `whenExhausted: "park"` for a step that must end. @throws {InvalidArgumentError} */
export function refusePark(options: StepOptions | undefined, field: string, when: string): void {
  if (options?.retry?.whenExhausted !== "park") return;
  throw new InvalidArgumentError({
    field: `${field}.retry.whenExhausted`,
    expected: `"fail" or "pause" ${when}`,
    found: '"park"',
  });
}

/**
 * Refuses a retry policy for a step that is `atMostOnce`, by its own options or by its
 * definition's.
 */
function refuseRetry({ semantics, retry }: StepOptions, field: string): void {
  if (semantics !== "atMostOnce" || retry === undefined) return;
  throw new InvalidArgumentError({
    field: `${field}.retry`,
    expected: 'omitted when semantics is "atMostOnce", which never retries',
    found: "a retry policy",
  });
}

/**
 * Validates the merged options. `own` has the step's options without the defaults, because some
 * settings depend on where a value came from.
 */
function parseSettings(options: StepOptions, field: string, own?: StepOptions): StepSettings {
  const { retry, cancellation } = options;
  const semantics = oneOf(`${field}.semantics`, options.semantics, ["atLeastOnce", "atMostOnce"]);
  const isAtMostOnce = semantics === "atMostOnce";
  checkAfterFailure(`${field}.afterFailure`, options.afterFailure);
  const once = retry?.whenUnstorable === "fail" ? ONCE_FAILING : ONCE;
  return {
    policy: isAtMostOnce ? once : policyOf(retry, field),
    timeouts: parseTimeouts(options, field),
    isAtMostOnce,
    hasOwnExhaustion: own?.retry?.whenExhausted !== undefined,
    hasPark: retry?.whenExhausted === "park",
    refusesValue: own && withoutValues.get(own),
    cancellation:
      cancellation === undefined
        ? null
        : oneOf<"try" | "wait">(`${field}.cancellation`, cancellation, ["try", "wait"]),
    runOn: checkRunOn(options.runOn, `${field}.runOn`),
    queues: checkStepQueues(options.queue, `${field}.queue`),
    queueKey:
      options.queueKey === undefined ? "" : checkQueueKey(options, `${field}.queueKey`, own),
    priority: checkPriority(options.priority, `${field}.priority`),
  };
}

function policyOf(retry: StepOptions["retry"], field: string): ResolvedRetryPolicy {
  return retry === undefined ? DEFAULT_POLICY : resolveRetryPolicy(retry, `${field}.retry`);
}

function checkQueueKey(
  { queue = [], queueKey = "" }: StepOptions,
  field: string,
  own?: StepOptions,
): string {
  assertWellFormed(queueKey, field);
  if ([queue].flat().length > 0) return queueKey;
  // A step that opts out of the default queue with `queue: []` still inherits the default
  // `queueKey`. Ignore that key instead of failing.
  if (own !== undefined && own.queueKey === undefined) return "";
  const expected = "omitted for a step without a queue";
  throw new InvalidArgumentError({ field, expected, found: describeValue(queueKey) });
}

function checkPriority(value: number | undefined, field: string): number {
  if (value === undefined) return 0;
  if (Number.isFinite(value)) return value;
  const expected = "a finite number";
  throw new InvalidArgumentError({ field, expected, found: describeValue(value) });
}

/** Fills in missing options from the definition's defaults, also within `retry`. */
function withDefaults(options: StepOptions, defaults: StepOptions | undefined): StepOptions {
  if (defaults === undefined) return options;
  const merged = withDefined(defaults, options);
  // A `retry` that is not an object is refused later, with the field's name.
  if (typeof options.retry === "object") {
    merged.retry = withDefined(defaults.retry, options.retry);
  }
  return merged;
}

/** Returns a copy of `base` with the fields of `more` that are not undefined. */
function withDefined<T extends object>(base: T | undefined, more: T | null): T {
  const merged = Object.assign({}, base) as Record<string, unknown>;
  for (const [key, value] of Object.entries(more ?? {})) {
    if (value !== undefined) setField(merged, key, value);
  }
  return merged as T;
}

/** Prefix of the label that every node has implicitly: `node:` and its id. */
const NODE_LABEL = "node:";

/** Checks the option `runOn` of a step. @throws {InvalidArgumentError} naming what is accepted. */
export function checkRunOn(value: RunOn | undefined, field: string): RunOn {
  if (value === undefined) return "any";
  if (value === "any" || value === "auto" || value === "leader" || value === "others") return value;
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new InvalidArgumentError({
      field,
      expected: '"any", "auto", "leader", "others" or { label: "…" }',
      found: describeValue(value),
    });
  }
  const { label } = optionsObject(field, value, { known: ["label"] });
  assertWellFormed(label, `${field}.label`);
  return { label };
}

/**
 * Checks the labels of a node and removes duplicates.
 * @throws {InvalidArgumentError} naming the invalid label.
 */
export function checkLabels(labels: readonly string[] | undefined): readonly string[] {
  if (labels === undefined) return [];
  if (!Array.isArray(labels)) {
    const found = describeValue(labels);
    throw new InvalidArgumentError({ field: "labels", expected: "an array of texts", found });
  }
  const checked = Array.from(labels as readonly string[]);
  checked.forEach((label, at) => {
    assertWellFormed(label, `labels[${at}]`);
    if (!label.startsWith(NODE_LABEL)) return;
    throw new InvalidArgumentError({
      field: `labels[${at}]`,
      expected: `a label that does not begin with "${NODE_LABEL}"`,
      found: describeValue(label),
      advice: "Each node already has such a label with its own id",
    });
  });
  return [...new Set(checked)];
}
