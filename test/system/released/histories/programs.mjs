/**
 * Draws the programs whose histories are recorded. The grammar is that of test/generated/programs
 * at 19fd193e, where the blocks and actions are described, with further blocks for the places where
 * replay rules differ. A recording contains its programs, so this file may change.
 */

let state = 0;

/** Returns a number from 0 to below `limit` (mulberry32). */
export function below(limit) {
  state = (state + 0x6d2b79f5) | 0;
  let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
  mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed);
  return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * limit);
}

const oneOf = (...values) => values[below(values.length)];
const maybe = (percent, ...values) => (below(100) < percent ? oneOf(...values) : undefined);
const list = (min, max, draw) => Array.from({ length: min + below(max - min + 1) }, draw);

function weighted(...choices) {
  let left = below(choices.reduce((sum, [weight]) => sum + weight, 0));
  return choices.find(([weight]) => (left -= weight) < 0)[1]();
}

function work(canUndo) {
  return {
    ms: below(100) === 0 ? 40_000 : maybe(80, 10, 100, 100, 400, 700),
    fails: maybe(16, "once", "once", "untilFork", "untilFork", "always"),
    retries: maybe(40, true),
    timeoutMs: maybe(10, 250, 2000),
    ignoresAbort: maybe(55, true),
    atMostOnce: maybe(12, true),
    queued: maybe(10, true),
    ...(canUndo && {
      undo: maybe(80, "compensate", "compensate", "addCompensation"),
      undoMs: maybe(60, 20, 200),
      undoFails: maybe(15, "once", "untilFork", "always"),
    }),
  };
}

function childOptions() {
  return {
    cancellation: maybe(25, "try", "abandon"),
    parentClosePolicy: maybe(50, "cancel", "cancel", "abandon"),
  };
}

function leaf(isInSaga) {
  return weighted(
    [40, () => ({ type: "step", ...work(isInSaga) })],
    [6, () => ({ type: "sleep", ms: oneOf(10, 150, 500) })],
    [2, () => ({ type: "throw" })],
    [6, () => ({ type: "assign" })],
    [3, () => ({ type: "condition", timeoutMs: oneOf(120, 450) })],
    [2, () => ({ type: "wait", signal: oneOf("yes", "no"), timeoutMs: oneOf(120, 450) })],
    [1, () => ({ type: "variable" })],
  );
}

function block(depth, isInSaga) {
  if (depth === 0) return leaf(isInSaga);
  const inner = () => block(depth - 1, isInSaga);
  const body = () => list(1, 2, inner);
  const branches = (type) => ({ type, direct: maybe(50, true), body: list(2, 3, inner) });
  const timeoutMs = maybe(70, 50, 120, 450);
  const cleanUp = () =>
    maybe(
      50,
      list(1, 2, () => leaf(isInSaga)),
    );
  return weighted(
    [isInSaga ? 26 : 12, () => leaf(isInSaga)],
    [isInSaga ? 4 : 14, () => ({ type: "saga", body: list(1, 3, () => block(depth - 1, true)) })],
    [2, () => ({ type: "sequence", body: list(2, 3, inner) })],
    [5, () => branches("all")],
    [2, () => branches("allSettled")],
    [3, () => branches("race")],
    [3, () => ({ type: "map", items: oneOf(2, 3), concurrency: maybe(40, 1, 2), body: body() })],
    [4, () => ({ type: "scope", timeoutMs, shield: maybe(20, true), body: body() })],
    [5, () => ({ type: "try", rethrows: maybe(40, true), body: body(), cleanUp: cleanUp() })],
    [2, () => ({ type: "listen", timeoutMs, body: body() })],
    [5, () => ({ type: "poll", afterMs: maybe(30, 50, 300), body: [inner()] })],
    [4, () => ({ type: "child", ...childOptions(), body: list(1, 2, () => block(depth - 1)) })],
    [1, () => ({ ...graph(depth - 1), ...childOptions() })],
  );
}

