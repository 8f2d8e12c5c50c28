/**
 * What an operator sees of the inbox, the table in PostgreSQL whose rows become starts and signals.
 */

/**
 * A row waits until the leader has delivered it. A refused row stays until it is retried or
 * discarded.
 */
export type InboxStatus = "waiting" | "refused";

/** A row that has not been delivered. */
export interface InboxRow {
  /** Rises in the order of the inserts. */
  readonly id: number;
  readonly status: InboxStatus;
  /** Null if the column is. */
  readonly workflowId: string | null;
  /** The first 1,000 characters of the JSON text. */
  readonly body: string;
  readonly bodyBytes: number;
  /** In ms since 1970. */
  readonly createdAt: number;
  /** Number of deliveries that have failed. */
  readonly tries: number;
  /** Null if the row has not had its turn, or waits for an earlier row of its workflow id. */
  readonly error: { readonly code: string; readonly message: string } | null;
}

/** Totals of the rows with one status. All are 0 if there is none. */
export interface InboxCount {
  readonly rows: number;
  readonly oldestAgeMs: number;
  readonly lastId: number;
}

/** The totals by status. */
export type InboxCounts = Readonly<Record<InboxStatus, InboxCount>>;

/** Selects the rows that meet all conditions. */
export interface InboxFilter {
  readonly ids?: readonly number[] | undefined;
  readonly status?: InboxStatus | undefined;
  /** Leaves out rows with a higher id, such as those inserted after a confirmation. */
  readonly throughId?: number | undefined;
}

/** The rows of the inbox and the end of the log, at one moment. */
export interface InboxSnapshot extends Disposable {
  readonly rows: number;
  /** The rows in their order, each in the form that a restore inserts. */
  readonly pages: Iterable<readonly Uint8Array[]> | AsyncIterable<readonly Uint8Array[]>;
  /** Yields the entries of the log that bring an earlier state to that moment. */
  entriesAfter(
    index: number,
  ): AsyncIterable<{ readonly index: number; readonly term: number; readonly bytes: Uint8Array }>;
}

/** Reads and repairs the inbox from any node. A missing table counts as empty. */
export interface InboxAdmin {
  counts(): Promise<InboxCounts>;
  /** Returns rows by ascending id. */
  list(filter: InboxFilter, page: { afterId: number; limit: number }): Promise<InboxRow[]>;
  /** Has the leader try rows that have an error again. Returns their number. */
  retry(filter: InboxFilter): Promise<number>;
  /** Deletes rows, except those that the leader is delivering. Returns their number. */
  discard(filter: InboxFilter): Promise<number>;
  /** False if the table is missing or has no page, and so no row. */
  isUsed(): Promise<boolean>;
  openSnapshot(): Promise<InboxSnapshot>;
}
