/**
 * The calls of one caller, a client or a node: their numbers, when each may leave, what follows a
 * failed attempt, and which results the cluster may forget. Promises, timers and links are with the
 * drivers, `client/caller.ts` and `runtime/calls/node-caller.ts`.
 *
 *     begin ─▶ (waits its turn) ─▶ attempt ─▶ answer, deadline, cancellation ─▶ end
 *                                     ▲  └─▶ failed ─ settle ───────────────────┘
 *                                     └── elsewhere, agree, wait
 *
 * A call keeps its number over all attempts, which makes a retry harmless, and each attempt says
 * which earlier numbers are over (RIFL: Lee et al., SOSP 2015).
 *
 * *Ordered* calls to one key take effect in the order of their numbers. Each attempt names the
 * previous call, and the key refuses it as `early` if that has not run (`runtime/turns/call-order.ts`).
 * To make that rare, a call leaves only once the previous one is on its way. It never waits for that
 * one's answer, which may depend on it.
 */
import { assert } from "../model/assert.ts";
import type { Random } from "../model/random.ts";
import type { CallOrder } from "../wire/messages.ts";
import { RetryBudget } from "./retry-budget.ts";
import { RetryPolicy, type AttemptEnd, type CallProgress, type Decision } from "./retry-policy.ts";
import { noneTried } from "./target.ts";
import { UnsettledCalls, type UnsettledCall } from "./unsettled-calls.ts";

/**
 * The fields that the call engine needs on each call. The engine's user (a client or a node) puts
 * them on its own call objects, including the linked-list pointers, so a call takes one allocation.
 * @typeParam Target the type by which that user identifies a node
 */
export interface Call<Self, Target> extends UnsettledCall<Self> {
  /**
   * The call's `sequence`, if it is deduplicated by that. It is 0 if the call is not deduplicated,
   * has an idempotency key, or was not numbered by this engine.
   */
  readonly number: number;
  /**
   * Whether the call must take effect in order. Of the numbered calls that have one caller id and one
   * entity, either all are ordered or none.
   */
  readonly isOrdered: boolean;
  readonly deadlineAt: number;
  /**
   * The call's retry state. It is created on demand, as almost every call succeeds at its first
   * attempt.
   */
  attemptsSoFar(): CallProgress;

  // Whether the call has ended. Only the call engine sets this.
  isOver: boolean;
  /** The nodes that this call has tried since its last back-off. */
  tried: readonly Target[];
  previous: Self | undefined;
  next: Self | undefined;
  hold: Hold;
}

/** Why a call holds back the later ordered calls to its entity. */
export type Hold =
  /** It does not: it is on its way. */
  | "none"
  /** It is on its way, but will be refused, because the call before it was early. */
  | "doomed"
  /** It waits for the end of a back-off. */
  | "back-off"
  /** It leaves as soon as the call before it has left or ended. */
  | "behind";

const firstInOrder: CallOrder = { after: 0, keyed: undefined };

export type AttemptFailure = Omit<AttemptEnd, "othersLeft" | "remainingMs">;

export class CallEngine<C extends Call<C, Target>, Target> {
  readonly #hasUntried: (call: C) => boolean;
  readonly #budget = new RetryBudget();
  readonly #policy: RetryPolicy;
  readonly #ordered = new UnsettledCalls<C>();
  readonly #unordered = new UnsettledCalls<C>();
  #newest: C | undefined;
  #oldestNumbered: C | undefined;
  #lastNumber = 0;

  /** @param hasUntried whether a node that is not in `call.tried` could take the call now */
  constructor(random: Random, hasUntried: (call: C) => boolean) {
    this.#hasUntried = hasUntried;
    this.#policy = new RetryPolicy(random, this.#budget);
  }

  /**
   * Allocates the sequence number of the next call. It is harmless to leave a number unused,
   * because nothing waits for gaps to be filled.
   */
  nextNumber(): number {
    return ++this.#lastNumber;
  }