function graphNode(depth) {
  return {
    ...weighted(
      [6, () => ({ type: "node", ...work(true) })],
      [1, () => ({ type: "flow", body: list(1, 2, () => block(depth)) })],
    ),
    delayMs: maybe(15, 50, 300),
    priority: maybe(10, 1, 2),
    waits: maybe(15, true),
    result: maybe(30, "globalState", "globalState", "refused"),
    hasErrorEdge: maybe(25, true),
    next: depth === 0 ? undefined : list(0, 2, () => graphNode(depth - 1)),
  };
}

function graph(depth) {
  const next = list(1, 3, () => graphNode(depth));
  return { type: "graph", concurrency: maybe(25, 1, 2), long: maybe(8, true), next };
}

function workflow() {
  return {
    type: "workflow",
    continues: maybe(12, true),
    queued: maybe(10, true),
    exclusive: maybe(20, true),
    handlersAfterMs: maybe(15, 200),
    body: list(1, 3, () => block(3)),
    onDeposit: maybe(50, [block(2)]),
    onWithdraw: maybe(50, [block(2)]),
  };
}

function when() {
  return { afterCalls: maybe(60, 1, 1, 2, 3, 5), afterMs: maybe(60, 1, 2, 5, 30, 150) };
}

function action() {
  const weights = { cancel: 8, terminate: 1, pause: 2, resume: 1, crash: 4 };
  const messages = { deposit: 5, withdraw: 4, note: 3, yes: 3, no: 3 };
  const type = weighted(
    ...Object.entries({ ...weights, ...messages }).map(([name, weight]) => [weight, () => name]),
  );
  return { type, ...when(), times: maybe(40, 2, 3), downMs: maybe(50, 300, 3000) };
}

/** Actions on the first run, then up to two forks with actions on each. */
function actions() {
  const fork = () => ({ type: "fork", afterMs: maybe(70, 5, 1000), resumes: maybe(40, true) });
  return [list(0, 5, action), list(0, 2, () => [fork(), list(0, 2, action)])].flat(3);
}

/** A part and everything in it, in the order of the text. */
function flatten(part) {
  const inner = Object.values(part).filter((value) => typeof value === "object");
  return [part, ...inner.flat().flatMap(flatten)];
}

/**
 * Puts a marker before a random block, replaces that block in half of the cases, and deploys the
 * change at a random moment.
 */
function addDeployment(program) {
  const { body } = oneOf(...flatten(program.root).filter((part) => "body" in part)) ?? {};
  if (body === undefined) return;
  const at = below(body.length);
  const old = body.splice(at, below(2));
  body.splice(at, 0, { type: "patch", body: [block(1)], old });
  program.actions.splice(below(program.actions.length + 1), 0, { type: "deploy", ...when() });
}

const sleep = (ms) => ({ type: "sleep", ms });
const caught = (one, cleanUp) => ({ type: "try", body: [one], cleanUp });
const act = (type) => ({ type, afterMs: oneOf(30, 100, 200) });
const step = (options) => ({ type: "step", ms: oneOf(10, 100, 400), ...options });

/** Blocks and actions for situations that the grammar seldom draws. */
function rareSituation() {
  const undoFails = { type: "step", ms: 10, undo: "compensate", undoFails: "always" };
  const failingSaga = { type: "saga", body: [undoFails, { type: "throw" }] };
  return oneOf(
    // A message for the handler of a scope that has timed out and cleans up.
    [
      caught({ type: "listen", timeoutMs: 50, body: [caught(sleep(500), [sleep(500)])] }),
      [act("note"), act("note")],
    ],
    // A marker that is recorded some time after the event before it.
    [{ type: "patch", old: [sleep(500)], body: [{ type: "assign" }, block(1)] }, [act("deploy")]],
    // A signal for a wait whose `then` has lost a race.
    [{ type: "poll", mapsWaits: true, body: [sleep(10)] }, [act("yes"), act("no")]],
    // A compensation that fails in a map that has already failed.
    [caught({ type: "map", items: 2, body: [failingSaga] }), []],
  );
}

/** A workflow that starts with `first`, and is provoked before the random actions. */
function startingWith(first, provoking, options) {
  const root = { ...workflow(), queued: undefined, handlersAfterMs: undefined, ...options };
  root.body = [first, block(2)];
  return { root, actions: [...provoking, ...actions()] };
}

