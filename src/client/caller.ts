/**
 * Runs a client's calls through the call engine: encodes and sends them, matches answers to their
 * promises, and runs the timers for deadlines and back-offs.
 */
import { decodeValue } from "../codec/value-bytes.ts";
import { checkStatelessCall } from "../definition/calling/call-options.ts";
import type { HandleCall } from "../definition/calling/handle.ts";
import type { Reply } from "../definition/calling/reply.ts";
import { chainDeadlineMs } from "../definition/calling/pipe.ts";
import { assert } from "../model/assert.ts";
import { withoutLogin } from "../model/address-login.ts";
import { LatticeError, withDetails } from "../model/error.ts";
import { clientLimits } from "../model/client-limits.ts";
import type { SeenPosition } from "../model/log-position.ts";
import type { AbortListeners } from "../platform/abort-listeners.ts";
import { DeadlineWheel, notInWheel, type WheelEntry } from "../platform/deadline-wheel.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import { CallEngine, type AttemptFailure } from "../routing/call-engine.ts";
import type { RoutingTable } from "../routing/routing-table.ts";
import { tokenOf, type SessionPositions } from "../routing/session-positions.ts";
import { noneTried } from "../routing/target.ts";
import { replyFlags, type FailureMessage, type ReplyMessage } from "../wire/messages.ts";
import {
  cancelledError,
  crowdedError,
  dataOf,
  deadlineError,
  failureError,
  heldError,
  linkError,
} from "./call-errors.ts";
import { catalogueEntry, encodeInput, entryFor, isQuery } from "./call-preparation.ts";
import { CallDispatch } from "./call-dispatch.ts";
import type { CallGate } from "./call-gate.ts";
import { CallSlots, maxPendingCalls } from "./call-slots.ts";
import type { ClusterTime } from "./cluster-time.ts";
import type { NodeLink } from "./node-link.ts";
import type { NodeLinks } from "./node-links.ts";
import { PendingCall, type CallOwner } from "./pending-call.ts";

/** Resolution of back-offs between attempts, in milliseconds. */
const retrySlotMs = 2;
/**
 * How long to wait before resending unanswered calls to a partition's new primary. The wait gives
 * the old primary time to answer them, as it does during a handover.
 */
const staleCallGraceMs = 500;
/** While calls are pending, the client looks for stalled nodes this often. */
const checkEveryMs = 500;

export interface CallerOptions {
  readonly platform: Platform;
  readonly table: RoutingTable;
  readonly links: NodeLinks;
  readonly protection: boolean;
  /** The log positions that the client's session has seen; `undefined` without a session. */
  readonly session: SessionPositions | undefined;
  readonly clusterTime: ClusterTime;
  readonly partitionOf: (functionName: string, key: string) => number;
  readonly aborts: AbortListeners;
}

export class Caller implements CallOwner {
  readonly id: string;
  /** Absent until a store needs it. */
  gate: CallGate | undefined;
  readonly #platform: Platform;
  readonly #table: RoutingTable;
  readonly #links: NodeLinks;
  readonly #protection: boolean;
  readonly #session: SessionPositions | undefined;
  readonly #clusterTime: ClusterTime;
  readonly #partitionOf: CallerOptions["partitionOf"];
  readonly #aborts: AbortListeners;
  readonly #engine: CallEngine<PendingCall, number>;
  readonly #slots = new CallSlots();
  /** The attempts that were sent again elsewhere, by id. Their nodes count them until they answer. */
  readonly #abandoned = new Map<number, readonly [NodeLink, PendingCall]>();
  readonly #deadlines: DeadlineWheel;
  readonly #retries: DeadlineWheel;
  readonly #dispatch: CallDispatch;
  /**
   * Passes a request from `call` to the shared promise executor `#begin`, which avoids a closure
   * per call.
   */
  #request: HandleCall | undefined;
  #staleTimer: Timer | undefined;
  #waitTimer: Timer | undefined;
  #isClosed = false;

