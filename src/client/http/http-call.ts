/** One call over HTTP, with all its attempts. The README of `client` explains the rules. */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { HandleCall } from "../../definition/calling/handle.ts";
import type { Reply } from "../../definition/calling/reply.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError, refusalCodes, withDetails } from "../../model/error.ts";
import { callId, entityName } from "../../model/ids.ts";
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
  deadlineError,
  failureError,
  linkError,
  type FailedCall,
} from "../call-errors.ts";
import { encodeInput } from "../call-preparation.ts";
import { exchange, type Sender } from "./exchange.ts";
import { callIdOf, nonce, randomId, type KnownCluster, type Lane } from "./known-cluster.ts";
import type { Exchange, Unanswered } from "./responses.ts";

/** The bounds of the silence after which a call is first sent again. */
const patienceMs = { min: 200, max: 1_000 } as const;
/** A working node is asked for this many signs of life within that time. */
const beatCount = 3;
/** While the cluster is known to be slow, a call is at least this many times as patient. */
const slowFactor = 4;
/** A call that finds every node down gives up after this long, as `connect` does by default. */
const unreachableMs = 5_000;
/** A request that breaks off after this long has probably reached a node. */
const heldMs = 500;

const timers = {
  after(delayMs: number, run: () => void): Timer {
    const timeout = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timeout) };
  },
};

/** A failed attempt, with the error of the call if no other attempt follows. */
interface Failure extends AttemptFailure {
  readonly error: () => LatticeError;
}

interface OpenRequest {
  readonly node: string;
  readonly mayWrite: boolean;
  /** Whether the node has given a sign of life. */
  isAlive: boolean;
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
  /** The requests that have fallen silent. They stay open, because their nodes may only be slow. */
  readonly #silent = new Set<Promise<void>>();
  #silenceCount = 0;
  #patienceFactor = 1;
  /** How many attempts may have taken effect. */
  #doubtCount = 0;
  /** Ends the call with the answer to one of those requests. */
  #answerLate: ((answer: ReplyMessage | FailureMessage) => void) | undefined;
  #terms: CallTerms;
  #progress: CallProgress;
  #deadline: Timer | undefined;
  #lane: Lane | undefined;
  #endsAt = 0;
  #age = { ageTime: 0, ageId: "" };
  /** The request that is under way. */
  #open: OpenRequest | undefined;
  #wasReached = false;
  #giveUpAt: number | undefined;
  #problem = "";

  constructor(cluster: KnownCluster, request: HandleCall) {
    this.request = request;
    this.functionName = request.functionName;
    this.key = request.key;
    this.operation = request.operation;
    this.entityName = entityName(this.functionName, this.key);
    this.#cluster = cluster;
    this.#input = encodeInput({ name: this.functionName }, this.operation, request.input);
    this.#terms = cluster.termsOf(request);
    this.#progress = noProgress({ ...flagsOf(this.#terms), whenSplit: "refuse" });
  }

  get isQuery(): boolean {
    return this.#progress.isQuery;
  }

  get wasSent(): boolean {
    return this.#progress.mayHaveRun || this.#open?.mayWrite === true;
  }