/** A graph whose failed nodes are retried and discarded, also during a pause. */
function withDeadLetters(root) {
  const steering = () =>
    oneOf(["retryNode"], ["discardNode"], ["pause", "retryNode", "discardNode", "resume"]);
  const types = [...list(1, 3, steering).flat(), oneOf("cancel", "cancel", "crash", "discardNode")];
  const provoking = types.map((type) => ({ type, afterMs: oneOf(200, 900) }));
  return { root: { ...root, deadLetters: true }, actions: [...provoking, ...actions()] };
}

/** A graph in which some nodes have a compensation and one of these results. */
function graphWith(...results) {
  const root = graph(1);
  for (const part of flatten(root)) {
    if (part.type !== "node" || below(2) === 0) continue;
    Object.assign(part, { undo: "compensate", result: oneOf(...results) });
  }
  return root;
}

/**
 * A handler that sleeps while its run continues as new, and gets a further message or a
 * cancellation.
 */
function lastHandlers() {
  const early = { type: "deposit", afterMs: 30 };
  const late = [{ type: oneOf("cancel", "deposit"), afterMs: 300 }, act("cancel")];
  const options = { continues: true, continuesLate: maybe(50, true), onDeposit: [sleep(2000)] };
  const program = startingWith(sleep(100), [early, ...late], options);
  program.root.body.pop();
  return program;
}

/**
 * A step fails until a fork repairs it, while another branch and the code after the failure call
 * further steps.
 */
function failureToRepair() {
  const later = step({ afterFailure: maybe(70, "repeat", "keep") });
  const branches = [step({ fails: "untilFork" }), { type: "sequence", body: [step(), step()] }];
  const failing = { ...caught({ type: "all", body: branches }, [later]), rethrows: true };
  return startingWith(failing, [{ type: "fork" }]);
}

/**
 * Programs for the places where replay rules 3 differ from rules 2, and for the calls that came
 * with them.
 */
function rules3Program() {
  const serve = () => ({
    type: "serve",
    timeoutMs: maybe(20, 120),
    body: [sleep(250)],
    onNote: [step({ ms: 400 })],
  });
  const shielded = () => ({ type: "scope", shield: true, body: [step({ ms: 400 }), step()] });
  const fails = () => ({
    type: "sequence",
    body: [step({ undo: "compensate" }), leaf(true), { type: "throw" }],
  });
  const saga = () => ({ type: "saga", body: [{ type: "all", body: [shielded(), fails()] }] });
  const marker = () => ({ type: "isPatched", old: [sleep(500)], body: [block(1)] });
  const early = () => ({ startsWithUpdate: true, startDelayMs: maybe(50, 200) });
  const long = () => ({ type: "sequence", body: [caught(sleep("1 second")), step()] });
  return weighted(
    [2, () => startingWith(caught(serve()), [{ ...act("note"), times: 3 }])],
    [2, () => startingWith(caught(saga()), [])],
    [2, lastHandlers],
    [2, () => ({ ...startingWith(step(), [], { handlersAfterMs: maybe(70, 200) }), ...early() })],
    [1, () => startingWith(long(), [{ type: "yes", afterMs: 2000 }])],
    [1, () => startingWith({ type: "all", body: [marker(), step()] }, [act("deploy")])],
    [2, failureToRepair],
    [2, () => ({ root: graphWith("large", "invalid"), actions: actions() })],
    [4, () => withDeadLetters(graphWith("refused", "invalid"))],
  );
}

/**
 * A graph of nodes that are registered one by one. They have no flows, error edges or
 * compensations.
 */
function registeredProgram() {
  const node = (depth) => ({
    type: "node",
    ...work(false),
    delayMs: maybe(15, 50, 300),
    priority: maybe(10, 1, 2),
    waits: maybe(40, true),
    result: maybe(30, "globalState", "globalState", "invalid"),
    next: depth === 0 ? undefined : list(0, 2, () => node(depth - 1)),
  });
  const next = list(1, 3, () => node(2));
  const root = { type: "graph", registered: true, long: maybe(8, true), next };
  return below(2) === 0 ? withDeadLetters(root) : { root, actions: actions() };
}