  constructor(options: CallerOptions) {
    const { platform, table, links, protection, session, clusterTime } = options;
    this.#platform = platform;
    this.#table = table;
    this.#links = links;
    this.#protection = protection;
    this.#session = session;
    this.#clusterTime = clusterTime;
    this.#partitionOf = options.partitionOf;
    this.#aborts = options.aborts;
    const { clock, random } = platform;
    this.id = links.caller;
    this.#engine = new CallEngine(random, ({ isStateless, partition, tried }) =>
      isStateless
        ? links.anyReady(tried) !== undefined
        : links.hasOther(partition, tried) || links.unlisted(tried) !== undefined,
    );
    this.#dispatch = new CallDispatch({
      clock,
      table,
      links,
      engine: this.#engine,
      clusterTime,
      caller: this.id,
      session,
      random,
    });
    this.#deadlines = new DeadlineWheel(clock, platform.timers);
    this.#retries = new DeadlineWheel(clock, platform.timers, retrySlotMs);
  }

  useGate(create: typeof CallGate): CallGate {
    return (this.gate ??= new create(this.#platform, this.#deadlines, this.#dispatch));
  }

  /** The number of calls that have not settled yet. */
  get pendingCount(): number {
    return this.#slots.count;
  }

  /** Makes a call; resolves with its value or `Reply`, rejects with a `LatticeError`. */
  readonly call = (request: HandleCall): Promise<unknown> => {
    this.#request = request;
    return new Promise(this.#begin);
  };

  /**
   * The executor shared by the promises of all calls, because a closure per call would cost as much
   * as the promise itself. Sharing is safe, since an executor runs before `new Promise` returns. If
   * it throws, the promise is rejected.
   */
  readonly #begin = (resolve: (value: unknown) => void, reject: (error: unknown) => void): void => {
    const request = this.#request;
    this.#request = undefined;
    assert(request !== undefined, "a call's promise was created without a request");
    const call = this.#prepare(request, resolve, reject);
    const { signal } = request.options;
    if (signal?.aborted === true) {
      throw cancelledError(call, "its signal was aborted before it was sent", signal.reason);
    }
    if (!this.#slots.add(call)) {
      throw new LatticeError(
        "overloaded",
        `${call.entityName} ${call.operation}: this client has ${maxPendingCalls} calls ` +
          `in flight; await some of them first`,
      );
    }
    this.#deadlines.add(call, call.totalMs, call.startedAt);
    if (signal !== undefined) this.#listen(call, signal);
    this.#waitTimer ??= this.#platform.timers.after(checkEveryMs, this.#waited);
    if (this.gate?.isInUse) this.gate.begin(call);
    this.#engine.begin(call);
    this.#send(call, call.startedAt);
  };

  /** Sends a call unless an earlier one holds it back, and then the calls that have waited behind it. */
  #send(first: PendingCall, now: number): void {
    let call: PendingCall | undefined = first;
    for (; call !== undefined && this.#engine.mayLeave(call); call = this.#engine.behind(call)) {
      if (this.gate?.isInUse && !call.wasSent) this.gate.pass(call);
      else this.#dispatch.send(call, now);
    }
  }

  #prepare(
    request: HandleCall,
    resolve: (value: unknown) => void,
    reject: (error: unknown) => void,
  ): PendingCall {
    if (this.#isClosed) {
      throw new LatticeError("cancelled", "this client is closed: connect a new one");
    }
    const { functionName, key, operation, options } = request;
    const listed = catalogueEntry(this.#table, functionName);
    const entry = entryFor(listed, operation);
    const query = isQuery(entry, operation);
    if (entry.stateless) checkStatelessCall(functionName, options);
    const input = encodeInput(entry, operation, request.input);
    const sequence = this.#engine.nextNumber();
    const isKeyed = options.idempotencyKey !== undefined;
    const isNumbered = this.#protection && !query && !isKeyed && !entry.stateless;
    const deadlineMs = chainDeadlineMs(entry.deadlineMs, request, this.#deadlineMsOf);
    return new PendingCall({
      owner: this,
      request,
      entry,
      partition: this.#partitionOf(functionName, key),
      input,
      isQuery: query,
      number: isNumbered ? sequence : 0,
      sequence,
      isOrdered: (isNumbered || isKeyed) && !query && !listed.stateless,
      startedAt: this.#platform.clock.now(),
      totalMs: totalMsOf(deadlineMs, options.timeoutMs),
      resolve,
      reject,
    });
  }

  readonly #waited = (): void => {
    this.#waitTimer = undefined;
    if (this.#slots.count === 0) return;
    this.#waitTimer = this.#platform.timers.after(checkEveryMs, this.#waited);
    this.#links.checkQuiet();
  };

  readonly #deadlineMsOf = (functionName: string): number | undefined =>
    this.#table.functions.get(functionName)?.deadlineMs;

  #listen(call: PendingCall, signal: AbortSignal): void {
    call.stopListening = this.#aborts.add(signal, () => {
      if (call.isSent) call.link?.send({ type: "cancel", id: call.id });
      this.#settle(call, false);
      call.reject(cancelledError(call, "its signal was aborted", signal.reason));
    });
  }

  replied(link: NodeLink, reply: ReplyMessage): void {
    const call = this.#slots.find(reply.id);
    if (call?.link !== link || !call.isSent) return this.#ignore(reply.id);
    this.#settle(call, true);
    if (reply.seen !== undefined) this.#session?.note(reply.seen);
    let value: unknown;
    try {
      value = reply.value.length === 0 ? undefined : decodeValue(reply.value);
    } catch (error) {
      call.reject(error);
      return;
    }
    if (!call.isFull) {
      call.resolve(value);
      return;
    }
    const degraded = call.degradedAllowed || (reply.flags & replyFlags.degraded) !== 0;
    const { copies, node, hops } = reply;
    const synced = (reply.flags & replyFlags.synced) !== 0;
    const full: Reply<unknown> = { value, degraded, copies, synced, node, hops };
    call.resolve(reply.seen === undefined ? full : this.#withToken(full, reply.seen));
  }

  #withToken(full: Reply<unknown>, seen: readonly SeenPosition[]): Reply<unknown> {
    return { ...full, token: tokenOf(this.#table.partitionCount, seen) };
  }

  failed(link: NodeLink, failure: FailureMessage): void {
    const call = this.#slots.find(failure.id);
    if (call?.link !== link || !call.isSent) return this.#ignore(failure.id);
    if (failure.primary !== "" && failure.primary !== link.node) {
      this.#table.learnPrimary(call.partition, failure.primary);
    }
    const data = dataOf(failure);
    if (failure.code === "late") this.#learnTime(call, data);
    if (this.#retry(call, { ...failure, data }, true)) return;
    call.reject(failureError(call, failure));
  }

  /** Corrects the client's estimate of the cluster time after a node refused a call as late. */
  #learnTime(call: PendingCall, time: unknown): void {
    if (typeof time === "number") this.#clusterTime.learn(time);
    // A retry computes its end from the corrected time.
    call.endsAt = 0;
  }

  /** Retries or fails the calls of a lost link. Those already sent may have run. */
  linkEnded(link: NodeLink): void {
    this.#dispatch.forget(link);
    for (const [id, [of]] of this.#abandoned) if (of === link) this.#abandoned.delete(id);
    for (const call of this.#engine.open().filter((candidate) => candidate.link === link)) {
      const code = call.isSent ? "link_lost" : "not_sent";
      if (this.#retry(call, { code, indeterminate: false, retryAfterMs: 0 }, false)) continue;
      call.reject(linkError(call, code, `${withoutLogin(link.address)}: ${link.problem}`));
    }
  }

  /**
   * Handles a failed attempt, and retries the call if the engine allows it. Returns false if the
   * call is over.
   */
  #retry(call: PendingCall, failure: AttemptFailure, answered: boolean): boolean {
    const now = this.#platform.clock.now();
    const link = call.link;
    this.#leave(call, answered);
    const slot = link === undefined ? undefined : this.#links.slotOf(link);
    const decision = this.#engine.failed(call, slot, failure, now);
    const lacksMajority = failure.code === "unavailable" || failure.code === "degraded_offered";
    if (lacksMajority && decision.type !== "elsewhere") this.#links.dialUnlisted();
    switch (decision.type) {
      case "settle":
        this.#settle(call, true);
        return false;
      case "agree":
        if (link?.isReady === true && call.hold === "none") this.#dispatch.sendTo(call, link, now);
        else this.#send(call, now);
        return true;
      case "elsewhere":
        this.#send(call, now);
        return true;
      case "wait":
        this.#retries.add(new Retry(this.#again, call), decision.delayMs);
        return true;
    }
  }

  readonly #again = (call: PendingCall): void => {
    const isWaiting = call.hold === "back-off" || call.hold === "behind";
    if (isWaiting && !call.isOver) this.#send(call, this.#platform.clock.now());
  };

  /** Fails a call whose deadline has passed. */
  expired(call: PendingCall): void {
    const { link } = call;
    const node = call.isSent && link !== undefined ? link.node : "";
    if (node !== "") link?.doubt(true);
    this.#settle(call, false);
    if (call.hold === "behind") call.reject(heldError(call));
    else if (!call.wasSent && link?.isReady === true) call.reject(crowdedError(call, link.node));
    else call.reject(deadlineError(call, node, link?.problem ?? this.#links.problem()));
  }

  /**
   * Detaches a call from its link.
   * @param answered true if no further response can arrive for this attempt
   */
  #leave(call: PendingCall, answered: boolean): void {
    const { link, isSent } = call;
    call.link = undefined;
    call.isSent = false;
    if (link === undefined || !isSent) return;
    if (!answered) this.#slots.renew(call);
    // A lost link no longer counts its calls.
    if (!link.isReady) return;
    link.inFlightCount -= 1;
    this.#dispatch.drained(link);
  }

  #settle(call: PendingCall, answered: boolean): void {
    const next = this.#engine.end(call);
    this.#deadlines.cancel(call);
    this.#leave(call, true);
    this.#slots.remove(call, answered);
    call.stopListening?.();
    if (next !== undefined) this.#send(next, this.#platform.clock.now());
  }

  /** Sends the calls that were waiting for room on this link. */
  drained(link: NodeLink): void {
    this.#dispatch.drained(link);
  }

  /** Tries again to route the calls that are waiting for a node. */
  routesChanged(): void {
    if (!this.#isClosed) this.#dispatch.routesChanged();
  }

  /**
   * Schedules a resend of the calls that former primaries or stalled nodes have not answered after a grace period.
   */
  primariesChanged(): void {
    if (this.#slots.count === 0 || this.#isClosed) return;
    this.#staleTimer ??= this.#platform.timers.after(staleCallGraceMs, () => {
      this.#staleTimer = undefined;
      this.#resendStale();
    });
  }

  #resendStale(): void {
    const newestAt = this.#platform.clock.now() - staleCallGraceMs;
    const stale = this.#engine
      .open()
      .filter(
        (call) =>
          call.isSent &&
          call.startedAt <= newestAt &&
          call.link !== undefined &&
          (call.toPrimary || call.link.isStalled) &&
          !this.#links.isPrimary(call.partition, call.link),
      );
    this.#resend(stale);
  }

  /**
   * Moves the calls of a lost link to other nodes, except those that cannot be repeated. Returns
   * whether the link may be closed. Until its calls have ended it may not, because a node that was
   * only busy would abort them.
   */
  evacuate(link: NodeLink): boolean {
    const calls = this.#engine.open().filter((call) => call.link === link);
    this.#dispatch.forget(link);
    this.#resend(calls);
    const isAwaited = [...this.#abandoned.values()].some(
      ([of, call]) => of === link && !call.isOver,
    );
    return !isAwaited && calls.every((call) => call.link !== link);
  }

  /** Routes calls anew, unless they have been sent and cannot be repeated. */
  #resend(calls: readonly PendingCall[]): void {
    const now = this.#platform.clock.now();
    for (const call of calls) {
      if (call.isSent && !call.isQuery && !call.isProtected) continue;
      // A call that was forwarded may be running at the primary; then the retry waits for its record.
      if (call.isQuery) call.link?.send({ type: "cancel", id: call.id });
      else if (call.isSent) this.#abandon(call, call.link!);
      this.#leave(call, false);
      call.tried = noneTried;
      this.#send(call, now);
    }
    const links = new Set([...this.#abandoned.values()].map(([link]) => link));
    for (const link of links) this.#dispatch.reroute(link, now);
  }

  #abandon(call: PendingCall, link: NodeLink): void {
    call.attemptsSoFar().mayHaveRun = true;
    if (!link.isReady) return;
    link.inFlightCount += 1;
    this.#abandoned.set(call.id, [link, call]);
  }

  /** Handles an answer for which no call waits. */
  #ignore(id: number): void {
    const link = this.#abandoned.get(id)?.[0];
    if (link === undefined) return;
    this.#abandoned.delete(id);
    link.inFlightCount -= 1;
    this.#dispatch.drained(link);
  }

  /** Fails all unsent calls, because the cluster refused the client's credentials. */
  denied(error: LatticeError): void {
    this.#fail(error, (call) => !call.isSent);
  }

  /** Fails all calls, so that none is sent or retried as the next user. */
  userChanged(error: LatticeError): void {
    this.#fail(error, () => true);
  }

  #fail(error: LatticeError, isMeant: (call: PendingCall) => boolean): void {
    // Newest first, or the end of a call would send the one behind it.
    for (const call of this.#engine.open().reverse()) {
      if (!isMeant(call)) continue;
      const indeterminate = call.attempts?.mayHaveRun === true || (call.isSent && !call.isQuery);
      this.#settle(call, false);
      call.reject(
        withDetails(error, { function: call.functionName, key: call.key, indeterminate }),
      );
    }
  }

  /** Rejects all pending calls and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    this.#staleTimer?.cancel();
    this.#waitTimer?.cancel();
    for (const call of this.#engine.open()) {
      this.#engine.end(call);
      call.stopListening?.();
      call.reject(cancelledError(call, "the client was closed before the answer came", undefined));
      this.#slots.remove(call, false);
    }
    this.#deadlines.clear();
    this.#retries.clear();
    this.#dispatch.close();
  }
}

/**
 * The total time allowed for a call. The caller's timeout can shorten the function's deadline, but
 * not extend it.
 */
function totalMsOf(deadlineMs: number, timeoutMs: number | undefined): number {
  return Math.min(timeoutMs ?? deadlineMs, deadlineMs, clientLimits.deadlineMsMax);
}

/** A call that waits for its next attempt, as an entry of a deadline wheel. */
class Retry implements WheelEntry {
  readonly #again: (call: PendingCall) => void;
  readonly #call: PendingCall;
  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;

  /** @param again called when the wait is over, even if the call has ended meanwhile */
  constructor(again: (call: PendingCall) => void, call: PendingCall) {
    this.#again = again;
    this.#call = call;
  }

  /** Retries the call when its back-off is over. */
  expire(): void {
    this.#again(this.#call);
  }
}