  get totalMs(): number {
    return Math.min(this.request.options.timeoutMs ?? Infinity, this.#terms.deadlineMs);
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

  get #firstPatienceMs(): number {
    return Math.max(patienceMs.min, Math.min(patienceMs.max, this.totalMs / 5));
  }

  get #patienceMs(): number {
    const factor = Math.max(this.#patienceFactor, this.#cluster.isSlow ? slowFactor : 1);
    return this.#firstPatienceMs * factor;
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
        this.#answerLate = resolve;
        this.#retrying(sender).then(resolve, reject);
      });
      if (answer.type === "failure") throw failureError(this, answer);
      return this.#resultOf(answer);
    } catch (error) {
      // The handler may still be running, and the lane's next call would end its nested calls.
      if (error instanceof LatticeError && error.indeterminate) this.#lane = undefined;
      throw error;
    } finally {
      if (this.#silenceCount > 0) this.#stop.abort();
      this.#deadline?.cancel();
      signal?.removeEventListener("abort", cancel);
      if (this.#lane !== undefined) this.#cluster.freeLane(this.#lane);
    }
  }

  #setDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = timers.after(Math.max(0, this.#remainingMs), () => {
      if (this.#open?.isAlive === false) this.#cluster.failed(this.#open.node);
      this.#cluster.forgetTerms(this.request);
      this.#stop.abort(deadlineError(this, this.#open?.node ?? "", this.#problem));
    });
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
        // That a copy was turned away must not fail a call that is only slow.
        if (isPassing(end)) await this.#unlessStopped(Promise.all(this.#silent));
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

  get #firstRestEndsAt(): number {
    return Math.min(...this.#cluster.nodes.map((node) => this.#restsUntil.get(node) ?? 0));
  }

  #decide(end: Failure): Decision {
    const now = performance.now();
    if (end.code === "link_lost" || end.code === "indeterminate" || end.indeterminate)
      this.#doubtCount += 1;
    // A proxy may have worked on the request for long before it reports the first failure.
    this.#giveUpAt ??= (end.code === "not_sent" ? this.#startedAt : now) + unreachableMs;
    // The node that has broken off a call may be restarting, and then tells what became of it.
    const isPatient = this.#wasReached || (end.code === "not_sent" && this.#progress.mayHaveRun);
    return this.#cluster.policy.decide(this.#progress, {
      ...end,
      othersLeft: this.#tried.size < this.#cluster.nodes.length,
      remainingMs: Math.min(this.#remainingMs, isPatient ? Infinity : this.#giveUpAt - now),
    });
  }

  async #attempt(sender: Sender, node: string): Promise<ReplyMessage | Failure> {
    // A call that cannot be repeated first makes sure of its node, by a request that runs nothing.
    const isRisky = this.#terms.kind === "stateless" && !this.#cluster.isUp(node);
    let got = await this.#send(sender, node, isRisky ? "query" : this.#terms.kind);
    if (got.type === "outcome" && got.outcome.answer === undefined)
      got = await this.#send(sender, node, this.#terms.kind);
    if (got.type === "refused") return this.#refusal(got.error);
    if (got.type !== "outcome") return this.#unanswered(node, got);
    const { answer } = got.outcome;
    if (answer === undefined)
      return this.#unanswered(node, { type: "not_sent", problem: "its functions change" });
    if (answer.type === "reply") return answer;
    if (answer.code === "late") {
      this.#cluster.time.learn(decodeValue(answer.data) as number);
      this.#endsAt = 0;
    }
    this.#problem = answer.message;
    return { ...answer, error: () => failureError(this, answer) };
  }

  #refusal(refusal: LatticeError): Failure {
    const { code, retryAfterMs = 0 } = refusal;
    const error = () => withDetails(refusal, { indeterminate: this.wasSent });
    return { code, retryAfterMs, indeterminate: false, error };
  }

  #unanswered(node: string, got: Unanswered): Failure {
    this.#cluster.failed(node);
    this.#problem = `${node}: ${got.problem}`;
    const now = performance.now();
    const restMs = got.type === "misfit" ? Infinity : got.retryAfterMs;
    if (restMs !== undefined) this.#restsUntil.set(node, now + restMs);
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
    this.#stop.signal.throwIfAborted();
    const sentAt = performance.now();
    const open: OpenRequest = { node, mayWrite: kind !== "query", isAlive: false };
    this.#open = open;
    try {
      const got = await this.#unlessStopped(this.#exchangeUnlessSilent(sender, open, kind));
      if (got.type === "outcome") this.#learn(node, got.outcome);
      // An outcome without an answer has only told the terms, and the call is yet to be sent.
      const isHeard = got.type === "outcome" ? got.outcome.answer !== undefined : open.isAlive;
      if (isHeard || got.type === "refused") this.#wasReached = true;
      if (got.type !== "link_lost") return got;
      if (got.isOutage !== true && performance.now() - sentAt >= heldMs) this.#wasReached = true;
      return kind === "query" ? { ...got, type: "not_sent" } : got;
    } finally {
      this.#open = undefined;
    }
  }

  /** Sends a request. One that may be repeated counts as lost as soon as its node is silent for too long. */
  #exchangeUnlessSilent(
    sender: Sender,
    open: OpenRequest,
    kind: CallTerms["kind"],
  ): Promise<Exchange> {
    // A node records the failure only of a retry. After that of a first attempt, a copy may still succeed.
    const isFailureFinal = kind === "query" || this.#progress.mayHaveRun;
    const { signal } = this.#stop;
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      let isSilent = false;
      const stopWaiting = (): void => timer?.cancel();
      const wait = (): void => {
        stopWaiting();
        if (kind === "stateless" || isSilent || signal.aborted) return;
        timer = timers.after(this.#patienceMs, () => {
          isSilent = true;
          this.#keepOpen(answer, open.node, { kind, isFailureFinal });
          resolve({ type: "link_lost", problem: "it does not answer" });
        });
      };
      const heard = (): void => {
        if (!open.isAlive && !isSilent && this.#silent.size > 0) this.#cluster.noteStall();
        open.isAlive = true;
        wait();
      };
      const answer = exchange(sender, open.node, { body: this.#bodyOf(kind), signal, heard });
      wait();
      signal.addEventListener("abort", stopWaiting);
      void answer.then(resolve, reject).then(() => {
        stopWaiting();
        signal.removeEventListener("abort", stopWaiting);
      });
    });
  }

  /** Lets a silent request end the call, if it is answered before a later one. */
  #keepOpen(
    request: Promise<Exchange>,
    node: string,
    {
      kind,
      isFailureFinal,
    }: { readonly kind: CallTerms["kind"]; readonly isFailureFinal: boolean },
  ): void {
    // Patience grows, so that a slow call is sent only a few times even if no sign of life gets
    // through. Among stalled nodes it stays short, for as long as the retry budget lasts.
    const { hasStalls, budget } = this.#cluster;
    if (++this.#silenceCount > 1 && !(hasStalls && budget.spend())) this.#patienceFactor *= 2;
    this.#wasReached = true;
    const ended = request
      .then((got) => {
        if (got.type !== "outcome" || kind !== this.#terms.kind || this.#stop.signal.aborted)
          return;
        const { answer } = got.outcome;
        if (answer === undefined) return;
        if (answer.type === "failure" && !isOfHandler(answer)) return;
        if (answer.type === "failure" && !isFailureFinal) return this.#firstHasFailed();
        this.#learn(node, got.outcome);
        this.#cluster.noteSlowness();
        this.#answerLate!(answer);
      })
      .catch(noop)
      .finally(() => this.#silent.delete(ended));
    this.#silent.add(ended);
  }

  /** Lifts the doubt about the first attempt, so that a refusal of its only copy is not indeterminate. */
  #firstHasFailed(): void {
    this.#progress.mayHaveBegun = true;
    this.#progress.mayHaveRun = --this.#doubtCount > 0;
  }

  #learn(node: string, outcome: HttpOutcome): void {
    const { terms } = outcome;
    this.#cluster.answered(node, this.request, outcome);
    if (this.#progress.mayHaveRun && terms.kind !== "protected")
      throw linkError(this, "link_lost", "its function has changed since");
    const { whenSplit = outcome.whenSplit } = this.request.options;
    this.principal = outcome.principal;
    this.#terms = terms;
    this.#progress = { ...this.#progress, ...flagsOf(terms), whenSplit };
    if (outcome.answer !== undefined) return;
    this.#setDeadline();
    // What an earlier attempt has done is remembered only until the end that it stated.
    if (!this.#progress.mayHaveRun && !this.#progress.mayHaveBegun) this.#endsAt = 0;
  }

  #bodyOf(kind: CallTerms["kind"]): Uint8Array {
    const { acks, whenSplit, readFrom, idempotencyKey, traceparent } = this.request.options;
    const { time } = this.#cluster;
    if (kind === "protected") {
      if (idempotencyKey === undefined) this.#lane ??= this.#cluster.takeLane();
      this.#endsAt ||= time.at(this.#startedAt + this.totalMs);
    }
    // Wait–die needs the same age for all attempts of a call: that of its start.
    if (this.#progress.keepsAge && this.#age.ageId === "")
      this.#age = { ageTime: nextHybridTime(0, time.at(this.#startedAt)), ageId: randomId() };
    const attempt: HttpAttempt = {
      kind,
      deadlineMs: this.#terms.deadlineMs,
      functionName: this.functionName,
      key: this.key,
      operation: this.operation,
      input: this.#input,
      options: { acks, whenSplit, readFrom, idempotencyKey, traceparent },
      timeoutMs: Math.max(1, Math.ceil(this.#remainingMs)),
      ...(this.#lane ?? { secret: "", number: 0 }),
      endsAt: this.#endsAt,
      ...this.#age,
      retry: this.#progress.mayHaveRun,
      degradedAllowed: this.#progress.degradedAllowed,
      beatMs: kind === "stateless" ? undefined : Math.floor(this.#firstPatienceMs / beatCount),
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

/** Whether a failure is the call's own outcome, which no other attempt would change. */
function isOfHandler({ code, indeterminate }: FailureMessage): boolean {
  if (indeterminate) return false;
  return code === "handler_error" || refusalCodes.some((refusal) => refusal === code);
}

/** Whether an attempt has failed for a reason that says nothing about the other attempts. */
function isPassing({ code }: Failure): boolean {
  return code === "not_sent" || code === "link_lost" || code === "overloaded";
}

function flagsOf({ kind }: CallTerms): Pick<CallProgress, "isQuery" | "isProtected"> {
  return { isQuery: kind === "query", isProtected: kind === "protected" };
}