/** A saga that has lost a race is still open when its run continues as new. */
function sagaAtContinuation() {
  const charge = step({ ms: 10, undo: "compensate", undoMs: 200, undoFails: maybe(15, "always") });
  const saga = { type: "saga", body: [charge, leaf(true), sleep(2000)] };
  const program = startingWith({ type: "race", body: [saga, sleep(150)] }, [], { continues: true });
  program.root.body.pop();
  return program;
}

/** A flow node fails after its child has completed, and is retried. */
function retriedFlow() {
  const child = { type: "child", body: [step()] };
  const failing = step({ fails: oneOf("once", "once", "always"), hangsUp: maybe(50, true) });
  const flow = { type: "flow", body: [child, ...list(0, 1, step), failing] };
  const retry = () => ({
    type: "retryNode",
    afterMs: 1500,
    children: maybe(40, "resume", "restart"),
  });
  const root = { type: "graph", deadLetters: true, next: [flow, graphNode(0)] };
  return { root, actions: [retry(), retry(), act("discardNode"), ...actions()] };
}

/** Programs for the places where replay rules 4 differ from rules 3. */
function rules4Program() {
  const tooLarge = () =>
    caught({ type: "continueTooLarge", isLimitLow: maybe(50, true) }, [step()]);
  const sharedScopes = () => ({
    type: "sharedScopes",
    body: [step({ fails: "untilFork" })],
    cleanUp: [step({ afterFailure: maybe(70, "repeat") })],
    later: [step()],
  });
  return weighted(
    [3, sagaAtContinuation],
    [3, retriedFlow],
    [2, () => startingWith(tooLarge(), [])],
    [1, () => startingWith(sharedScopes(), [{ type: "fork" }])],
  );
}

/** Returns the steps of a program. */
function stepsOf({ root }) {
  return flatten(root).filter(({ type }) => type === "step");
}

/** Steps park, and are retried, completed, failed or given up. */
function withParkedSteps() {
  const failing = step({ fails: oneOf("once", "untilFork", "always"), undo: "compensate" });
  const beside = { type: oneOf("all", "all", "race", "sequence"), body: [failing, block(1, true)] };
  const saga = { type: "saga", body: [step({ undo: "compensate" }), beside, leaf(true)] };
  const first = oneOf(beside, saga, saga, caught({ type: "scope", timeoutMs: 1200, body: [saga] }));
  const decide = () => ({ type: oneOf("retry", "completeStep", "failStep"), afterMs: 900 });
  const giveUp = () => ({ type: oneOf("cancel", "terminate", "crash"), afterMs: 900 });
  const program = startingWith(
    first,
    list(1, 3, () => weighted([3, decide], [1, giveUp])),
  );
  for (const one of stepsOf(program)) Object.assign(one, { parks: true, hangsUp: maybe(40, true) });
  return program;
}

/** Parallel branches append to a list and replace it. */
function withAppends() {
  const change = () =>
    weighted(
      [6, () => ({ type: "append", items: maybe(40, "none", "several", "several") })],
      [1, () => caught({ type: "append", items: "refused" })],
      [2, () => ({ type: oneOf("replace", "reverse") })],
      [3, leaf],
    );
  const branch = () => ({ type: oneOf("sequence", "sequence", "all"), body: list(2, 3, change) });
  const body = [{ type: oneOf("all", "race"), body: list(2, 3, branch) }, branch()];
  return startingWith({ type: "list", body }, []);
}

/** Steps wait for the limits of their queue keys. */
function withKeyedSteps() {
  const program = startingWith({ type: "all", body: [...list(2, 4, step), block(2)] }, []);
  for (const one of stepsOf(program)) one.queueKey = oneOf("tea", "tea", "books");
  return program;
}

/** Programs for the calls that came with command level 6. */
function level6Program() {
  return weighted([3, withParkedSteps], [2, withAppends], [1, withKeyedSteps]);
}

/** Enough rows or items with a date for a lazy copy. */
const MANY = 260;

const shape = () =>
  oneOf("dated", "dated", "dated", "dated", "nested", "date", "map", "bytes", "absent", "plain");

/**
 * Returns the names of some probes of variables.mjs. A change in place is followed by those that
 * may show it.
 */
