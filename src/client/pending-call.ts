/**
 * One call from its start to its answer. It is also its own entry in the deadline wheel, so that a
 * call allocates only this object and the user's promise. It is kept small to save garbage
 * collections and cache misses: whatever follows from the user's request is read from there.
 */
import type { HandleCall } from "../definition/calling/handle.ts";
import type { WhenSplit } from "../model/acks.ts";
import { callId, entityName } from "../model/ids.ts";
import { notInWheel, type WheelEntry } from "../platform/deadline-wheel.ts";
import type { Call } from "../routing/call-engine.ts";
import { noProgress, type CallProgress } from "../routing/retry-policy.ts";
import { noneTried } from "../routing/target.ts";
import type { CatalogueEntry } from "../wire/messages.ts";
import type { NodeLink } from "./node-link.ts";

/** The owner of calls, told when the deadline of one has passed. */
export interface CallOwner {
  /** The caller id of the client. */
  readonly id: string;
  expired(call: PendingCall): void;
}

/** What is known of a call before it is sent. */
export interface CallStart {
  readonly owner: CallOwner;
  readonly request: HandleCall;
  /** The function that it calls. */
  readonly entry: CatalogueEntry;
  readonly partition: number;
  readonly input: Uint8Array;
  readonly isQuery: boolean;
  /** 0 if it is unprotected, or protected by an idempotency key, which must outlive this client. */
  readonly number: number;
  /** Rises with every call of the client. */
  readonly sequence: number;
  readonly startedAt: number;
  readonly totalMs: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** Nodes are named by their slot in the routing table. */
export class PendingCall implements Call<PendingCall, number>, WheelEntry {
  readonly #owner: CallOwner;
  readonly request: HandleCall;
  readonly #entry: CatalogueEntry;
  readonly partition: number;
  readonly input: Uint8Array;
  readonly isQuery: boolean;
  readonly number: number;
  readonly sequence: number;
  readonly startedAt: number;
  readonly totalMs: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;

  /** The id on the wire, assigned by `CallSlots`. */
  id = 0;
  /**
   * The link that it was sent to, or waits for. `undefined` while it waits for any node, and after
   * its end.
   */
  link: NodeLink | undefined = undefined;
  isSent = false;
  /** See `CallMessage`; fixed when it is first sent. */
  endsAt = 0;
  /** It went to the first owner of the table, not to a node that would forward it. */
  toPrimary = false;
  /** An attempt was sent, so a cancelled call may still take effect. */
  wasSent = false;
  attempts: CallProgress | undefined = undefined;
  /** For wait–die, from its first refusal on; 0 before. */
  ageTime = 0;
  /** Stops listening to the user's signal. */
  stopListening: (() => void) | undefined = undefined;

  wheelTick = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;

  isOver = false;
  tried: readonly number[] = noneTried;
  previous: PendingCall | undefined = undefined;
  next: PendingCall | undefined = undefined;
  nextInOrder: PendingCall | undefined = undefined;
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
    this.startedAt = start.startedAt;
    this.totalMs = start.totalMs;
    this.resolve = start.resolve;
    this.reject = start.reject;
  }

  /** Any node can run it. */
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

  /** `function/key`, for messages. */
  get entityName(): string {
    return entityName(this.functionName, this.key);
  }

  /** Its id in the log lines of nodes; `undefined`: assigned by the node. */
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

  /** By number or by idempotency key. Meaningless for queries. */
  get isProtected(): boolean {
    return this.number > 0 || this.idempotencyKey !== "";
  }

  /** "" if there is none, and for queries, which need none. */
  get idempotencyKey(): string {
    return this.isQuery ? "" : (this.request.options.idempotencyKey ?? "");
  }

  /** Resolves with a `Reply`. */
  get isFull(): boolean {
    return this.request.options.reply === "full";
  }

  get isOrdered(): boolean {
    return this.request.options.ordered === true;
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

  /** Called by the deadline wheel. */
  expire(): void {
    this.#owner.expired(this);
  }
}
