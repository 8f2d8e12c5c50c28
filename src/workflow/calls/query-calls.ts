/**
 * QueryCalls asks the functions of runs: here if this node can run them, else on the leader, then on the other nodes that have the
 * definition.
 *
 * Invariant: an answer shows everything that was acknowledged before the question, whichever node gives it.
 */
import type { QueryRequest, RunTarget } from "../../api/service.ts";
import {
  QueryFailedError,
  UpdateRefusedError,
  WorkflowNotFoundError,
  WorkflowNotRegisteredError,
} from "../../errors/index.ts";
import { raftwork } from "../../gen/raftwork.js";
import type { RunView } from "../../machine/machine.ts";
import type { Failure } from "../../model/command.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import { failureFromWire, failureToWire } from "../../model/failure-wire.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { isPublished } from "../../model/published.ts";
import type { RunName } from "../../model/state-keys.ts";
import { bytes, choice, decodeWith, flag, name, uint64 } from "../../model/wire.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { Asked } from "../cache/run-status.ts";
import type { StateHost } from "../cache/state-host.ts";
import { asActive, EndedRuns } from "../execution/ended-runs.ts";
import type { ExecutorSettings, RunExecutor } from "../execution/executor.ts";
import { ASK_NEXT_RUN, answerQuery, type Question } from "../execution/queries.ts";
import type { Registry } from "../execution/registry.ts";
import type { RunGuard } from "../execution/run-guard.ts";
import { validateUpdate } from "../execution/updates.ts";
import { foundRun } from "./call-answers.ts";
import type { LeaderLink } from "./leader-link.ts";
import {
  decodeStats,
  encodeStats,
  encodeStatsQuestion,
  isStatsQuestion,
  type NodeStats,
  ownStats,
} from "./node-stats.ts";
import type { RunReader } from "./run-reader.ts";

/** What questions need. */
export interface QueryCallsOptions extends AskedNodesOptions {
  readonly reader: RunReader;
  readonly registry: Registry;
  readonly engine: {
    ask<T>(run: RunName, question: (executor: RunExecutor) => T): Promise<Asked<T>>;
  };
  readonly settings: ExecutorSettings;
  readonly guard: RunGuard;
  /** For the size of it. @defaultValue there is none */
  readonly dataDir?: string | undefined;
  /** The last log entry that is known here to be committed. @defaultValue what is applied */
  readonly commitIndex?: (() => Promise<number>) | undefined;
}

/** What this node can say by itself. */
type OwnAnswer = Exclude<Asked<Uint8Array>, { readonly type: "moved" }>;

/** A run that is about to continue as new has done so after this long, as a rule. */
const NEXT_RUN_MS = 2;

/** The questions to the runs of one group. */
export class QueryCalls {
  readonly #options: QueryCallsOptions;
  readonly #endedRuns: EndedRuns;
  readonly #others: AskedNodes;
  #isClosed = false;
  readonly #openedAt: number;

  constructor(options: QueryCallsOptions) {
    this.#options = options;
    this.#endedRuns = new EndedRuns(options);
    this.#others = new AskedNodes(options);
    this.#openedAt = options.scheduler.wallMs();
  }