function probes() {
  const compare = () =>
    oneOf(
      "inTurn",
      "together",
      "sameRead",
      "heldBoth",
      "heldAndNew",
      "takenAndHeld",
      "takenAndNew",
      "indexOf",
    );
  const change = () =>
    oneOf(
      "changeFirst",
      "changeLast",
      "changeOlder",
      "changeTaken",
      "changeNew",
      "changeFirstTaken",
      "changeAroundRead",
    );
  const probe = () =>
    weighted(
      [8, compare],
      [4, () => oneOf("hold", "hold", "hold take", "take")],
      [4, () => `${change()} ${oneOf("show", "showNew show", `${compare()} show showNew`)}`],
      [1, change],
      [2, () => oneOf("many", "many", "most", "frozen")],
    );
  return [oneOf([], "hold", "hold take"), list(1, 4, probe)].flat().join(" ");
}

/**
 * Has the probes of a large variable start with enough reads to get lazy copies. A `set` would make
 * it small.
 */
function readLazily(reads) {
  for (const part of flatten(reads)) {
    for (const key of ["before", "pending", "after", "probes"])
      if (key in part) part[key] = `many ${part[key]} ${oneOf("frozen", "inTurn", "together")}`;
    if (part.how === "set") part.how = "setHeld";
  }
}

/**
 * A variable is assigned and appended to, also in parallel, while the function compares its reads
 * and changes them in place.
 */
function withReads() {
  const isRecord = maybe(15, true);
  const assignments = ["set", "setHeld", "update"];
  const appends = ["append", "append", "append", "append", "append", "appendHeld", "appendRefused"];
  const change = () => {
    const how = oneOf(...assignments, ...(isRecord ? [] : appends));
    const probing = { before: probes(), pending: probes(), after: probes() };
    const one = { type: "changeRead", how, shape: shape(), items: oneOf(1, 1, 2), ...probing };
    return how === "appendRefused" ? caught(one) : one;
  };
  const probe = () => ({ type: "probe", probes: probes() });
  const condition = () =>
    caught({ type: "readCondition", compares: oneOf("value", "item", "part"), timeoutMs: 120 });
  const inner = () =>
    weighted(
      [8, change],
      [3, probe],
      [2, () => ({ type: "all", body: list(2, 3, change) })],
      [2, () => ({ type: "all", body: [condition(), change(), condition()] })],
      [1, step],
    );
  const items = weighted([7, () => below(3)], [1, () => MANY]);
  const body = [...list(3, 6, inner), probe()];
  const reads = { type: "reads", shape: shape(), items, isRecord, body };
  if (items === MANY) readLazily(reads);
  const provoking = list(0, 1, () => ({ type: oneOf("crash", "cancel"), ...when() }));
  return { root: { type: "workflow", body: [reads] }, actions: [...provoking, { type: "fork" }] };
}

/**
 * A graph fans out over its rows. Its state may be large enough for lazy copies, too large to end
 * with, or continue as new.
 */
function withRows() {
  const isLimitLow = maybe(25, true);
  const root = {
    type: "graph",
    rows: isLimitLow ? 3 : oneOf(3, MANY, MANY),
    shape: shape(),
    executions: oneOf(3, 10, 10),
    result: oneOf("update", "update", "globalState", "rows"),
    changesState: maybe(40, true),
    concurrency: maybe(50, 1, 3),
    long: maybe(15, true),
    isLimitLow,
    ms: oneOf(10, 100),
    fails: maybe(25, "untilFork", "always"),
    // Otherwise the history does not say that the state was too large, and a replay has the default
    // limit.
    undo: maybe(isLimitLow ? 100 : 50, "compensate"),
  };
  // Each execution would store all rows.
  if (root.rows === MANY && root.result === "rows") root.executions = 3;
  const provoking = list(0, 1, () => ({ type: oneOf("crash", "cancel", "terminate"), ...when() }));
  return { root, actions: [...provoking, { type: "fork", cancelled: maybe(30, true) }] };
}

/** Signals wait in a run until it continues as new, and more arrive in the next one. */
function withBacklog() {
  const options = { pilesUp: maybe(40, true), savesHistory: maybe(30, true), long: true };
  const root = {
    type: "workflow",
    continues: true,
    body: [caught({ type: "backlog", ...options })],
  };
  const jobs = (...times) => ({ type: "job", afterMs: 60, times: oneOf(...times) });
  return { root, actions: [jobs(100, 150), ...list(0, 2, () => jobs(20, 60))] };
}

