/**
 * Calls for a partition that nobody serves at the moment: its primary is handing over, or has just
 * died and an election is running. That usually takes milliseconds, so it is better for a call to
 * wait here, at an owner, than to fail, back off and return.
 *
 * They are tried again, in order of arrival, when something about their partition changes.
 */
import { LatticeError } from "../../model/error.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";
import type { CallMessage } from "../../wire/messages.ts";
import { copyCall } from "./copy-call.ts";
import type { CallUnderWay, Origin } from "./served-call.ts";

/** How long a call waits for a primary before it fails with `unavailable`. */
export const patienceMs = 1_000;
/**
 * The maximum number of calls that wait for a primary on one node. Further calls fail immediately.
 */
export const waitingCallsMax = 4_096;
/** How often waiting calls are checked for expiry. */
const sweepMs = 50;

export interface WaitingCallsOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  primaryOf(partition: PartitionId): NodeId;
  /** Serves the call, or returns `waiting` if its partition still has no primary. */
  serve(waiting: WaitingCall): CallUnderWay | undefined;
  /** Called when a waiting call is cancelled (with `error`) or has waited too long (without). */
  failed(waiting: WaitingCall, error: LatticeError | undefined): void;
}

/**
 * A call that waits for its partition to get a primary. Once the call is running, cancelling this
 * object cancels the running call.
 */
export class WaitingCall implements CallUnderWay {
  readonly call: CallMessage;
  readonly origin: Origin;
  readonly address: EntityAddress;
  readonly arrivedAt: number;
  /** The node that this one took for the primary when the call arrived. */
  readonly formerPrimary: NodeId;
  readonly #owner: WaitingCalls;
  isWaiting = true;
  next: CallUnderWay | undefined;

  constructor(
    owner: WaitingCalls,
    call: CallMessage,
    origin: Origin,
    at: { readonly address: EntityAddress; readonly now: number; readonly primary: NodeId },
  ) {
    this.#owner = owner;
    this.call = call;
    this.origin = origin;
    this.address = at.address;
    this.arrivedAt = at.now;
    this.formerPrimary = at.primary;
  }

  cancel(): void {
    if (this.isWaiting) this.#owner.cancel(this);
    else this.next?.cancel();
  }

  hasNoEffect(): boolean | Promise<boolean> {
    return this.isWaiting ? !this.call.retry : (this.next?.hasNoEffect?.() ?? false);
  }

  /** Returns the call with its timeout reduced by the time that it has waited. */
  remaining(now: number): CallMessage {
    const timeoutMs = Math.max(1, Math.ceil(this.call.timeoutMs - (now - this.arrivedAt)));
    return copyCall(this.call, this.call.id, timeoutMs);
  }

  get untilAt(): number {
    return this.arrivedAt + Math.min(patienceMs, this.call.timeoutMs);
  }
}

export class WaitingCalls {
  readonly #options: WaitingCallsOptions;
  readonly #byPartition = new Map<PartitionId, WaitingCall[]>();
  readonly #changed = new Set<PartitionId>();
  #count = 0;
  #sweep: Timer | undefined;
  #lookDue = false;
  #isClosed = false;

  constructor(options: WaitingCallsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#count;
  }

  isAwaited(partition: PartitionId): boolean {
    return this.#byPartition.has(partition);
  }

  /**
   * Holds a call until its partition is served. Returns `undefined` if too many calls are waiting.
   */
  hold(call: CallMessage, origin: Origin, address: EntityAddress): WaitingCall | undefined {
    if (this.#count >= waitingCallsMax || this.#isClosed) return undefined;
    const now = this.#options.clock.now();
    const { partition } = address;
    const primary = this.#options.primaryOf(partition);
    const waiting = new WaitingCall(this, call, origin, { address, now, primary });
    const others = this.#byPartition.get(partition);
    if (others === undefined) this.#byPartition.set(partition, [waiting]);
    else others.push(waiting);
    this.#count += 1;
    this.#armSweep();
    return waiting;
  }

  /** Retries the partition's waiting calls at the end of this turn of the event loop. */
  changed(partition: PartitionId): void {
    if (!this.#byPartition.has(partition)) return;
    this.#changed.add(partition);
    if (this.#lookDue) return;
    this.#lookDue = true;
    this.#options.timers.defer(() => {
      this.#lookDue = false;
      const changed = [...this.#changed];
      this.#changed.clear();
      for (const each of changed) this.#look(each);
    });
  }

  /** Retries the waiting calls of all partitions, for example because a link came up. */
  changedAll(): void {
    for (const partition of this.#byPartition.keys()) this.changed(partition);
  }

  cancel(waiting: WaitingCall): void {
    this.#end(waiting);
    this.#options.failed(waiting, new LatticeError("cancelled", "cancelled before it was served"));
  }

  close(): void {
    this.#isClosed = true;
    this.#sweep?.cancel();
    this.#byPartition.clear();
    this.#count = 0;
  }

  #look(partition: PartitionId): void {
    if (this.#isClosed) return;
    const calls = this.#byPartition.get(partition) ?? [];
    this.#byPartition.delete(partition);
    const still: WaitingCall[] = [];
    for (const waiting of calls) {
      if (!waiting.isWaiting) continue;
      const next = this.#options.serve(waiting);
      if (next === waiting) {
        still.push(waiting);
      } else {
        this.#end(waiting);
        waiting.next = next;
      }
    }
    const newer = this.#byPartition.get(partition) ?? [];
    if (still.length + newer.length > 0) this.#byPartition.set(partition, [...still, ...newer]);
  }

  #armSweep(): void {
    this.#sweep ??= this.#options.timers.after(sweepMs, () => {
      this.#sweep = undefined;
      if (this.#byPartition.size > 0 && !this.#isClosed) this.#armSweep();
      this.#sweepOld();
    });
  }

  #sweepOld(): void {
    const now = this.#options.clock.now();
    for (const [partition, calls] of this.#byPartition) {
      const rest = calls.filter((waiting) => waiting.isWaiting && waiting.untilAt > now);
      if (rest.length === calls.length) continue;
      if (rest.length === 0) this.#byPartition.delete(partition);
      else this.#byPartition.set(partition, rest);
      for (const waiting of calls) {
        if (!waiting.isWaiting || waiting.untilAt > now) continue;
        this.#end(waiting);
        this.#options.failed(waiting, undefined);
      }
    }
  }

  #end(waiting: WaitingCall): void {
    if (!waiting.isWaiting) return;
    waiting.isWaiting = false;
    this.#count -= 1;
  }
}
