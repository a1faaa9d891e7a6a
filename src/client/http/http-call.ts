/** One call over HTTP, with all its attempts. The README of `client` explains the rules. */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { usualSearchOptions } from "../../definition/calling/call-options.ts";
import type { HandleCall } from "../../definition/calling/handle.ts";
import type { Reply } from "../../definition/calling/reply.ts";
import { LatticeError, refusalCodes, withDetails } from "../../model/error.ts";
import { callId, entityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { isReading } from "../../model/readings.ts";
import { nextHybridTime } from "../../model/time.ts";
import { checkValue } from "../../model/value-check.ts";
import { pause } from "../../platform/pause.ts";
import type { Timer } from "../../platform/platform.ts";
import type { AttemptFailure } from "../../routing/call-engine.ts";
import { noProgress, type CallProgress, type Decision } from "../../routing/retry-policy.ts";
import type { CallTerms, HttpAttempt, HttpOutcome } from "../../wire/http-call.ts";
import { replyFlags, type FailureMessage, type ReplyMessage } from "../../wire/messages.ts";
import {
  cancelledError,
  dataOf,
  deadlineError,
  failureError,
  linkError,
  type FailedCall,
} from "../call-errors.ts";
import { encodeInput } from "../call-preparation.ts";
import type { Sender } from "./exchange.ts";
import { callIdOf, nonce, randomId, type KnownCluster, type Lane } from "./known-cluster.ts";
import { OpenRequests, smallRequestBytesMax, timers, type OpenRequest } from "./open-requests.ts";
import type { Exchange, Unanswered } from "./responses.ts";

/** A call that finds every node down gives up after this long, unless it was told how long to wait. */
const unreachableMs = 5_000;
/** A request that breaks off after this long has probably reached a node. */
const heldMs = 500;

/** A failed attempt, with the error of the call if no other attempt follows. */
interface Failure extends AttemptFailure {
  readonly error: () => LatticeError;
  /** Whether only this request was turned away, which says nothing about the others. */
  readonly isRefusal?: boolean;
}

interface Asking {
  readonly kind: CallTerms["kind"];
  readonly takesSample?: boolean;
  /** Whether to send a probe without the input, which only learns the terms. */
  readonly isProbe?: boolean;
}

export class HttpCall implements FailedCall {
  readonly request: HandleCall;
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly entityName: string;
  /** The user as whom a node has answered. */
  principal = "";
  readonly #cluster: KnownCluster;
  readonly #input: Uint8Array;
  readonly #startedAt = performance.now();
  /** Ends all requests. If the deadline or the caller's signal aborts it, the reason is the call's error. */
  readonly #stop = new AbortController();
  /** The nodes that were tried since the last back-off. */
  readonly #tried = new Set<string>();
  /** When each address that has turned the call away may be asked again: for a misfit, never. */
  readonly #restsUntil = new Map<string, number>();
  readonly #requests: OpenRequests;
  /** How many requests may take or have taken effect, including those that are unanswered. */
  #doubtCount = 0;
  /** The handler's failure, as told to a silent request. It ends the call once no doubt is left. */
  #failure: FailureMessage | undefined;
  /** Ends the call with the answer to a silent request. */
  #answerLate: ((answer: ReplyMessage | FailureMessage) => void) | undefined;
  #terms: CallTerms;
  /** Whether a node has told the terms. */
  #knowsTerms: boolean;
  #progress: CallProgress;
  #deadline: Timer | undefined;
  #lane: Lane | undefined;
  #endsAt = 0;
  #age = { ageTime: 0, ageId: nonce() };
  /** The request that is under way. */
  #open: OpenRequest | undefined;
  #wasReached = false;
  #giveUpAt: number | undefined;
  /** The latest time within the deadline that a `Retry-After` has named. */
  #invitedAt = -Infinity;
  #problem = "";

  constructor(cluster: KnownCluster, request: HandleCall) {
    this.request = request;
    this.functionName = request.functionName;
    this.key = request.key;
    this.operation = request.operation;
    this.entityName = entityName(this.functionName, this.key);
    this.#cluster = cluster;
    this.#input = encodeInput({ name: this.functionName }, this.operation, request.input);
    this.#requests = new OpenRequests(cluster, this, this.#stop.signal);
    const terms = cluster.termsOf(request);
    this.#knowsTerms = terms !== undefined;
    this.#terms = terms ?? assumedTerms(request);
    this.#progress = noProgress({ ...flagsOf(this.#terms), whenSplit: "refuse" });
  }

  get isQuery(): boolean {
    return this.#progress.isQuery;
  }

  get wasSent(): boolean {
    return this.#progress.mayHaveRun || this.#doubtCount > 0;
  }

  get totalMs(): number {
    const { deadlineMs } = this.#terms;
    const { timeoutMs = deadlineMs } = this.request.options;
    return this.#knowsTerms ? Math.min(timeoutMs, deadlineMs) : timeoutMs;
  }

  get callId(): string | undefined {
    if (this.#lane !== undefined) return callIdOf(this.#lane);
    const { idempotencyKey } = this.request.options;
    return idempotencyKey === undefined || this.isQuery ? undefined : callId(idempotencyKey, 0);
  }

  attemptsSoFar(): CallProgress {
    return this.#progress;
  }

  get #remainingMs(): number {
    return this.#startedAt + this.totalMs - performance.now();
  }

  /** Whether the caller has said how long it will wait, or can end the wait by itself. */
  get #hasOwnLimit(): boolean {
    const { options } = this.request;
    return options !== usualSearchOptions && (options.timeoutMs ?? options.signal) !== undefined;
  }

  /** @param prepare is called once, so all attempts carry the same credentials */
  async run(prepare: () => Promise<Sender>): Promise<unknown> {
    const { signal } = this.request.options;
    if (signal?.aborted === true)
      throw cancelledError(this, "its signal was aborted before it was sent", signal.reason);
    const cancel = (): void =>
      this.#stop.abort(cancelledError(this, "its signal was aborted", signal?.reason));
    signal?.addEventListener("abort", cancel);
    this.#setDeadline();
    this.#cluster.budget.earn();
    try {
      const sender = await this.#unlessStopped(prepare());
      const answer = await new Promise<ReplyMessage | FailureMessage>((resolve, reject) => {
        this.#answerLate = (late) => {
          resolve(late);
          this.#stop.abort();
        };
        this.#retrying(sender).then(resolve, reject);
      });
      if (answer.type === "failure") throw failureError(this, answer);
      return this.#resultOf(answer);
    } catch (error) {
      // The handler may still be running, and the lane's next call would end its nested calls.
      if (error instanceof LatticeError && error.indeterminate) this.#lane = undefined;
      throw error;
    } finally {
      if (this.#requests.mayLinger) this.#stop.abort();
      this.#deadline?.cancel();
      signal?.removeEventListener("abort", cancel);
      if (this.#lane !== undefined) this.#cluster.freeLane(this.#lane);
    }
  }

  #setDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = timers.after(Math.max(0, this.#remainingMs), () => this.#expire());
  }

  #expire(): void {
    if (this.#open?.isAlive === false) this.#cluster.failed(this.#open.node);
    this.#cluster.forgetTerms(this.request);
    this.#stop.abort(deadlineError(this, this.#open?.node ?? "", this.#problem));
  }

  /** Gives the other requests a moment to be answered, so that a failure need not be indeterminate. */
  #grace(): Promise<void> {
    const graceMs = Math.min(this.#requests.firstPatienceMs, this.#remainingMs / 2);
    return pause(timers, graceMs, this.#stop.signal);
  }

  /** Waits for work that may not heed a signal, such as a user's `auth` or `fetch`. */
  #unlessStopped<T>(work: Promise<T>): Promise<T> {
    const { signal } = this.#stop;
    return new Promise((resolve, reject) => {
      const stop = (): void => reject(signal.reason as LatticeError);
      if (signal.aborted) stop();
      signal.addEventListener("abort", stop);
      void work.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop));
    });
  }

  async #retrying(sender: Sender): Promise<ReplyMessage> {
    const cluster = this.#cluster;
    let node = cluster.choose(this.#tried);
    let told: Failure | undefined;
    while (true) {
      this.#tried.add(node);
      const end = await this.#attempt(sender, node);
      if (!("error" in end)) return end;
      // What a node has said explains more than that another one is down.
      if (end.code !== "not_sent") told = end;
      const decision = this.#decide(end);
      if (decision.type === "settle") {
        await this.#hearOthers(end);
        throw (told ?? end).error();
      }
      if (decision.type === "wait") {
        await pause(timers, decision.delayMs, this.#stop.signal);
        this.#tried.clear();
        // A timer may fire a little early, so the first to end its rest counts as rested.
        const restedAt = Math.max(performance.now(), this.#firstRestEndsAt);
        for (const [one, until] of this.#restsUntil) if (until > restedAt) this.#tried.add(one);
      }
      if (decision.type !== "agree") node = cluster.choose(this.#tried);
    }
  }

  /** Lets the silent requests have their say, before the call ends with this failure. */
  async #hearOthers(end: Failure): Promise<void> {
    // That a copy was turned away must not fail a call that is only slow.
    if (isPassing(end)) await this.#unlessStopped(this.#requests.untilEnded());
    else if (this.#requests.hasSilent && this.#progress.mayHaveRun)
      await Promise.race([this.#requests.untilEnded(), this.#grace()]);
  }

  get #firstRestEndsAt(): number {
    return Math.min(...this.#cluster.nodes.map((node) => this.#restsUntil.get(node) ?? 0));
  }

  #decide(end: Failure): Decision {
    const now = performance.now();
    // A proxy may have worked on the request for long before it reports the first failure.
    this.#giveUpAt ??= (end.code === "not_sent" ? this.#startedAt : now) + unreachableMs;
    // The node that has broken off a call may be restarting, and then tells what became of it.
    const mayRestart = end.code === "not_sent" && this.#progress.mayHaveRun;
    const isPatient = this.#hasOwnLimit || this.#wasReached || mayRestart;
    const giveUpAt = Math.max(this.#giveUpAt, this.#invitedAt + unreachableMs);
    return this.#cluster.policy.decide(this.#progress, {
      ...end,
      othersLeft: this.#tried.size < this.#cluster.nodes.length,
      remainingMs: Math.min(this.#remainingMs, isPatient ? Infinity : giveUpAt - now),
    });
  }

  /** Sends the first request of an attempt. It runs nothing if the terms or the node need checking. */
  #begin(sender: Sender, node: string): Promise<Exchange> {
    // A call that cannot be repeated first makes sure of its node.
    const isRisky = this.#terms.kind === "stateless" && !this.#cluster.isUp(node);
    // A large input would be uploaded twice if the request that carries it runs nothing.
    const isProbe = (isRisky || !this.#knowsTerms) && this.#input.length > smallRequestBytesMax;
    if (isProbe) return this.#request(sender, node, { kind: "query", isProbe });
    return this.#send(sender, node, isRisky ? "query" : this.#terms.kind);
  }

  async #attempt(sender: Sender, node: string): Promise<ReplyMessage | Failure> {
    let got = await this.#begin(sender, node);
    if (got.type === "outcome" && got.outcome.answer === undefined)
      got = await this.#send(sender, node, this.#terms.kind);
    if (got.type === "refused") return this.#refusal(got.error, got.isByProxy);
    if (got.type !== "outcome") return this.#unanswered(node, got);
    const { answer } = got.outcome;
    if (answer === undefined)
      return this.#unanswered(node, { type: "not_sent", problem: "its functions change" });
    if (answer.type === "reply") return answer;
    const data = dataOf(answer);
    if (answer.code === "late") {
      this.#cluster.time.learn(data as number);
      this.#endsAt = 0;
    }
    this.#problem = answer.message;
    return { ...answer, data, error: () => failureError(this, answer) };
  }

  #refusal(refusal: LatticeError, isByProxy = false): Failure {
    const { retryAfterMs = 0 } = refusal;
    // The retry budget protects nodes. It would fail calls that a proxy has only asked to wait.
    const isAwaited =
      isByProxy && refusal.code === "overloaded" && (retryAfterMs > 0 || this.#hasOwnLimit);
    const error = () => withDetails(refusal, { indeterminate: this.wasSent });
    return {
      code: isAwaited ? "not_sent" : refusal.code,
      retryAfterMs,
      indeterminate: false,
      error,
      isRefusal: true,
    };
  }

  #unanswered(node: string, got: Unanswered): Failure {
    this.#cluster.failed(node);
    this.#problem = `${node}: ${got.problem}`;
    const now = performance.now();
    const restMs = got.type === "misfit" ? Infinity : got.retryAfterMs;
    if (restMs !== undefined) {
      this.#restsUntil.set(node, now + restMs);
      if (restMs < this.#remainingMs) this.#invitedAt = Math.max(this.#invitedAt, now + restMs);
    }
    const retryAfterMs = Math.max(0, Math.ceil(this.#firstRestEndsAt - now));
    if (got.type === "misfit" && retryAfterMs === Infinity) {
      const message = `no node serves latticework/http (${this.#problem}); ${got.advice}`;
      return this.#refusal(new LatticeError("incompatible", message));
    }
    const code = got.type === "misfit" ? "not_sent" : got.type;
    const details = { retryAfterMs: retryAfterMs || undefined };
    const error = () => withDetails(linkError(this, code, this.#problem), details);
    return { code, retryAfterMs, indeterminate: false, error };
  }

  async #send(sender: Sender, node: string, kind: CallTerms["kind"]): Promise<Exchange> {
    const got = await this.#request(sender, node, { kind, takesSample: this.#requests.hasSilent });
    const isSample = got.type === "outcome" && got.outcome.sample !== undefined;
    return isSample ? this.#request(sender, node, { kind }) : got;
  }

  /** Sends one request. One that may be repeated counts as lost as soon as it is silent for too long. */
  async #request(sender: Sender, node: string, asking: Asking): Promise<Exchange> {
    const { kind } = asking;
    if (this.#requests.isDownloading) await this.#requests.untilDownloaded();
    if (this.#remainingMs <= 0) this.#expire();
    this.#stop.signal.throwIfAborted();
    const sentAt = performance.now();
    const body = asking.isProbe === true ? this.probeOf(0) : this.#bodyOf(asking);
    const open: OpenRequest = { sender, node, body, sentAt, isAlive: false };
    this.#open = open;
    try {
      const got = await this.#unlessStopped(this.#exchange(open, kind));
      if (got === undefined) {
        this.#wasReached = true;
        return { type: kind === "query" ? "not_sent" : "link_lost", problem: "it does not answer" };
      }
      if (got.type === "outcome") this.#learn(node, got.outcome);
      this.#wasReached ||= showsCluster(got, open);
      return got.type === "link_lost" && kind === "query" ? { ...got, type: "not_sent" } : got;
    } finally {
      this.#open = undefined;
    }
  }

  /** Resolves with `undefined` if the request falls silent. Its answer may then still end the call. */
  #exchange(open: OpenRequest, kind: CallTerms["kind"]): Promise<Exchange | undefined> {
    // Nodes record the failure of a retry. After that of a first attempt, a copy may still succeed.
    const isRetry = this.#progress.mayHaveRun;
    if (kind !== "query") this.#doubtCount += 1;
    const answer = this.#requests.send(open).then((got) => {
      if (kind !== "query" && hasHadNoEffect(got)) this.#liftDoubt();
      return got;
    });
    if (kind === "stateless") return answer;
    return this.#requests.unlessSilent(open, answer, (got) => {
      if (got.type === "outcome" && kind === this.#terms.kind && !this.#stop.signal.aborted)
        this.#heardLate(open.node, got.outcome, isRetry);
    });
  }

  #liftDoubt(): void {
    if (--this.#doubtCount > 0) return;
    this.#progress.mayHaveRun = false;
    if (this.#failure !== undefined) this.#answerLate!(this.#failure);
  }

  #heardLate(node: string, outcome: HttpOutcome, isRetry: boolean): void {
    const { answer } = outcome;
    if (answer === undefined) return;
    this.#progress.mayHaveBegun = true;
    if (answer.type === "failure" && !isOfHandler(answer)) return;
    this.#learn(node, outcome);
    this.#cluster.noteSlowness();
    if (answer.type === "reply" || this.#doubtCount === 0) return this.#answerLate!(answer);
    this.#failure = answer;
    if (isRetry) void this.#grace().then(() => this.#answerLate!(answer));
  }

  #learn(node: string, outcome: HttpOutcome): void {
    const { terms } = outcome;
    this.#cluster.answered(node, this.request, outcome);
    if (this.#progress.mayHaveRun && terms.kind !== "protected")
      throw linkError(this, "link_lost", "its function has changed since");
    const { whenSplit = outcome.whenSplit } = this.request.options;
    this.principal = outcome.principal;
    this.#terms = terms;
    this.#knowsTerms = true;
    this.#progress = { ...this.#progress, ...flagsOf(terms), whenSplit };
    if (outcome.answer !== undefined) return;
    this.#setDeadline();
    // What an earlier attempt has done is remembered only until the end that it stated.
    if (!this.#progress.mayHaveRun && !this.#progress.mayHaveBegun) this.#endsAt = 0;
  }

  probeOf(inputBytes: number): Uint8Array {
    return this.#bodyOf({ kind: "probe" }, this.#input.subarray(0, inputBytes));
  }

  #bodyOf(
    { kind, takesSample }: Pick<HttpAttempt, "kind" | "takesSample">,
    input = this.#input,
  ): Uint8Array {
    const { acks, whenSplit, readFrom, idempotencyKey, traceparent } = this.request.options;
    const { time } = this.#cluster;
    if (kind === "protected") {
      if (idempotencyKey === undefined) this.#lane ??= this.#cluster.takeLane();
      this.#endsAt ||= time.at(this.#startedAt + this.totalMs);
    }
    // The older call wins a conflict, so all attempts have the age of the call's start.
    if (this.#progress.keepsAge && this.#age.ageTime === 0)
      this.#age = { ageTime: nextHybridTime(0, time.at(this.#startedAt)), ageId: randomId() };
    const attempt: HttpAttempt = {
      kind,
      deadlineMs: this.#terms.deadlineMs,
      functionName: this.functionName,
      key: this.key,
      operation: this.operation,
      input,
      options: { acks, whenSplit, readFrom, idempotencyKey, traceparent },
      timeoutMs: Math.max(1, Math.ceil(this.#remainingMs)),
      ...(this.#lane ?? { secret: "", number: 0 }),
      endsAt: this.#endsAt,
      ...this.#age,
      retry: this.#progress.mayHaveRun,
      degradedAllowed: this.#progress.degradedAllowed,
      beatMs: kind === "stateless" ? undefined : this.#requests.beatMs,
      takesSample,
      nonce: nonce(),
    };
    return encodeValue(checkValue(attempt, "call"));
  }

  #resultOf({ value: bytes, flags, copies, node, hops }: ReplyMessage): unknown {
    const value = bytes.length === 0 ? undefined : decodeValue(bytes);
    if (this.request.options.reply !== "full") return value;
    const degraded = this.#progress.degradedAllowed || (flags & replyFlags.degraded) !== 0;
    const synced = (flags & replyFlags.synced) !== 0;
    return { value, degraded, copies, synced, node, hops } satisfies Reply<unknown>;
  }
}

/** An unknown operation is taken for a query. If it is none, nodes say so instead of running it. */
function assumedTerms({ operation }: HandleCall): CallTerms {
  const deadlineMs = isReading(operation) ? limits.deadlineMsMax : limits.deadlineMsDefault;
  return { kind: "query", deadlineMs };
}

/** Whether what became of a request shows that the cluster is up. */
function showsCluster(got: Exchange, { isAlive, sentAt }: OpenRequest): boolean {
  // An outcome without an answer has only told the terms, and the call is yet to be sent.
  if (got.type === "outcome") return got.outcome.answer !== undefined;
  if (isAlive || got.type === "refused") return true;
  return got.type === "link_lost" && got.isOutage !== true && performance.now() - sentAt >= heldMs;
}

/** Whether what became of a request shows that it has not taken effect, and never will. */
function hasHadNoEffect(got: Exchange): boolean {
  if (got.type !== "outcome") return got.type !== "link_lost";
  const { answer, sample } = got.outcome;
  if (answer === undefined) return sample === undefined;
  return answer.type === "failure" && answer.code !== "indeterminate" && !answer.indeterminate;
}

/** Whether a failure is the call's own outcome, which no other attempt would change. */
function isOfHandler({ code, indeterminate }: FailureMessage): boolean {
  if (indeterminate) return false;
  return code === "handler_error" || refusalCodes.some((refusal) => refusal === code);
}

/** Whether an attempt has failed for a reason that says nothing about the other attempts. */
function isPassing({ code, isRefusal = false }: Failure): boolean {
  return isRefusal || code === "not_sent" || code === "link_lost" || code === "overloaded";
}

function flagsOf({ kind }: CallTerms): Pick<CallProgress, "isQuery" | "isProtected"> {
  return { isQuery: kind === "query", isProtected: kind === "protected" };
}