/** A run is cancelled before it has a handler for the update of its start, and is forked. */
function updateWithoutHandler() {
  const provoking = [{ type: "cancel", afterMs: 30 }, { type: "fork" }, act("withdraw")];
  return { ...startingWith(step(), provoking, { computesForMs: 200 }), startsWithUpdate: true };
}

/**
 * A saga is terminated or times out, or has a result that cannot be stored. A fork finishes or
 * undoes it.
 */
function cutOffSaga() {
  const undone = () => step({ undo: "compensate", undoMs: 20 });
  const second = weighted([3, undone], [1, () => ({ type: "unstorable", parks: maybe(40, true) })]);
  const saga = { type: "saga", body: [undone(), second, block(1, true), sleep(500)] };
  const runTimeoutMs = maybe(25, 150, 600);
  const fork = { type: "fork", cancelled: maybe(70, true) };
  const provoking = runTimeoutMs ? [fork] : [act("terminate"), fork];
  return { ...startingWith(saga, provoking), runTimeoutMs };
}

/**
 * Programs for the places where replay rules 5 differ from rules 4, and for the calls that came
 * with command level 7.
 */
function rules5Program() {
  const method = () => oneOf("step", "sleep", "scope", "now");
  return weighted(
    [24, withReads],
    [6, withRows],
    [2, withBacklog],
    [2, () => startingWith(caught({ type: "destructure", method: method() }, [step()]), [])],
    [2, updateWithoutHandler],
    [4, cutOffSaga],
  );
}

/** Holds one or two resources around `body`. Their disposals are steps, which may be shielded. */
function using(...body) {
  const disposal = weighted(
    [6, () => step({ ms: 10 })],
    [1, () => step({ ms: 10, fails: "always" })],
    [1, () => ({ type: "scope", shield: true, body: [step()] })],
  );
  const inner = below(4) === 0 ? [using(...body)] : body;
  return { type: "using", body: inner, disposal: [disposal] };
}

/** A scope times out while its function or its handler holds a resource. */
function disposalAtTimeout() {
  const scope = oneOf(
    { type: "scope", body: [using(sleep(500))] },
    { type: "serve", body: [sleep(500)], onNote: [using(sleep(500))] },
  );
  const body = [{ ...scope, timeoutMs: 250 }];
  const first = { type: "catchTimeout", body, onTimeout: [step()], onError: [step()] };
  return startingWith(first, [act("note")]);
}

/** A run is cancelled while its function, its saga or its handler holds a resource. */
function disposalAtCancel() {
  const held = () => using(sleep(2000));
  const saga = { type: "saga", body: [step({ ms: 10, undo: "compensate" }), held()] };
  const provoking = [{ type: "deposit", afterMs: 30 }, act("cancel")];
  const first = oneOf(held(), saga, caught(sleep(2000), [step()]));
  return startingWith(first, provoking, { onDeposit: maybe(60, [held()]) });
}

/**
 * A saga holds a resource when its run is cut off or a branch beside it fails. A fork undoes it.
 */
function disposalInFork() {
  const saga = { type: "saga", body: [step({ ms: 10, undo: "compensate" }), using(sleep(2000))] };
  const failing = step({ ms: 400, fails: "untilFork" });
  const fork = { type: "fork", cancelled: maybe(50, true) };
  const provoking = oneOf([fork], [act("terminate"), fork]);
  return startingWith({ type: "all", body: [saga, failing] }, provoking);
}

/**
 * A flow node throws the GraphLimitError of a child graph. Its own graph has an error edge or keeps
 * dead letters, and may reach its own limit too.
 */
function limitOfChildGraph() {
  const node = (next) => ({ type: "node", ms: 10, undo: maybe(50, "compensate"), next });
  const child = { type: "graph", executionsMax: 1, next: [node([node()])] };
  const hasErrorEdge = maybe(60, true);
  const flow = { type: "flow", hasErrorEdge, body: [{ type: "throwCause", body: [child] }] };
  const root = { type: "graph", executionsMax: maybe(25, 2, 3), next: [flow, graphNode(1)] };
  return hasErrorEdge ? { root, actions: actions() } : withDeadLetters(root);
}