  /**
   * Asks a run a query, and gives the encoded answer.
   *
   * @throws {WorkflowNotFoundError} @throws {WorkflowIdConflictError} @throws {HandlerNotFoundError} @throws {QueryFailedError}
   * @throws {WorkflowNotRegisteredError} when no node has the definition.
   */
  async query(target: RunTarget, request: QueryRequest, timeoutMs: number): Promise<Uint8Array> {
    const { host, scheduler } = this.#options;
    const until = scheduler.now() + timeoutMs;
    const follow = target.follow ?? target.runNumber === null;
    await host.caughtUp();
    for (;;) {
      const run = foundRun(host.machine, target);
      const leftMs = until - scheduler.now();
      const answer = await this.ask(run, { type: "query", ...request, follow }, leftMs);
      if (answer.length > 0 || leftMs <= 0 || this.#isClosed) return answer;
      await new Promise<void>((resolve) => {
        scheduler.setTimeout(resolve, NEXT_RUN_MS);
      });
    }
  }

  /** Asks a run that is known here, wherever it can be asked. */
  async ask(run: RunView, question: Question, timeoutMs: number): Promise<Uint8Array> {
    const own = await this.#ask(run, question);
    if (own.type === "answered") return own.answer;
    const others = await this.#others.ask(run, question, timeoutMs);
    if (others.type === "answered") return others.answer;
    const { workflowId, workflowName, workflowVersion } = run;
    const cause = own.blockedBy ?? others.failure;
    if (cause !== null) {
      const { type, name } = question;
      throw type === "query"
        ? new QueryFailedError({ workflowId, queryName: name, cause })
        : new UpdateRefusedError({ workflowId, updateName: name, cause });
    }
    throw new WorkflowNotRegisteredError({ name: workflowName, version: workflowVersion });
  }

  /** Answers a question of another node. @throws {MalformedBytesError} when it is none. */
  async answer(encoded: Uint8Array): Promise<Uint8Array> {
    const { host } = this.#options;
    if (isStatsQuestion(encoded)) {
      const answer = encodeStats(await this.#ownStats());
      return encodeAskAnswer({ type: "answered", answer });
    }
    const request = decodeAsk(encoded);
    try {
      await host.caughtUp();
      const own = await this.#ask(foundRun(host.machine, request), request);
      return encodeAskAnswer(own.type === "answered" ? own : { type: "unable" });
    } catch (error) {
      return encodeAskAnswer({ type: "failed", failure: failureOf(error) });
    }
  }

  /** How a node stands; null when it does not say so within `timeoutMs`. */
  async statsOf(nodeId: string, timeoutMs: number): Promise<NodeStats | null> {
    const { link, nodeId: own } = this.#options;
    if (nodeId === own) return this.#ownStats();
    try {
      const told = await link?.ask(nodeId, encodeStatsQuestion(), timeoutMs);
      const answer = told === undefined ? null : decodeAskAnswer(told);
      return answer?.type === "answered" ? decodeStats(answer.answer) : null;
    } catch {
      // It cannot be reached, or its version does not know the question.
      return null;
    }
  }

  async #ownStats(): Promise<NodeStats> {
    const { host, dataDir } = this.#options;
    const commitIndex = (await this.#options.commitIndex?.()) ?? 0;
    const { appliedIndex } = host;
    return ownStats({
      appliedIndex,
      commitIndex: Math.max(commitIndex, appliedIndex),
      openedAt: this.#openedAt,
      dataDir,
    });
  }

  /** Lets go of the functions of ended runs. */
  close(): void {
    this.#isClosed = true;
    this.#endedRuns.close();
  }

  async #ask(run: RunName, question: Question): Promise<OwnAnswer> {
    const { host, engine, scheduler } = this.#options;
    const answer = question.type === "query" ? answerQuery : validateUpdate;
    const ask = (executor: RunExecutor): Uint8Array => answer(executor, question);
    for (;;) {
      await host.loaded();
      const found = foundRun(host.machine, run);
      if (question.follow === true && found.status === "continuedAsNew") {
        return { type: "answered", answer: ASK_NEXT_RUN };
      }
      if (found.status !== "running") return this.#askEnded(found, ask);
      const asked = await engine.ask(found, ask);
      if (asked.type !== "moved") return asked;
      // What has moved it may still be at work in this turn.
      await new Promise<void>((resolve) => {
        scheduler.setImmediate(resolve);
      });
    }
  }

  async #askEnded(run: RunView, ask: (executor: RunExecutor) => Uint8Array): Promise<OwnAnswer> {
    const { registry } = this.#options;
    const definition = registry.get(run.workflowName, run.workflowVersion);
    if (definition === undefined) return { type: "unable", blockedBy: null };
    const events = (): Promise<readonly RunEvent[]> => this.#eventsBeforeEnd(run);
    return this.#endedRuns.ask({ run: asActive(run), definition, events }, ask);
  }

  /** @throws {WorkflowNotFoundError} when the run is being forgotten. */
  async #eventsBeforeEnd(run: RunView): Promise<readonly RunEvent[]> {
    const all: RunEvent[] = [];
    while (all.length < run.historyLength) {
      const { events } = await this.#options.reader.events(run, all.length);
      if (events[0]?.seq !== all.length) throw new WorkflowNotFoundError(run);
      all.push(...events);
    }
    return all.slice(0, -1);
  }
}

// AskedNodes puts questions about runs to other nodes, the leader first.
//
// Invariant: at most `ASKED_MAX` questions of this node are under way to others; the rest waits in line. A node that is asked too much at
// once would not be heard any more for what matters more.

const ASKED_MAX = 64;

/** What other nodes say together. */
type OthersAnswer =
  | { readonly type: "answered"; readonly answer: Uint8Array }
  /** None of them can run the function; `failure` is why one that has it did not answer. */
  | { readonly type: "unable"; readonly failure: Error | null };

/** What questions to other nodes need. */
interface AskedNodesOptions {
  /** This node's own: it is not asked by way of `link`. @defaultValue none: there are no others */
  readonly nodeId?: string | undefined;
  readonly host: StateHost;
  readonly scheduler: Scheduler;
  /** Null when there are no other nodes. */
  readonly link: LeaderLink | null;
}

/** The other nodes, as far as they can answer questions. */
class AskedNodes {
  readonly #options: AskedNodesOptions;
  readonly #line: (() => void)[] = [];
  #underWay = 0;

  constructor(options: AskedNodesOptions) {
    this.#options = options;
  }