  /** The number below which all of this caller's calls have ended. */
  get settled(): number {
    return this.#oldestNumbered?.sequence ?? this.#lastNumber + 1;
  }

  /** The number below which all of this caller's calls to the same entity as `call` have ended. */
  received(call: C): number {
    return this.#tableOf(call).received(call);
  }

  #tableOf(call: C): UnsettledCalls<C> {
    return call.isOrdered ? this.#ordered : this.#unordered;
  }

  /** Returns what an attempt says about its call's order. */
  orderOf(call: C, caller: string): CallOrder | undefined {
    if (!call.isOrdered) return undefined;
    const after = call.older?.sequence ?? 0;
    if (call.number > 0) return after === 0 ? firstInOrder : { after, keyed: undefined };
    return { after, keyed: { caller, number: call.sequence, received: this.received(call) } };
  }

  /** Returns the pending calls, oldest first. */
  open(): C[] {
    const calls: C[] = [];
    for (let call = this.#newest; call !== undefined; call = call.previous) calls.push(call);
    return calls.reverse();
  }

  begin(call: C): void {
    if (hasSequence(call)) {
      assert(call.sequence === this.#lastNumber, "calls begin in the order of their numbers");
      this.#oldestNumbered ??= call;
      this.#tableOf(call).begin(call);
    }
    this.#budget.earn();
    call.previous = this.#newest;
    if (this.#newest !== undefined) this.#newest.next = call;
    this.#newest = call;
  }

  /**
   * Returns whether an attempt may leave now; required before each. If not, `behind` or `end` returns
   * the call when its turn comes.
   */
  mayLeave(call: C): boolean {
    const isHeld = call.isOrdered && call.older !== undefined && call.older.hold !== "none";
    call.hold = isHeld ? "behind" : "none";
    return !isHeld;
  }

  /** Returns the call that has waited for `call` to leave or end, if there is one. */
  behind({ newer }: C): C | undefined {
    return newer?.hold === "behind" ? newer : undefined;
  }

  /**
   * Decides how to continue after a failed attempt. `target` is `undefined` if no node was
   * available.
   */
  failed(call: C, target: Target | undefined, failure: AttemptFailure, now: number): Decision {
    const triedBefore = call.tried;
    if (target !== undefined) call.tried = [...triedBefore, target];
    const decision = this.#policy.decide(call.attemptsSoFar(), {
      ...failure,
      othersLeft: this.#hasUntried(call),
      remainingMs: call.deadlineAt - now,
    });
    if (decision.type === "agree") call.tried = triedBefore;
    if (decision.type !== "wait") return decision;
    call.tried = noneTried;
    call.hold = "back-off";
    return failure.code === "early" ? this.#early(call, decision) : decision;
  }

  /**
   * Puts an early call back behind the previous one. It needs its back-off only if that one is on its
   * way already, and may run without being answered soon.
   */
  #early(call: C, backOff: Decision): Decision {
    call.hold = "behind";
    // New calls must not follow these, or each would be early too.
    for (let later = call.newer; later?.hold === "none"; later = later.newer) later.hold = "doomed";
    return call.older?.hold === "none" ? backOff : { type: "elsewhere" };
  }

  /** Ends a call; required once for each `begin`. Returns the call that has waited behind it. */
  end(call: C): C | undefined {
    const behind = this.behind(call);
    const { previous, next } = call;
    call.isOver = true;
    call.previous = undefined;
    call.next = undefined;
    if (previous !== undefined) previous.next = next;
    if (next === undefined) this.#newest = previous;
    else next.previous = previous;
    if (hasSequence(call)) this.#tableOf(call).settle(call);
    if (call === this.#oldestNumbered) {
      let oldest = next;
      while (oldest !== undefined && !hasSequence(oldest)) oldest = oldest.next;
      this.#oldestNumbered = oldest;
    }
    return behind;
  }
}

/** Whether nodes learn the call's sequence number. */
function hasSequence(call: { readonly number: number; readonly isOrdered: boolean }): boolean {
  return call.number > 0 || call.isOrdered;
}