/** The function returns or fails while a child, which is in a saga, or a step is still open. */
function openAtEnd() {
  const saga = { type: "saga", body: [step({ ms: 10, undo: "compensate" }), sleep(2000)] };
  const child = () => ({ type: "child", ...childOptions(), body: [structuredClone(saga)] });
  const open = oneOf(
    { type: "startChild", body: [child()] },
    { type: "unawaited", body: [child()] },
    { type: "unawaited", body: [child(), step({ ms: 400 })] },
  );
  const last = oneOf([], [sleep(150)], [sleep(150)], [sleep(150), { type: "throw" }]);
  return { root: { type: "workflow", body: [step(), open, ...last] }, actions: actions() };
}

/** Two waits for one signal are open together, because the first has lost a race or on purpose. */
function waitsOfOneName() {
  const wait = (timeoutMs) => ({ type: "wait", signal: "yes", timeoutMs });
  const lost = { type: "race", body: [wait(), sleep(10)] };
  const first = oneOf(
    { type: "sequence", body: [lost, wait(450)] },
    { type: "all", direct: maybe(50, true), body: [wait(450), wait(450)] },
  );
  return startingWith(caught(first), [{ ...act("yes"), times: oneOf(1, 2) }]);
}

/** Parallel nodes of a graph write one key, which has no reducer. */
function writesToOneKey() {
  const writer = () => ({
    type: "node",
    ms: oneOf(10, 100, 400),
    undo: maybe(30, "compensate"),
    result: "oneKey",
    next: list(0, 1, () => graphNode(0)),
  });
  const root = { type: "graph", next: list(2, 5, writer) };
  return { root, actions: maybe(50, actions()) ?? [] };
}

/** The function changes a date of a variable in place, and stores what a later read shows. */
function dateChangedInPlace() {
  const change = oneOf("changeNew", "hold changeFirst", "hold take changeTaken");
  const probe = (names) => ({ type: "probe", probes: names });
  const body = [probe(change), step(), probe("show showNew")];
  const reads = { type: "reads", shape: oneOf("date", "dated", "nested"), items: 2, body };
  return startingWith(reads, []);
}

/**
 * Programs for the places where replay rules 6 differ from rules 5, and for doubtful code that both
 * accept. A run that has such code in its past must continue, even if new runs are refused it.
 */
function rules6Program() {
  return weighted(
    [4, disposalAtTimeout],
    [3, disposalAtCancel],
    [2, disposalInFork],
    [3, limitOfChildGraph],
    [3, openAtEnd],
    [2, waitsOfOneName],
    [2, writesToOneKey],
    [1, dateChangedInPlace],
  );
}

/**
 * Returns the program of a seed. Each part of its root has a unique `name`. From seed 1001 on, a
 * workflow starts with a rare situation; from 2001 on, programs are about replay rules 3; from 3001
 * on, they are graphs of registered nodes; from 4001 on, they are about replay rules 4; from 5001
 * on, they have parked steps, appends and keyed steps; from 6001 on, they are about replay rules 5;
 * from 7001 on, they are about replay rules 6.
 */
export function programOf(seed) {
  state = Math.imul(seed, 0x9e3779b1);
  const draw = [
    generalProgram,
    generalProgram,
    rules3Program,
    registeredProgram,
    rules4Program,
    level6Program,
    rules5Program,
    rules6Program,
  ];
  const program = draw[Math.floor((seed - 1) / 1000)](seed);
  for (const [at, part] of flatten(program.root).entries()) part.name = `${part.type}${at}`;
  return JSON.parse(JSON.stringify(program));
}

function generalProgram(seed) {
  const program = {
    startDelayMs: maybe(8, 200),
    runTimeoutMs: maybe(4, 150, 600),
    root: weighted([16, workflow], [4, () => graph(2)]),
    actions: actions(),
  };
  if (program.startDelayMs) program.actions.unshift({ type: "withdraw", times: 2 });
  if (below(100) < 37) addDeployment(program);
  if (seed > 1000 && program.root.type === "workflow") {
    const [first, provoking] = rareSituation();
    program.root.body.unshift(first);
    program.actions.unshift(...provoking);
  }
  return program;
}
