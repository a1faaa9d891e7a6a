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
 */
import { assert } from "../model/assert.ts";
import { entityName, type EntityName } from "../model/ids.ts";
import type { Random } from "../model/random.ts";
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
   * The call's sequence number for deduplication, from `nextNumber`. It is 0 if the call is not
   * deduplicated, or was not numbered by this engine.
   */
  readonly number: number;
  /** Whether the call is sent only after the earlier ordered calls to its entity have ended. */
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
  nextInOrder: Self | undefined;
}

export type AttemptFailure = Pick<AttemptEnd, "code" | "indeterminate" | "retryAfterMs">;

export class CallEngine<C extends Call<C, Target>, Target> {
  readonly #hasUntried: (call: C) => boolean;
  readonly #budget = new RetryBudget();
  readonly #policy: RetryPolicy;
  readonly #unsettled = new UnsettledCalls<C>();
  /**
   * The queue of ordered calls to each entity. The first has been sent, and the others wait for it.
   */
  readonly #ordered = new Map<EntityName, { first: C; last: C }>();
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
    return this.#oldestNumbered?.number ?? this.#lastNumber + 1;
  }

  /** The number below which all of this caller's calls to the same entity as `call` have ended. */
  received(call: C): number {
    return this.#unsettled.received(call);
  }

  /** Returns the pending calls, oldest first. */
  open(): C[] {
    const calls: C[] = [];
    for (let call = this.#newest; call !== undefined; call = call.previous) calls.push(call);
    return calls.reverse();
  }

  /**
   * Registers a call, and returns whether it may be sent now. If not, `end` returns it when its
   * turn comes.
   */
  begin(call: C): boolean {
    if (call.number > 0) {
      assert(call.number === this.#lastNumber, "calls begin in the order of their numbers");
      this.#oldestNumbered ??= call;
      this.#unsettled.begin(call);
    }
    this.#budget.earn();
    call.previous = this.#newest;
    if (this.#newest !== undefined) this.#newest.next = call;
    this.#newest = call;
    return !call.isOrdered || this.#enqueue(call);
  }

  /**
   * Decides how to continue after a failed attempt. `target` is `undefined` if no node was
   * available.
   */
  failed(call: C, target: Target | undefined, failure: AttemptFailure, now: number): Decision {
    const triedBefore = call.tried;
    if (target !== undefined) call.tried = [...triedBefore, target];
    const decision = this.#policy.decide(call.attemptsSoFar(), {
      code: failure.code,
      indeterminate: failure.indeterminate,
      retryAfterMs: failure.retryAfterMs,
      othersLeft: this.#hasUntried(call),
      remainingMs: call.deadlineAt - now,
    });
    if (decision.type === "agree") call.tried = triedBefore;
    if (decision.type === "wait") call.tried = noneTried;
    return decision;
  }

  /**
   * Ends a call; required once for each `begin`. Returns the next ordered call to its entity, which
   * may be sent now.
   */
  end(call: C): C | undefined {
    const { previous, next } = call;
    call.isOver = true;
    call.previous = undefined;
    call.next = undefined;
    if (previous !== undefined) previous.next = next;
    if (next === undefined) this.#newest = previous;
    else next.previous = previous;
    if (call.number > 0) this.#unsettled.settle(call);
    if (call === this.#oldestNumbered) {
      let oldest = next;
      while (oldest?.number === 0) oldest = oldest.next;
      this.#oldestNumbered = oldest;
    }
    return call.isOrdered ? this.#dequeue(call) : undefined;
  }

  /** Whether an ordered call to the same entity as `call` is pending. */
  hasOrdered(call: C): boolean {
    return this.#ordered.has(entityName(call.functionName, call.key));
  }

  #enqueue(call: C): boolean {
    const name = entityName(call.functionName, call.key);
    const queue = this.#ordered.get(name);
    if (queue === undefined) {
      this.#ordered.set(name, { first: call, last: call });
      return true;
    }
    queue.last.nextInOrder = call;
    queue.last = call;
    return false;
  }

  /**
   * Removes an ended call from the head of its entity's queue, and returns the next call that has
   * not ended.
   */
  #dequeue(call: C): C | undefined {
    const name = entityName(call.functionName, call.key);
    const queue = this.#ordered.get(name);
    if (queue?.first !== call) return undefined;
    let next = call.nextInOrder;
    call.nextInOrder = undefined;
    while (next?.isOver === true) next = next.nextInOrder;
    if (next === undefined) this.#ordered.delete(name);
    else queue.first = next;
    return next;
  }
}
