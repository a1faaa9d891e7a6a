/**
 * One call that this node makes on behalf of its own handles, a handler or an outbox. It goes to
 * the key's primary, over a link or locally, and the call engine decides on retries.
 */
import type { ClusterClock } from "../../membership/clock/cluster-clock.ts";
import type { WhenSplit } from "../../model/acks.ts";
import type { CallMetadata } from "../../model/call-metadata.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError, ofCall, withDetails } from "../../model/error.ts";
import { callId, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { LogPosition } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import { isHeld } from "../turns/call-chain.ts";
import type { TurnOutcome } from "../turns/ports.ts";
import type { PlainValues, TurnRequest } from "../turns/turn-request.ts";
import type { Turns } from "../turns/turns.ts";
import { ageIdOf } from "../turns/age.ts";
import type { Routes } from "../cluster/routes.ts";
import type { Links } from "../links/links.ts";
import type { Registry } from "../registry/registry.ts";
import { notInWheel, type DeadlineWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import type { AttemptFailure, Call, CallEngine, Hold } from "../../routing/call-engine.ts";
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
  type CallOrder,
  type FailureMessage,
  type ReplyMessage,
} from "../../wire/messages.ts";
import type { Attempt, Attempts } from "./attempts.ts";
import type { CallServer, Serving } from "./call-server.ts";
import type { NodeCallEnd, NodeCallRequest } from "./node-call-request.ts";
import { earlyReason, errorOf, timeToldBy, type CallUnderWay } from "./served-call.ts";

/** The parts of a node that its calls use. */
export interface NodeCallServices {
  readonly self: NodeId;
  readonly platform: Platform;
  readonly registry: Registry;
  readonly turns: () => Turns;
  readonly server: () => CallServer;
  readonly serving: Serving;
  readonly routes: Routes;
  readonly links: Links;
  readonly attempts: Attempts;
  readonly clusterClock: Pick<ClusterClock, "isSynchronized" | "read" | "reading">;
  readonly engine: CallEngine<NodeCall, NodeId>;
  /** Keeps the deadlines of the calls that have started. */
  readonly wheel: DeadlineWheel;
}

export class NodeCall
  implements Call<NodeCall, NodeId>, Attempt, WheelEntry, TurnRequest, PlainValues
{
  /** Whether any attempt was sent. If so, the call may take effect even after it is cancelled. */
  wasSent = false;
  attempts: CallProgress | undefined = undefined;
  // The fields of `Call`.
  readonly number: number;
  readonly sequence: number;
  isOver = false;
  tried: readonly NodeId[] = noneTried;
  previous: NodeCall | undefined = undefined;
  next: NodeCall | undefined = undefined;
  hold: Hold = "none";
  older: NodeCall | undefined = undefined;
  newer: NodeCall | undefined = undefined;
  newest: NodeCall | undefined = undefined;
  neighbour: NodeCall | undefined = undefined;
  keyHash = 0;
  // The fields of `WheelEntry`.
  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;
  // The fields of `TurnRequest`, used when the call runs on this node.
  readonly address: EntityAddress;
  readonly operation: string;
  readonly input: Uint8Array;
  /** The request's metadata. Only the call's age and deadline may change later. */
  metadata: CallMetadata;
  received = 0;
  settled = 0;
  order: CallOrder | undefined = undefined;
  retry: boolean;
  readonly trigger = undefined;
  arrivedAt = -Infinity;
  seen: LogPosition | undefined = undefined;
  readonly plain: PlainValues | undefined;
  resultBytes = 0;
  readonly startedAt: number;

  readonly #request: NodeCallRequest;
  readonly #services: NodeCallServices;
  readonly #done: (end: NodeCallEnd) => void;
  /** The node that the latest attempt went to. */
  #target: NodeId | undefined;
  #remoteId: number | undefined;
  /** Whether an attempt is currently running on this node. */
  #isLocal = false;
  #localTurn: CallUnderWay | undefined;
  #taken: Value | undefined;
  #wait: Timer | undefined;
  /** The error with which the call was cancelled, kept while its attempt is being stopped. */
  #givenUp: LatticeError | undefined;
  #lateAt: number | undefined;
  #lastFailure = "";

  constructor(
    services: NodeCallServices,
    request: NodeCallRequest,
    address: EntityAddress,
    done: (end: NodeCallEnd) => void,
  ) {
    this.#services = services;
    this.#request = request;
    this.#done = done;
    this.metadata = request.metadata;
    this.number = request.numbers === services.engine ? request.metadata.number : 0;
    this.sequence = request.ordered?.sequence ?? this.number;
    this.address = address;
    this.operation = request.operation;
    this.input = request.input;
    this.retry = request.isRetry;
    this.plain = request.take === undefined ? undefined : this;
    this.startedAt = services.platform.clock.now();
  }

  attemptsSoFar(): CallProgress {
    const { chain, outbox, path } = this.metadata;
    // An earlier attempt of a chain may have begun this stage, whose record ends with their shared deadline.
    const mayHaveBegun = this.isProtected && path !== "";
    const isSole = chain.length > 0 || outbox;
    const passesAborts = outbox || chain.some(isHeld);
    return (this.attempts ??= { ...noProgress(this), isSole, passesAborts, mayHaveBegun });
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
    return this.#request.ordered !== undefined;
  }

  get deadlineAt(): number {
    return this.startedAt + this.#request.timeoutMs;
  }

  get whenSplit(): WhenSplit {
    return this.metadata.whenSplit ?? this.#services.registry.whenSplitOf(this.functionName);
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

  /** Starts the call's deadline and its first attempt. */
  start(): void {
    if (this.isOver) return;
    this.#services.wheel.add(this, this.deadlineAt - this.startedAt, this.startedAt);
    this.attempt();
  }

  #renewEnd(): void {
    const { clusterClock, platform } = this.#services;
    const now = platform.clock.now();
    const time = this.#lateAt ?? clusterClock.read(now);
    this.metadata = { ...this.metadata, endsAt: Math.ceil(time + (this.deadlineAt - now)) };
  }

  /**
   * Records the start time of a top-level call (one not made by a handler) as its age. The older
   * call wins a conflict, so it needs the same age on every attempt.
   */
  #takeAge(): void {
    const { clusterClock, platform } = this.#services;
    this.metadata = {
      ...this.metadata,
      ageTime: clusterClock.reading(this.startedAt),
      ageId: this.isProtected ? ageIdOf(this.metadata) : platform.ids.unique(),
    };
  }

  /** Returns the best node that the call has not tried yet, if any. */
  chooseTarget(): NodeId | undefined {
    const { self, serving, routes, links, registry } = this.#services;
    const { partition, tried } = this;
    const here = tried.includes(self) ? undefined : self;
    if (!this.metadata.outbox && registry.runsAnywhere(this.functionName, this.operation))
      return here;
    if (tried.length === 0 && this.#canRead()) return self;
    if (serving.isPrimary(partition) && here !== undefined) return self;
    const usable = (node: NodeId): boolean =>
      !tried.includes(node) && links.link(node) !== undefined;
    const primary = routes.primaryOf(partition);
    if (primary !== "" && usable(primary)) return primary;
    const owner = routes.ownersOf(partition).find(usable);
    if (owner !== undefined) return owner;
    return serving.isServing(partition) ? here : undefined;
  }

  /** Whether the call is a query that this node can serve without being the primary. */
  #canRead(): boolean {
    if (!this.isQuery) return false;
    const { readFrom } = this.metadata;
    const { serving, registry } = this.#services;
    if (typeof readFrom === "number") return serving.isOwner(this.partition);
    if (readFrom !== "any" || registry.isTransaction(this.functionName, this.operation))
      return false;
    return serving.replica(this.partition)?.reads.canRead(this.seen) === true;
  }

  /** Builds the error that explains why no node can serve the call. */
  #unavailable(): LatticeError {
    const error = this.#services.server().unavailable(this, this.address);
    return withDetails(error, { function: this.functionName, key: this.key });
  }

  /** Sends the call unless an earlier one holds it back, and then the calls that have waited behind it. */
  attempt(): void {
    const { engine } = this.#services;
    if (this.isOver || !engine.mayLeave(this)) return;
    const behind = engine.behind(this);
    this.#send();
    if (behind !== undefined) behind.#followSoon();
  }

  /** Sends the call to the best node that it has not tried yet. */
  #send(): void {
    this.#wait?.cancel();
    const target = this.chooseTarget();
    this.#target = target;
    if (target === undefined) {
      const why = this.tried.length === 0 ? this.#unavailable() : undefined;
      if (why !== undefined) this.#lastFailure = why.message;
      this.#ended({ code: "not_sent", indeterminate: false, retryAfterMs: 0 }, why);
      return;
    }
    this.retry ||= this.wasSent;
    this.wasSent = true;
    this.settled = this.#request.numbers.settled;
    this.received = this.#received();
    const { ordered } = this.#request;
    if (ordered !== undefined) this.order = this.#services.engine.orderOf(this, ordered.caller);
    this.seen = this.#request.session?.seenOf(this.partition);
    if (target === this.#services.self) {
      this.#submit();
    } else {
      const id = this.#services.attempts.send(target, this.#message(), this);
      if (id !== undefined) this.#remoteId = id;
    }
  }

  #received(): number {
    if (this.number > 0) return this.#services.engine.received(this);
    // Outboxes deliver in order, so all earlier calls to this target are over.
    return this.metadata.outbox ? this.metadata.number : this.settled;
  }

  #submit(): void {
    this.#isLocal = true;
    // An earlier attempt may have failed after it had a result.
    this.#taken = undefined;
    this.resultBytes = 0;
    this.arrivedAt = this.#services.platform.clock.now();
    const isOfSeveral = this.isQuery && typeof this.metadata.readFrom === "number";
    const turn =
      isOfSeveral || this.#request.isPiped === true || !this.#services.server().isTurn(this)
        ? this.#serve()
        : this.#services.turns().submit(this);
    if (this.#isWithTurns()) this.#localTurn = turn;
  }

  /** Serves a local call that is not a single ordinary turn, as if it came from another node. */
  #serve(): CallUnderWay | undefined {
    const { self, server, platform } = this.#services;
    const answer = (end: ReplyMessage | FailureMessage): void => this.answered(end);
    const origin = { node: self, answer, done: noop };
    const message = { ...this.#message(), hop: 0 };
    return server().serve(message, origin, this.address, platform.clock.now());
  }

  /**
   * Whether an attempt is still running on this node. This wraps `#isLocal` in a method to avoid
   * TypeScript's narrowing, which misses that submitting a call may reset the field.
   */
  #isWithTurns(): boolean {
    return this.#isLocal;
  }

  /**
   * Fails the call because its caller stopped waiting. An attempt already sent may still take
   * effect.
   */
  cancel(error: LatticeError): void {
    if (this.isOver) return;
    this.#givenUp = error;
    this.#stopAttempt();
    this.#settle({ type: "failed", error });
  }

  /** Whether the call is certain to have changed nothing so far. */
  hasNoEffect(): boolean | Promise<boolean> {
    if (this.isOver || this.attempts?.mayHaveRun === true) return false;
    if (this.#remoteId !== undefined) return this.#services.attempts.inspect(this.#remoteId);
    return !this.#isLocal || (this.#localTurn?.hasNoEffect?.() ?? false);
  }

  // Fails the call with `deadline_exceeded`. The deadline wheel calls this.
  expire(): void {
    const sent = this.#remoteId !== undefined || this.#localTurn !== undefined;
    const last = this.#lastFailure === "" ? "" : `; last: ${this.#lastFailure}`;
    this.cancel(
      new LatticeError(
        "deadline_exceeded",
        `${this.#name}: no answer in ${Math.round(this.#request.timeoutMs)} ms${last}`,
        {
          indeterminate: isIndeterminate(this.attemptsSoFar(), sent),
          function: this.functionName,
          key: this.key,
        },
      ),
    );
  }

  // Handles the reply or failure that answers the current attempt.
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
      taken: undefined,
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

  takeResult(result: Value, bytes: number): void {
    this.#taken = this.#request.take?.(result);
    this.resultBytes = bytes;
  }

  // Handles the outcome of an attempt that ran as a turn on this node.
  settle(outcome: TurnOutcome): void {
    this.#isLocal = false;
    this.#localTurn = undefined;
    switch (outcome.type) {
      case "ok":
        this.#request.session?.note(outcome.seen);
        this.#settle({
          type: "ok",
          value: outcome.value,
          taken: this.#taken,
          degraded: this.degradedAllowed || outcome.degraded,
          copies: outcome.copies,
          synced: outcome.synced,
          hops: 0,
          node: this.#services.self,
          seen: this.metadata.inSession ? outcome.seen : undefined,
        });
        return;
      case "failed":
        this.#endedWith(outcome.error);
        return;
      case "degraded_offered":
        this.#ended({ code: "degraded_offered", indeterminate: false, retryAfterMs: 0 });
        return;
      case "early":
        this.#lastFailure = earlyReason;
        this.#ended({ code: "early", indeterminate: false, retryAfterMs: 0 });
        return;
      case "late":
        this.#late(outcome.time);
    }
  }

  /**
   * Handles a node's refusal of the call as past its deadline.
   * @param time the cluster time according to that node
   */
  #late(time: number): void {
    this.#lateAt = time;
    this.#lastFailure = "by the clock of another node it had already ended";
    this.#ended({ code: "late", indeterminate: false, retryAfterMs: 0 });
  }

  #failed(failure: FailureMessage): void {
    if (failure.code === "degraded_offered" || failure.code === "early") {
      this.#lastFailure = failure.message;
      this.#ended(failure);
      return;
    }
    if (failure.code === "late") {
      this.#late(timeToldBy(failure));
      return;
    }
    this.#endedWith(errorOf(failure, failure.code, this.address));
  }

  #endedWith(error: LatticeError): void {
    this.#lastFailure = error.message;
    const { code, indeterminate, retryAfterMs = 0, data } = error;
    this.#ended({ code, indeterminate, retryAfterMs, data }, error);
  }

  #ended(end: AttemptFailure, error?: LatticeError): void {
    if (this.isOver) return;
    if (this.#givenUp !== undefined) {
      // A turn of this node that is stopped reports whether it took effect.
      const indeterminate = isIndeterminate(this.attemptsSoFar(), end.indeterminate);
      this.#settle({ type: "failed", error: withDetails(this.#givenUp, { indeterminate }) });
      return;
    }
    this.#retryOrFail(end, error);
  }

  #retryOrFail(end: AttemptFailure, error: LatticeError | undefined): void {
    const decision = this.#services.engine.failed(
      this,
      this.#target,
      end,
      this.#services.platform.clock.now(),
    );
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
        if (this.attemptsSoFar().keepsAge && this.metadata.ageTime === 0) this.#takeAge();
        this.#wait = this.#services.platform.timers.after(decision.delayMs, () => {
          this.attempt();
        });
    }
  }

  #finalError(end: AttemptFailure, error: LatticeError | undefined): LatticeError {
    const indeterminate = isIndeterminate(this.attemptsSoFar(), end.indeterminate);
    const code = errorCodeOf(end.code, this.isQuery);
    if (error?.code === code)
      return error.indeterminate === indeterminate ? error : withDetails(error, { indeterminate });
    return new LatticeError(
      code,
      error?.message ?? `${this.#name}: no owner can serve it (${this.#lastFailure})`,
      { indeterminate, function: this.functionName, key: this.key },
    );
  }

  #message(): CallMessage {
    return {
      type: "call",
      id: 0,
      partition: this.partition,
      tableId: this.#services.routes.tableId >>> 0,
      hop: 1,
      functionName: this.functionName,
      key: this.key,
      operation: this.operation,
      metadata: this.metadata,
      timeoutMs: Math.max(1, Math.ceil(this.deadlineAt - this.#services.platform.clock.now())),
      received: this.received,
      settled: this.settled,
      order: this.order,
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
    if (this.#remoteId !== undefined) this.#services.attempts.cancel(this.#remoteId);
  }

  #settle(end: NodeCallEnd): void {
    if (this.isOver) return;
    this.#services.wheel.cancel(this);
    const next = this.#services.engine.end(this);
    if (next !== undefined) next.#followSoon();
    this.#done(end.type === "failed" && this.isProtected ? this.#named(end) : end);
  }

  /**
   * Sends a call whose predecessor has left or ended, with those behind it. Deferring keeps them out
   * of the ending turn, and the stack from growing with their number.
   */
  #followSoon(): void {
    this.#services.platform.timers.defer(() => NodeCall.#follow(this));
  }

  static #follow(first: NodeCall): void {
    const { engine } = first.#services;
    for (let call: NodeCall | undefined = first; call?.hold === "behind";) {
      if (call.isOver || !engine.mayLeave(call)) return;
      const leaving: NodeCall = call;
      call = engine.behind(leaving);
      leaving.#send();
    }
  }

  /**
   * Adds the call's id to its error. The error has no id yet if the call failed before it reached
   * its entity.
   */
  #named(end: NodeCallEnd & { readonly type: "failed" }): NodeCallEnd {
    const { caller, number, path } = this.metadata;
    const error = ofCall(end.error, callId(caller, number, path));
    return { ...end, error };
  }

  get #name(): string {
    return `${this.address.name} ${this.operation}`;
  }
}
