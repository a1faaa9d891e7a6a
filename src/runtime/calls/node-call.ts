/**
 * One call that this node makes: for a handle of its own, for a handler that asks, for an outbox.
 * It goes to the primary of the key, over a link or directly into the turns of this node, and is
 * retried as the call engine says.
 */
import type { WhenSplit } from "../../model/acks.ts";
import type { CallMetadata } from "../../model/call-metadata.ts";
import { LatticeError, ofCall, withDetails } from "../../model/error.ts";
import { callId, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { LogPosition } from "../../model/log-position.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import type { SubmittedTurn, TurnRequest } from "../turns/turn-request.ts";
import { notInWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import type { AttemptFailure, Call, CallEngine } from "../../routing/call-engine.ts";
import {
  errorCodeOf,
  isIndeterminate,
  noProgress,
  type CallProgress,
} from "../../routing/retry-policy.ts";
import { noneTried } from "../../routing/target.ts";
import {
  replyFlags,
  type CallMessage,
  type FailureMessage,
  type ReplyMessage,
} from "../../wire/messages.ts";
import { decodeValue } from "../../codec/value-bytes.ts";
import type { Attempt } from "./attempts.ts";
import type { NodeCallEnd, NodeCallRequest } from "./node-call-request.ts";
import { timeToldBy, type CallUnderWay } from "./served-call.ts";

/** What a call needs from its caller. */
export interface NodeCallOwner {
  readonly self: NodeId;
  readonly tableId: number;
  readonly engine: CallEngine<NodeCall, NodeId>;
  readonly timers: Timers;
  now(): number;
  /** Wait–die needs one age for all attempts of a root call: that of its start. */
  giveAge(call: NodeCall): void;
  /**
   * When a call with so many milliseconds left ends, in milliseconds of the cluster's time.
   * @param time the current time, if another node has stated it
   */
  endAfter(remainingMs: number, time?: number): number;
  /** As the function has it. */
  whenSplitOf(functionName: string): WhenSplit;
  /** The best node that was not tried, or `undefined`. */
  chooseTarget(call: NodeCall): NodeId | undefined;
  /** Why there is no such node. */
  unavailable(call: NodeCall): LatticeError;
  /** Into the turns of this node. */
  /** See `CallServer`. */
  isTurn(call: NodeCall): boolean;
  submit(call: TurnRequest): SubmittedTurn;
  /**
   * Serves a call that takes more than one turn, as if it had come from another node; reports its
   * end to `call`.
   */
  serve(message: CallMessage, call: NodeCall): CallUnderWay | undefined;
  /** To another node; `undefined` if the attempt is over already. */
  send(node: NodeId, message: CallMessage, attempt: Attempt): number | undefined;
  cancelSent(id: number): void;
  settled(call: NodeCall): void;
}

export class NodeCall implements Call<NodeCall, NodeId>, Attempt, WheelEntry, TurnRequest {
  /** An attempt was sent, so a cancelled call may still take effect. */
  wasSent = false;
  attempts: CallProgress | undefined = undefined;
  // Call
  readonly number: number;
  isOver = false;
  tried: readonly NodeId[] = noneTried;
  previous: NodeCall | undefined = undefined;
  next: NodeCall | undefined = undefined;
  nextInOrder: NodeCall | undefined = undefined;
  older: NodeCall | undefined = undefined;
  newer: NodeCall | undefined = undefined;
  newest: NodeCall | undefined = undefined;
  neighbour: NodeCall | undefined = undefined;
  keyHash = 0;
  // WheelEntry
  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;
  // TurnRequest, for the way into this node's own turns
  readonly address: EntityAddress;
  readonly operation: string;
  readonly input: Uint8Array;
  /** As stated by its maker, but for its age and end, which it may get later. */
  metadata: CallMetadata;
  received = 0;
  settled = 0;
  retry: boolean;
  readonly trigger = undefined;
  arrivedAt = 0;
  seen: LogPosition | undefined = undefined;
  startedAt: number;

  readonly #request: NodeCallRequest;
  readonly #owner: NodeCallOwner;
  readonly #done: (end: NodeCallEnd) => void;
  /** Of the last attempt. */
  #target: NodeId | undefined;
  #remoteId: number | undefined;
  /** An attempt is with the turns of this node. */
  #isLocal = false;
  #localTurn: CallUnderWay | undefined;
  #wait: Timer | undefined;
  /** Why its caller waits no longer, while its attempt is being stopped. */
  #givenUp: LatticeError | undefined;
  #lateAt: number | undefined;
  #lastFailure = "";

  constructor(
    owner: NodeCallOwner,
    request: NodeCallRequest,
    address: EntityAddress,
    done: (end: NodeCallEnd) => void,
  ) {
    this.#owner = owner;
    this.#request = request;
    this.#done = done;
    this.metadata = request.metadata;
    this.number = request.numbers === owner.engine ? request.metadata.number : 0;
    this.address = address;
    this.operation = request.operation;
    this.input = request.input;
    this.retry = request.isRetry;
    this.startedAt = owner.now();
  }

  attemptsSoFar(): CallProgress {
    const { chain, outbox, path } = this.metadata;
    // Whoever made the call that this one belongs to may have been here before, and what that did is
    // only remembered until the end of both.
    const mayHaveBegun = this.isProtected && path !== "";
    const isSole = chain.length > 0 || outbox;
    return (this.attempts ??= { ...noProgress(this), isSole, mayHaveBegun });
  }

  get degradedAllowed(): boolean {
    return this.attempts?.degradedAllowed === true;
  }

  get isQuery(): boolean {
    return this.#request.isQuery;
  }

  get isProtected(): boolean {
    return this.metadata.caller !== "";
  }

  get isOrdered(): boolean {
    return this.#request.isOrdered === true;
  }

  get deadlineAt(): number {
    return this.startedAt + this.#request.timeoutMs;
  }

  get whenSplit(): WhenSplit {
    return this.metadata.whenSplit ?? this.#owner.whenSplitOf(this.functionName);
  }

  get functionName(): string {
    return this.address.functionName;
  }

  get key(): string {
    return this.address.key;
  }

  get partition(): PartitionId {
    return this.address.partition;
  }

  /** It has waited for the ordered calls before it, which does not count against its time. */
  restart(): void {
    this.startedAt = this.#owner.now();
    if (this.isProtected) this.#renewEnd();
  }

  #renewEnd(): void {
    const endsAt = this.#owner.endAfter(this.deadlineAt - this.#owner.now(), this.#lateAt);
    this.metadata = { ...this.metadata, endsAt };
  }

  /** Sends it to the best node that was not tried yet. */
  attempt(): void {
    if (this.isOver) return;
    const target = this.#owner.chooseTarget(this);
    this.#target = target;
    if (target === undefined) {
      const why = this.tried.length === 0 ? this.#owner.unavailable(this) : undefined;
      if (why !== undefined) this.#lastFailure = why.message;
      this.#ended({ code: "not_sent", indeterminate: false, retryAfterMs: 0 }, why);
      return;
    }
    this.wasSent = true;
    this.settled = this.#request.numbers.settled;
    this.received = this.#received();
    this.seen = this.#request.session?.seenOf(this.partition);
    if (target === this.#owner.self) {
      this.#submit();
    } else {
      const id = this.#owner.send(target, this.#message(), this);
      if (id !== undefined) this.#remoteId = id;
    }
    this.retry = true;
  }

  #received(): number {
    if (this.number > 0) return this.#owner.engine.received(this);
    // Outboxes deliver in order, so all earlier calls to this target are over.
    return this.metadata.outbox ? this.metadata.number : this.settled;
  }

  #submit(): void {
    this.#isLocal = true;
    this.arrivedAt = this.#owner.now();
    const isOfSeveral = this.isQuery && typeof this.metadata.readFrom === "number";
    const turn =
      isOfSeveral || this.#request.isPiped === true || !this.#owner.isTurn(this)
        ? this.#owner.serve({ ...this.#message(), hop: 0 }, this)
        : this.#owner.submit(this);
    if (this.#isWithTurns()) this.#localTurn = turn;
  }

  /** It may be over already, or another attempt may be under way, which the compiler cannot see. */
  #isWithTurns(): boolean {
    return this.#isLocal;
  }

  /** Ends it because the caller no longer waits; what was sent may still take effect. */
  cancel(error: LatticeError): void {
    if (this.isOver) return;
    this.#givenUp = error;
    this.#stopAttempt();
    this.#settle({ type: "failed", error });
  }

  // Called by the deadline wheel.
  expire(): void {
    const sent = this.#remoteId !== undefined || this.#localTurn !== undefined;
    const last = this.#lastFailure === "" ? "" : `; last: ${this.#lastFailure}`;
    this.cancel(
      new LatticeError(
        "deadline_exceeded",
        `${this.#name}: no answer in ${this.#request.timeoutMs} ms${last}`,
        {
          indeterminate: isIndeterminate(this.attemptsSoFar(), sent),
          function: this.functionName,
          key: this.key,
        },
      ),
    );
  }

  // Called by the attempt table.
  answered(message: ReplyMessage | FailureMessage): void {
    this.#remoteId = undefined;
    this.#isLocal = false;
    this.#localTurn = undefined;
    if (message.type === "failure") {
      this.#failed(message);
      return;
    }
    if (message.seen !== undefined) this.#request.session?.note(message.seen);
    this.#settle({
      type: "ok",
      value: message.value,
      degraded: this.degradedAllowed || (message.flags & replyFlags.degraded) !== 0,
      copies: message.copies,
      synced: (message.flags & replyFlags.synced) !== 0,
      hops: message.hops,
      node: message.node,
      seen: message.seen,
    });
  }

  linkLost(node: NodeId): void {
    this.#remoteId = undefined;
    this.#lastFailure = `the link to ${node} broke`;
    this.#ended({ code: "link_lost", indeterminate: true, retryAfterMs: 0 });
  }

  // Called by the turns of this node.
  settle(outcome: TurnOutcome): void {
    this.#isLocal = false;
    this.#localTurn = undefined;
    switch (outcome.type) {
      case "ok":
        this.#request.session?.note(outcome.seen);
        this.#settle({
          type: "ok",
          value: outcome.value,
          degraded: this.degradedAllowed || outcome.degraded,
          copies: outcome.copies,
          synced: outcome.synced,
          hops: 0,
          node: this.#owner.self,
          seen: this.metadata.inSession ? outcome.seen : undefined,
        });
        return;
      case "failed":
        this.#endedWith(outcome.error);
        return;
      case "degraded_offered":
        this.#ended({ code: "degraded_offered", indeterminate: false, retryAfterMs: 0 });
        return;
      case "late":
        this.#late(outcome.time);
    }
  }

  /** By another node's clock, which showed `time`, the call had ended before it arrived. */
  #late(time: number): void {
    this.#lateAt = time;
    this.#lastFailure = "by the clock of another node it had already ended";
    this.#ended({ code: "late", indeterminate: false, retryAfterMs: 0 });
  }

  #failed(failure: FailureMessage): void {
    if (failure.code === "degraded_offered") {
      this.#lastFailure = failure.message;
      this.#ended(failure);
      return;
    }
    if (failure.code === "late") {
      this.#late(timeToldBy(failure));
      return;
    }
    this.#endedWith(
      new LatticeError(failure.code, failure.message, {
        indeterminate: failure.indeterminate,
        node: failure.node,
        function: this.functionName,
        key: this.key,
        call: failure.call === "" ? undefined : failure.call,
        ...(failure.retryAfterMs > 0 ? { retryAfterMs: failure.retryAfterMs } : {}),
        ...(failure.data.length > 0 ? { data: decodeValue(failure.data) } : {}),
      }),
    );
  }

  #endedWith(error: LatticeError): void {
    this.#lastFailure = error.message;
    const { code, indeterminate } = error;
    this.#ended({ code, indeterminate, retryAfterMs: error.retryAfterMs ?? 0 }, error);
  }

  #ended(end: AttemptFailure, error?: LatticeError): void {
    if (this.isOver) return;
    if (this.#givenUp !== undefined) {
      // A turn of this node that is stopped reports whether it took effect.
      const indeterminate = isIndeterminate(this.attemptsSoFar(), end.indeterminate);
      this.#settle({ type: "failed", error: withDetails(this.#givenUp, { indeterminate }) });
      return;
    }
    const decision = this.#owner.engine.failed(this, this.#target, end, this.#owner.now());
    switch (decision.type) {
      case "settle":
        this.#settle({
          type: "failed",
          error: this.#finalError(end, error),
          lateAt: end.code === "late" ? this.#lateAt : undefined,
        });
        return;
      case "elsewhere":
        this.attempt();
        return;
      case "agree":
        if (end.code === "late") this.#renewEnd();
        this.attempt();
        return;
      case "wait":
        if (this.attemptsSoFar().keepsAge && this.metadata.ageTime === 0) this.#owner.giveAge(this);
        this.#wait = this.#owner.timers.after(decision.delayMs, () => {
          this.attempt();
        });
    }
  }

  #finalError(end: AttemptFailure, error: LatticeError | undefined): LatticeError {
    const indeterminate = isIndeterminate(this.attemptsSoFar(), end.indeterminate);
    if (error?.indeterminate === indeterminate) return error;
    if (error !== undefined) return withDetails(error, { indeterminate });
    return new LatticeError(
      errorCodeOf(end.code),
      `${this.#name}: no owner can serve it (${this.#lastFailure})`,
      { indeterminate, function: this.functionName, key: this.key },
    );
  }

  #message(): CallMessage {
    return {
      type: "call",
      id: 0,
      partition: this.partition,
      tableId: this.#owner.tableId,
      hop: 1,
      functionName: this.functionName,
      key: this.key,
      operation: this.operation,
      metadata: this.metadata,
      timeoutMs: Math.max(1, Math.ceil(this.deadlineAt - this.#owner.now())),
      received: this.received,
      settled: this.settled,
      retry: this.retry,
      degradedAllowed: this.degradedAllowed,
      piped: this.#request.isPiped === true,
      seen: this.seen,
      input: this.input,
    };
  }

  #stopAttempt(): void {
    this.#wait?.cancel();
    this.#localTurn?.cancel();
    if (this.#remoteId !== undefined) this.#owner.cancelSent(this.#remoteId);
  }

  #settle(end: NodeCallEnd): void {
    if (this.isOver) return;
    this.#owner.settled(this);
    this.#done(end.type === "failed" && this.isProtected ? this.#named(end) : end);
  }

  /** Adds the call's id to failures from before it reached a turn. */
  #named(end: NodeCallEnd & { readonly type: "failed" }): NodeCallEnd {
    const { caller, number, path } = this.metadata;
    return { ...end, error: ofCall(end.error, callId(caller, number, path)) };
  }

  get #name(): string {
    return `${this.address.name} ${this.operation}`;
  }
}