  /** Asks one after the other. Rejects with what the run's handler answered if that is an error. */
  async ask(run: RunView, question: Question, timeoutMs: number): Promise<OthersAnswer> {
    const { link, scheduler } = this.#options;
    const others = link === null ? [] : this.#thatHave(run);
    const deadline = scheduler.now() + timeoutMs;
    const { workflowId, runNumber } = run;
    const encoded = encodeAsk({ ...question, workflowId, runNumber });
    let failure: Error | null = null;
    for (const [at, nodeId] of others.entries()) {
      // One that does not answer leaves time for those behind it.
      const shareMs = (): number => (deadline - scheduler.now()) / (others.length - at);
      const asked = await this.#askOne(nodeId, encoded, shareMs);
      if (asked instanceof Error) failure = asked;
      else if (asked !== null) return { type: "answered", answer: asked };
    }
    return { type: "unable", failure };
  }

  /** Null when that node cannot run the function; an error when it did not answer. */
  async #askOne(
    nodeId: string,
    encoded: Uint8Array,
    leftMs: () => number,
  ): Promise<Uint8Array | Error | null> {
    const answered = await this.#inTurn(nodeId, encoded, leftMs);
    if (answered instanceof Error) return answered;
    const answer = decodeAskAnswer(answered);
    if (answer.type === "failed") throw errorOf(answer.failure);
    return answer.type === "answered" ? answer.answer : null;
  }

  async #inTurn(
    nodeId: string,
    encoded: Uint8Array,
    leftMs: () => number,
  ): Promise<Uint8Array | Error> {
    if (this.#underWay < ASKED_MAX) this.#underWay += 1;
    else {
      // Whoever is done leaves its place to the first in line.
      await new Promise<void>((resolve) => {
        this.#line.push(resolve);
      });
    }
    try {
      const { link } = this.#options;
      return link === null
        ? new Error("there are no other nodes")
        : await link.ask(nodeId, encoded, Math.max(1, leftMs()));
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    } finally {
      const next = this.#line.shift();
      if (next === undefined) this.#underWay -= 1;
      else next();
    }
  }

  /** Nodes that have said that they have the run's definition, the leader first. */
  #thatHave({ workflowName: name, workflowVersion: version }: RunView): string[] {
    const { host, nodeId: own } = this.#options;
    const { members } = host.machine.members();
    return members
      .filter(({ nodeId }) => {
        const published = host.machine.published(nodeId)?.workflows ?? [];
        return nodeId !== own && isPublished(published, { name, version });
      })
      .toSorted((one, other) => {
        const leads = ({ replicaId }: typeof one): boolean => replicaId === host.leaderReplicaId;
        return Number(leads(other)) - Number(leads(one));
      })
      .map(({ nodeId }) => nodeId);
  }
}

// Questions to a run's function on another node, to bytes and back.

/** A question to one run. */
interface AskRequest extends RunName, Question {}

/** What a node answers. */
type AskAnswer =
  /** An encoded payload, or ASK_NEXT_RUN. */
  | { readonly type: "answered"; readonly answer: Uint8Array }
  | { readonly type: "failed"; readonly failure: Failure }
  /** It cannot run the function. */
  | { readonly type: "unable" };

const OUTCOMES: readonly AskAnswer["type"][] = ["answered", "failed", "unable"];

/** The bytes of a question. */
function encodeAsk(request: AskRequest): Uint8Array {
  const validates = request.type === "validation" ? true : null;
  const follow = request.follow === true ? true : null;
  return raftwork.AskRequest.encode({ ...request, validates, follow }).finish();
}

/** Reads a question; `input` is a view. @throws {MalformedBytesError} */
export function decodeAsk(encoded: Uint8Array): AskRequest {
  const wire = decodeWith("AskRequest", () => raftwork.AskRequest.decode(encoded));
  return {
    type: flag(wire.validates, "AskRequest.validates") ? "validation" : "query",
    workflowId: name(wire.workflowId, "AskRequest.workflowId"),
    runNumber: uint64(wire.runNumber, "AskRequest.runNumber"),
    name: name(wire.name, "AskRequest.name"),
    input: bytes(wire.input, "AskRequest.input"),
    ...(flag(wire.follow, "AskRequest.follow") ? { follow: true } : null),
  };
}

/** The bytes of an answer. */
function encodeAskAnswer(answer: AskAnswer): Uint8Array {
  return raftwork.AskAnswer.encode({
    outcome: OUTCOMES.indexOf(answer.type),
    answer: answer.type === "answered" ? answer.answer : null,
    failure: answer.type === "failed" ? failureToWire(answer.failure) : null,
  }).finish();
}

/** Reads an answer. @throws {MalformedBytesError} */
function decodeAskAnswer(encoded: Uint8Array): AskAnswer {
  const wire = decodeWith("AskAnswer", () => raftwork.AskAnswer.decode(encoded));
  const type = choice(OUTCOMES, wire.outcome, "AskAnswer.outcome");
  if (type === "answered") return { type, answer: bytes(wire.answer, "AskAnswer.answer") };
  if (type === "failed") return { type, failure: failureFromWire(wire.failure ?? {}, 0) };
  return { type };
}
