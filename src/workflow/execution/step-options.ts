/** Options of steps: checked, with the defaults of their definition, as what the leader has to do. */
import type { StepFn, StepOptions } from "../../api/context.ts";
import { describeValue, oneOf, optionsObject } from "../../api/options.ts";
import { checkStepQueues } from "../../api/queue.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { assertWellFormed } from "../../model/names.ts";
import { type ResolvedRetryPolicy, resolveRetryPolicy } from "../../model/retry-policy.ts";
import { type Duration, parseDuration, parseTimeLeft } from "../../util/duration.ts";
import type { RunOn, StepWork } from "./operation.ts";

const KEYS = {
  known: [
    "retry",
    "timeout",
    "totalTimeout",
    "heartbeatTimeout",
    "semantics",
    "runOn",
    "queue",
    "priority",
  ],
};

/** Names of all options of a step. */
export const STEP_OPTIONS: readonly string[] = KEYS.known;

const ONCE: ResolvedRetryPolicy = resolveRetryPolicy({ maximumAttempts: 1 }, "retry");

type Settings = Omit<StepWork, "type" | "fn">;

/** Makes steps out of calls, with the defaults of one definition. */
export class StepOptionsReader {
  readonly #defaults: StepOptions | undefined;
  /** Most steps have no options; theirs are made once. */
  #usual: Settings | null = null;

  constructor(defaults: StepOptions | undefined) {
    this.#defaults = defaults;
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
      this.#usual ??= settingsOf(this.#defaults ?? {}, "stepDefaults");
      return workOf(fn, this.#usual);
    }
    const field = `${call}: options`;
    const given = optionsObject(field, options, KEYS);
    const semantics = given.semantics ?? this.#defaults?.semantics;
    refuseRetry({ semantics, retry: given.retry }, field);
    return workOf(fn, settingsOf(withDefaults(given, this.#defaults), field));
  }
}

/**
 * Checks the `stepDefaults` of a definition.
 *
 * @throws {InvalidArgumentError} naming what is wrong.
 */
export function checkStepOptions(options: StepOptions, field: string): void {
  const given = optionsObject(field, options, KEYS);
  refuseRetry(given, field);
  settingsOf(given, field);
}

/** Retry options beside `atMostOnce`, or at a step whose definition says that: they could not be honoured. */
function refuseRetry({ semantics, retry }: StepOptions, field: string): void {
  if (semantics !== "atMostOnce" || retry === undefined) return;
  throw new InvalidArgumentError({
    field: `${field}.retry`,
    expected: 'absent beside semantics "atMostOnce", which never tries again',
    found: "a retry policy",
  });
}

function settingsOf(options: StepOptions, field: string): Settings {
  const { retry, timeout, totalTimeout, heartbeatTimeout } = options;
  const semantics = oneOf(`${field}.semantics`, options.semantics, ["atLeastOnce", "atMostOnce"]);
  const isAtMostOnce = semantics === "atMostOnce";
  return {
    policy: isAtMostOnce ? ONCE : resolveRetryPolicy(retry, `${field}.retry`),
    timeoutMs: timeLeftOf(timeout, `${field}.timeout`),
    totalTimeoutMs: timeLeftOf(totalTimeout, `${field}.totalTimeout`),
    heartbeatTimeoutMs:
      heartbeatTimeout === undefined
        ? null
        : parseDuration(heartbeatTimeout, `${field}.heartbeatTimeout`),
    isAtMostOnce,
    runOn: checkRunOn(options.runOn, `${field}.runOn`),
    queues: checkStepQueues(options.queue, `${field}.queue`),
    priority: priorityOf(options.priority, `${field}.priority`),
  };
}

/** Field by field: a spread costs more than the rest of a step's call. */
function workOf(fn: StepFn<unknown>, settings: Settings): StepWork {
  return {
    type: "step",
    fn,
    policy: settings.policy,
    timeoutMs: settings.timeoutMs,
    totalTimeoutMs: settings.totalTimeoutMs,
    heartbeatTimeoutMs: settings.heartbeatTimeoutMs,
    isAtMostOnce: settings.isAtMostOnce,
    runOn: settings.runOn,
    queues: settings.queues,
    priority: settings.priority,
  };
}

function priorityOf(value: number | undefined, field: string): number {
  if (value === undefined) return 0;
  if (Number.isFinite(value)) return value;
  const expected = "a finite number";
  throw new InvalidArgumentError({ field, expected, found: describeValue(value) });
}

function timeLeftOf(value: Duration | undefined, field: string): number | null {
  return value === undefined ? null : parseTimeLeft(value, field);
}

/** What a step leaves open its definition says; so it is within `retry`. */
function withDefaults(given: StepOptions, defaults: StepOptions | undefined): StepOptions {
  if (defaults === undefined) return given;
  const whole = { ...defaults, ...stated(given) };
  // What is no policy is refused by name later on.
  if (typeof (given.retry ?? {}) !== "object") return whole;
  return { ...whole, retry: { ...defaults.retry, ...stated(given.retry) } };
}

function stated<T extends object>(options: T | undefined): Partial<T> {
  const entries = Object.entries(options ?? {}).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Partial<T>;
}

// Where steps may run: the option of a step, and the labels of a node that it can name.

/** What each node has without being told: its id behind these letters. */
const NODE_LABEL = "node:";

/** Checks the option `runOn` of a step. @throws {InvalidArgumentError} naming what is accepted. */
export function checkRunOn(value: RunOn | undefined, field: string): RunOn {
  if (value === undefined) return "any";
  if (value === "any" || value === "leader" || value === "others") return value;
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new InvalidArgumentError({
      field,
      expected: '"any", "leader", "others" or { label: "…" }',
      found: describeValue(value),
    });
  }
  const { label } = optionsObject(field, value, { known: ["label"] });
  assertWellFormed(label, `${field}.label`);
  return { label };
}

/** Checks the labels of a node; each counts once. @throws {InvalidArgumentError} naming the one that is none. */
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
      expected: `a label that does not begin with "${NODE_LABEL}": each node has the one with its own id`,
      found: describeValue(label),
    });
  });
  return [...new Set(checked)];
}
