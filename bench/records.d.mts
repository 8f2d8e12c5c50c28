/** The types of records.mjs. */

/** A page of API records. Its size is that of the records as JSON. */
export interface RecordValue {
  readonly type: "plain" | "undefined" | "dates";
  readonly kilobytes: number;
}

export const RECORD_VALUES: readonly RecordValue[];
export function recordTurns(
  rounds: number,
): { readonly value: RecordValue; readonly runs: number }[];
export function prose(length: number): string;
export function recordPages(value: RecordValue): { readonly data: readonly object[] }[];
