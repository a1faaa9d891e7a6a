/**
 * Tracks one call from its start to its answer. The object doubles as the call's entry in the timer
 * wheel for deadlines, so a call allocates only this object and the user's promise. To reduce
 * garbage collections and cache misses, it stores nothing that can be derived from the user's
 * request.
 */
import type { HandleCall } from "../definition/calling/handle.ts";
import type { WhenSplit } from "../model/acks.ts";
import { callId, entityName } from "../model/ids.ts";
import { notInWheel, type WheelEntry } from "../platform/deadline-wheel.ts";
import type { Call, Hold } from "../routing/call-engine.ts";
import { noProgress, type CallProgress } from "../routing/retry-policy.ts";
import { noneTried } from "../routing/target.ts";
import type { CatalogueEntry } from "../wire/messages.ts";
import type { NodeLink } from "./node-link.ts";

/** The owner of calls, notified when the deadline of one has passed. */
export interface CallOwner {
  /** The caller id of the client. */
  readonly id: string;
  expired(call: PendingCall): void;
}

/** What is known of a call before it is sent. */
export interface CallStart {
  readonly owner: CallOwner;
  readonly request: HandleCall;
  /** The catalogue entry of the called function. */
  readonly entry: CatalogueEntry;
  readonly partition: number;
  readonly input: Uint8Array;
  readonly isQuery: boolean;
  /**
   * The number by which nodes recognize retries of the call. It is 0 if the call is not
   * deduplicated or uses an idempotency key.
   */
  readonly number: number;
  /** The call's sequence number, which increases with every call that the client makes. */
  readonly sequence: number;
  readonly isOrdered: boolean;
  readonly startedAt: number;
  readonly totalMs: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * A client's call that has not settled yet. It refers to nodes by their slots in the routing table.
 */
export class PendingCall implements Call<PendingCall, number>, WheelEntry {
  readonly #owner: CallOwner;
  readonly request: HandleCall;
  readonly #entry: CatalogueEntry;
  readonly partition: number;
  readonly input: Uint8Array;
  readonly isQuery: boolean;
  readonly number: number;
  readonly sequence: number;
  readonly isOrdered: boolean;
  startedAt: number;
  readonly totalMs: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;

  /** The id on the wire, assigned by `CallSlots`. */
  id = 0;
  /**
   * The link that the call was sent to, or waits for. `undefined` while it waits for any node, and
   * after its end.
   */
  link: NodeLink | undefined = undefined;
  isSent = false;
  /**
   * The call's deadline in cluster time, set when the call is first sent. It stays 0 if the call is
   * not deduplicated.
   */
  endsAt = 0;
  /**
   * Whether the call was routed straight to the primary, rather than to a node that forwards it.
   */
  toPrimary = false;
  /** Whether any attempt was sent. If so, the call may take effect even if it is cancelled. */
  wasSent = false;
  attempts: CallProgress | undefined = undefined;
  /**
   * The call's start as a hybrid logical time. The older call wins a
   * conflict. It is 0 until the call is first refused.
   */
  ageTime = 0;
  /** Removes the call's listener from the user's abort signal. */
  stopListening: (() => void) | undefined = undefined;

  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;

  isOver = false;
  tried: readonly number[] = noneTried;
  previous: PendingCall | undefined = undefined;
  next: PendingCall | undefined = undefined;
  hold: Hold = "none";
  older: PendingCall | undefined = undefined;
  newer: PendingCall | undefined = undefined;
  newest: PendingCall | undefined = undefined;
  neighbour: PendingCall | undefined = undefined;
  keyHash = 0;

  constructor(start: CallStart) {
    this.#owner = start.owner;
    this.request = start.request;
    this.#entry = start.entry;
    this.partition = start.partition;
    this.input = start.input;
    this.isQuery = start.isQuery;
    this.number = start.number;
    this.sequence = start.sequence;
    this.isOrdered = start.isOrdered;
    this.startedAt = start.startedAt;
    this.totalMs = start.totalMs;
    this.resolve = start.resolve;
    this.reject = start.reject;
  }

  /** Whether the call needs no state, so that any node can run it. */
  get isStateless(): boolean {
    return this.#entry.stateless;
  }

  get functionName(): string {
    return this.request.functionName;
  }

  get key(): string {
    return this.request.key;
  }

  get operation(): string {
    return this.request.operation;
  }

  /** The call's target as `function/key`, for error messages. */
  get entityName(): string {
    return entityName(this.functionName, this.key);
  }

  /** The call's id in the logs of nodes; `undefined` if the node assigns it. */
  get callId(): string | undefined {
    if (!this.isProtected) return undefined;
    return this.number > 0
      ? callId(this.#owner.id, this.number)
      : callId(this.idempotencyKey, this.number);
  }

  get whenSplit(): WhenSplit {
    return this.request.options.whenSplit ?? this.#entry.whenSplit;
  }

  get readsAny(): boolean {
    const { readFrom } = this.request.options;
    return this.isQuery && (readFrom === "any" || typeof readFrom === "number");
  }

  /**
   * Whether the call is deduplicated, by its call number or an idempotency key, so that retries
   * cannot take effect twice.
   */
  get isProtected(): boolean {
    return this.number > 0 || this.idempotencyKey !== "";
  }

  /** The call's idempotency key; "" if it has none or is a query. */
  get idempotencyKey(): string {
    return this.isQuery ? "" : (this.request.options.idempotencyKey ?? "");
  }

  /** Whether the call resolves with a full `Reply` instead of the bare result. */
  get isFull(): boolean {
    return this.request.options.reply === "full";
  }

  get deadlineAt(): number {
    return this.startedAt + this.totalMs;
  }

  get degradedAllowed(): boolean {
    return this.attempts?.degradedAllowed === true;
  }

  attemptsSoFar(): CallProgress {
    return (this.attempts ??= noProgress(this));
  }

  /** Called by the deadline wheel when the call's deadline has passed. */
  expire(): void {
    this.#owner.expired(this);
  }
}
