/** One call over HTTP, with all its attempts. The README of `client` explains the rules. */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { HandleCall } from "../../definition/calling/handle.ts";
import type { Reply } from "../../definition/calling/reply.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError, withDetails } from "../../model/error.ts";
import { callId, entityName } from "../../model/ids.ts";
import { nextHybridTime } from "../../model/time.ts";
import { checkValue } from "../../model/value-check.ts";
import { pause } from "../../platform/pause.ts";
import type { Timer } from "../../platform/platform.ts";
import type { AttemptFailure } from "../../routing/call-engine.ts";
import { noProgress, type CallProgress } from "../../routing/retry-policy.ts";
import type { CallTerms, HttpAttempt, HttpOutcome } from "../../wire/http-call.ts";
import { replyFlags, type ReplyMessage } from "../../wire/messages.ts";
import {
  cancelledError,
  deadlineError,
  failureError,
  linkError,
  type FailedCall,
} from "../call-errors.ts";
import { encodeInput } from "../call-preparation.ts";
import { exchange, noTls, type Exchange, type Sender } from "./exchange.ts";
import { callIdOf, randomId, type KnownCluster, type Lane } from "./known-cluster.ts";

/** The bounds of the first wait for an answer, after which the node is asked whether it is alive. */
const patienceMs = { min: 200, max: 1_000 } as const;
/** A call that finds every node down gives up after this long, as `connect` does by default. */
const unreachableMs = 5_000;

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

export class HttpCall implements FailedCall {
  readonly request: HandleCall;
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly entityName: string;
  /** The user as whom a node has answered. */
  principal: string | undefined;
  readonly #cluster: KnownCluster;
  readonly #input: Uint8Array;
  readonly #startedAt = performance.now();
  /** Aborted by the deadline or the caller's signal, with the call's error as the reason. */
  readonly #stop = new AbortController();
  /** The nodes that were tried since the last back-off. */
  readonly #tried = new Set<string>();
  readonly #misfits = new Set<string>();
  #terms: CallTerms;
  #progress: CallProgress;
  #deadline: Timer | undefined;
  #lane: Lane | undefined;
  #endsAt = 0;
  #age = { ageTime: 0, ageId: "" };
  #patienceMs: number;
  /** The request that is under way. `isAlive` says whether its node has answered the last probe. */
  #open: { readonly node: string; readonly mayWrite: boolean; isAlive: boolean } | undefined;
  #wasReached = false;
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
    this.#patienceMs = Math.max(patienceMs.min, Math.min(patienceMs.max, this.totalMs / 5));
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
      return this.#resultOf(await this.#retrying(await this.#unlessStopped(prepare())));
    } catch (error) {
      // The handler may still be running, and the lane's next call would end its nested calls.
      if (error instanceof LatticeError && error.indeterminate) this.#lane = undefined;
      throw error;
    } finally {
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
      const giveUpAt = this.#wasReached ? Infinity : this.#startedAt + unreachableMs;
      const decision = cluster.policy.decide(this.#progress, {
        ...end,
        othersLeft: this.#tried.size < cluster.nodes.length,
        remainingMs: Math.min(this.#remainingMs, giveUpAt - performance.now()),
      });
      if (decision.type === "settle") throw (told ?? end).error();
      if (decision.type === "wait") {
        this.#tried.clear();
        await pause(timers, decision.delayMs, this.#stop.signal);
      }
      if (decision.type !== "agree") node = cluster.choose(this.#tried);
    }
  }

  async #attempt(sender: Sender, node: string): Promise<ReplyMessage | Failure> {
    // A call that cannot be repeated first makes sure of its node, by a request that runs nothing.
    const isRisky = this.#terms.kind === "stateless" && !this.#cluster.isUp(node);
    let got = await this.#send(sender, node, isRisky ? "query" : this.#terms.kind);
    if (got.type === "outcome" && got.outcome.answer === undefined)
      got = await this.#send(sender, node, this.#terms.kind);
    if (got.type === "refused") return this.#refusal(got.error);
    if (got.type !== "outcome") return this.#unanswered(node, got.type, got.problem);
    const { answer } = got.outcome;
    if (answer === undefined) return this.#unanswered(node, "not_sent", "its functions change");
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

  #unanswered(node: string, type: "not_sent" | "link_lost" | "misfit", problem: string): Failure {
    this.#cluster.failed(node);
    this.#problem = `${node}: ${problem}`;
    if (type === "misfit" && this.#misfits.add(node).size === this.#cluster.nodes.length) {
      const advice = "check the addresses, and upgrade nodes that are older than this client";
      const message = `no node serves latticework/http (${this.#problem}); ${advice}`;
      return this.#refusal(new LatticeError("incompatible", message));
    }
    const code = type === "misfit" ? "not_sent" : type;
    const error = () => linkError(this, code, this.#problem);
    return { code, retryAfterMs: 0, indeterminate: false, error };
  }

  async #send(sender: Sender, node: string, kind: CallTerms["kind"]): Promise<Exchange> {
    this.#stop.signal.throwIfAborted();
    const body = this.#bodyOf(kind);
    const over = new AbortController();
    this.#open = { node, mayWrite: kind !== "query", isAlive: false };
    try {
      const answer = exchange(sender, node, body, over.signal);
      const silence = this.#silence(sender, kind, over.signal);
      const got = await this.#unlessStopped(Promise.race([answer, silence]));
      if (got.type !== "not_sent" && got !== noTls) this.#wasReached = true;
      if (got.type === "outcome") this.#learn(node, got.outcome);
      return got.type === "link_lost" && kind === "query" ? { ...got, type: "not_sent" } : got;
    } finally {
      this.#open = undefined;
      over.abort();
    }
  }

  /**
   * Resolves when the call should leave a silent node for another. To tell a slow handler from a
   * stalled node, it sends empty requests, which a node refuses at once.
   */
  async #silence(sender: Sender, kind: CallTerms["kind"], over: AbortSignal): Promise<Exchange> {
    const open = this.#open!;
    const mayLeave = kind !== "stateless" && this.#tried.size < this.#cluster.nodes.length;
    if (!mayLeave) return new Promise(() => {});
    const isStillOpen = () => pause(timers, this.#patienceMs, over).then(() => !over.aborted);
    for (let isFirst = true; await isStillOpen(); isFirst = false) {
      if (!isFirst) {
        // A long call needs few probes, and a node that is only busy gets more time next.
        this.#patienceMs *= 2;
        if (!open.isAlive) break;
      }
      open.isAlive = false;
      // A node that refuses connections may be leaving, and still finish its calls.
      const heard = (): void => void (open.isAlive = true);
      exchange(sender, open.node, noBytes, over).then(heard, heard);
    }
    return { type: "link_lost", problem: "it does not answer" };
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

function flagsOf({ kind }: CallTerms): Pick<CallProgress, "isQuery" | "isProtected"> {
  return { isQuery: kind === "query", isProtected: kind === "protected" };
}
