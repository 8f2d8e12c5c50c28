/** Planted bugs in the safeguards by which the inbox delivers each row once and in order. */
import { type Mutant, mutant } from "./mutant.ts";

const BULKS = "src/postgres/inbox/inbox-bulks.ts";
const CALL = "src/postgres/inbox/inbox-call.ts";
const DRAIN = "src/postgres/inbox/inbox-drain.ts";
const TABLE = "src/postgres/inbox/inbox-table.ts";

const named = (name: string) => ({ file: "test/postgres/inbox/inbox-safeguards", name });
const shared = (name: string) => ({ file: "test/postgres/inbox/inbox-shared-database", name });

export const INBOX_MUTANTS: readonly Mutant[] = [
  mutant("inbox: no request id", "the next leader repeats a start", {
    file: CALL,
    original: "requestId: requestIdOf(row),",
    replacement: "",
    test: named("if the delete hangs for longer than request ids live, and the leader dies"),
  }),
  mutant("inbox: random workflow id", "a start without an id runs twice", {
    file: CALL,
    original: "?? row.requestId,",
    replacement: "?? crypto.randomUUID(),",
    test: named("if the delete hangs for longer than request ids live, and the leader dies"),
  }),
  mutant("inbox: request id kept", "a row gets its first refusal at every try", {
    file: TABLE,
    original: "request_id = gen_random_uuid(),",
    replacement: "",
    test: named("while the history is full, without holding up retention"),
  }),
  mutant("inbox: no mark", "the next leader lets request ids expire", {
    file: TABLE,
    original: "coalesce(taken_at, $2)",
    replacement: "nullif($2::bigint, $2)",
    test: named("if the next leader cannot read the marks, and then cannot delete"),
  }),
  mutant("inbox: mark renewed", "the ids of the first delivery expire", {
    file: TABLE,
    original: "coalesce(taken_at, $2)",
    replacement: "$2",
    test: named("if the next leader cannot read the marks, and then cannot delete"),
  }),
  mutant("inbox: own mark ignored", "request ids expire while the table is locked", {
    file: DRAIN,
    original: "Math.min(this.takenAt, machineTime)",
    replacement: "Infinity",
    test: named("if the delete hangs for longer than request ids live, and the leader dies"),
  }),
  mutant("inbox: expiry before the marks", "a new leader lets request ids expire", {
    file: DRAIN,
    original: "  takenAt = 0;",
    replacement: "  takenAt = Infinity;",
    test: named("if the next leader cannot read the marks, and then cannot delete"),
  }),
  mutant("inbox: marks of an earlier term", "a returning leader lets request ids expire", {
    file: DRAIN,
    original: "this.#current?.isCurrent === true ?",
    replacement: "this.#current ?",
    test: named("if a node leads again while a statement of its earlier term hangs"),
  }),
  mutant("inbox: mark never released", "no request id expires any more", {
    file: DRAIN,
    original: "= takenAt ?? Infinity",
    replacement: "= takenAt ?? this.takenAt",
    test: named("if the delete hangs for longer than request ids live, and the leader dies"),
  }),
  mutant("inbox: call follows the leader", "a resumed node forwards an old batch", {
    file: "src/engine/calls/proposed-call.ts",
    original: "(this.#term ?? term) !== term",
    replacement: "false",
    test: named("if a leader that has taken it is frozen for longer than request ids live"),
  }),
  mutant("inbox: proposal times out", "a slow call is repeated with a new id", {
    file: "src/engine/calls/call-context.ts",
    original: "term === undefined ? bounds",
    replacement: "true ? bounds",
    test: named("if its commit takes minutes"),
  }),
  mutant("inbox: put back after the term", "a call with an unknown outcome gets a new id", {
    file: DRAIN,
    original: "if (!this.isCurrent) return null;",
    replacement: "",
    test: named("if the leader closes without knowing that its call has committed"),
  }),
  mutant("inbox: take in any term", "a former leader refuses a delivered row", {
    file: TABLE,
    original: "$1 = (select term",
    replacement: "$1 <= (select term",
    test: named("by the late %s of a former leader with a stricter schema"),
  }),
  mutant("inbox: take from a later leader", "two leaders own one row", {
    file: TABLE,
    original: "(term <= $1 or",
    replacement: "(true or",
    test: named("a take leaves a row to a later leader that takes it while the statement runs"),
  }),
  mutant("inbox: put back in any term", "a delivered row is refused", {
    file: TABLE,
    original: '"term = $1 and',
    replacement: '"term >= $1 and',
    test: named("by the late %s of a former leader with a stricter schema"),
  }),
  mutant("inbox: put back twice", "a repeated statement refuses a waiting row", {
    file: TABLE,
    original: "$3::jsonb ? request_id::text",
    replacement: "true",
    test: named("if each statement is executed twice"),
  }),
  mutant("inbox: no look-up", "other code refuses a delivered row", {
    file: DRAIN,
    original: "isDelivered(row, call, this.#parts)",
    replacement: "false",
    test: named("by a next leader with $code"),
  }),
  mutant("inbox: only the signalId", "a signal reaches two runs", {
    file: "src/engine/calls/run-calls.ts",
    original: "keepId && bounds.term",
    replacement: "false && bounds.term",
    test: named("if another caller replaces the run, which releases its signalId"),
  }),
  mutant("inbox: signalId dropped", "a repeated signal arrives twice", {
    file: CALL,
    original: "signalRequest(signal,",
    replacement: "signalRequest({ ...signal, signalId: undefined },",
    test: named("if another row has the same signalId"),
  }),
  mutant("inbox: hold ignored", "a copy delivers the original's rows", {
    file: DRAIN,
    original: "group.hold !== null",
    replacement: "false",
    test: { file: "test/postgres/inbox/inbox", name: "in a held copy is delivered at the release" },
  }),
  mutant("inbox: busy key ignored", "a signal overtakes its start", {
    file: DRAIN,
    original: "busy.has(key) ? 0",
    replacement: "false ? 0",
    test: named("behind a start that waits for an ending run, while other ids pass"),
  }),
  mutant("inbox: waiting row ignored", "a later batch overtakes a row", {
    file: DRAIN,
    original: "(waiting.get(key) ?? Infinity)",
    replacement: "Infinity",
    test: named("while its workflow is missing"),
  }),
  mutant("inbox: batch not blocked", "a row overtakes one of its batch", {
    file: DRAIN,
    original: "if (isBlocked || ",
    replacement: "if (",
    test: named("while its workflow is missing"),
  }),
  mutant("inbox: refusal not recorded first", "a refused signal reaches a later run", {
    file: DRAIN,
    original: "if (isRefused)",
    replacement: "if (false)",
    test: named("by the late %s of a former leader with a stricter schema"),
  }),
  mutant("inbox: waiting cancel ignored", "a cancel never ends a run whose history is full", {
    file: DRAIN,
    original: "cancels.get(key) ?? 0",
    replacement: "0",
    test: named("for a full history passes more of them than stop waiting at a time"),
  }),
  mutant("inbox: timers first", "an order that was paid during an outage times out", {
    file: DRAIN,
    original: "isFirst || (readyMs ?? 0) > BACKLOG_MS",
    replacement: "false",
    test: named("comes first although $during until after it"),
  }),
  mutant("inbox: interruptions not counted", "one row crashes every leader", {
    file: TABLE,
    original: "taken_at is not null and term <> $1",
    replacement: "false",
    test: named("kills every leader is refused, and its neighbours are not"),
  }),
  mutant("inbox: next row not woken", "each row waits for a minute", {
    file: DRAIN,
    original: "      this.#settledKeys.add(key);",
    replacement: "",
    test: named("while its workflow is missing"),
  }),
  mutant("inbox: first rows not woken", "a row waits for one that is gone", {
    file: DRAIN,
    original: "await table.wakeFirsts()",
    replacement: "[]",
    test: named("if the leader dies after deleting its predecessor"),
  }),
  mutant("inbox: deleted by its id", "a row that reuses the id is lost", {
    file: TABLE,
    original: '(select unnest($2::uuid[]))) is true"',
    replacement: '(select unnest($2::uuid[]))) is not null"',
    test: named("if the table is truncated during a delivery, so that the row gets a used id"),
  }),
  mutant("inbox: locked row ignored", "a row overtakes one that is locked", {
    file: DRAIN,
    original: "if (key !== null) waiting.set(",
    replacement: "if (false) waiting.set(",
    test: shared("if it is $state, and its deletion ends with $end"),
  }),
  mutant("inbox: bulk not searched", "a signal overtakes its start in a bulk", {
    file: BULKS,
    original: "free.delete(id)",
    replacement: "void id",
    test: shared("other rows pass in their order, unless the bulk has their workflow id"),
  }),
];
