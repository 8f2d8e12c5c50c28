/** What runs are listed and counted by. The page shares these types, so this file imports nothing. */

/** A value of an attribute that runs are looked for by. */
export type WantedValue = string | number | boolean | Date;

/** How a value begins. */
export interface WantedPrefix {
  prefix: string;
}

/** Between which values one lies; one of the two may be missing. */
export interface WantedRange<T extends string | number | Date = string | number | Date> {
  /** Smallest value, inclusive. */
  from?: T | undefined;
  /** Largest value, exclusive. */
  below?: T | undefined;
}

/**
 * What is asked of an attribute: its value, one of several values, how it begins, a range, or null for
 * runs that do not have it. Of a list, one of its strings has to fit.
 */
export type WantedAttribute =
  | WantedValue
  | readonly WantedValue[]
  | WantedPrefix
  | WantedRange<string>
  | WantedRange<number>
  | WantedRange<Date>
  | null;

/** By what `countRuns` counts apart. */
export interface CountOptions {
  by: "status" | "workflowName" | { attribute: string };
}

/** Runs by their groups, the largest group first. */
export type RunCounts = Readonly<Record<string, number>>;
