/**
 * The turns that wait for one entity, in order of arrival. A nested call waits like any other, and
 * `deadlock-detector.ts` ends the waits that are deadlocks.
 */
import { expireOperation } from "../../definition/expiry.ts";
import { assert } from "../../model/assert.ts";
import { bisect } from "../../model/bisect.ts";
import type { EntityName } from "../../model/ids.ts";
import { isYounger, type Age } from "./age.ts";
import type { Turn } from "./turn.ts";
import type { Lock } from "./transaction-part.ts";
import type { KeyLoadShedder } from "./key-load-shedder.ts";

interface Locks {
  readonly held: Lock[];
  /** The locks that are waited for, oldest first. */
  readonly wanted: Lock[];
  /** Whether the last readers went on to write. The next then get the key alone, or all but one would run again. */
  expectsWrites: boolean;
  /** Is present once a lock has had to wait. */
  shedder: KeyLoadShedder | undefined;
}

export class EntityQueue {
  readonly name: EntityName;
  /** The running turn, which has exclusive access to the entity. */
  running: Turn | undefined = undefined;
  /** Is present while transactions hold the entity or wait for it (`key-locks.ts`). */
  locks: Locks | undefined = undefined;
  /** Is present once the root of a transaction has had to wait here. */
  shedder: KeyLoadShedder | undefined = undefined;
  /** How many of the waiting turns run users' code. */
  callCount = 0;
  /**
   * Whether a holder was aborted to end a deadlock, and the nested calls that waited for it have yet
   * to run. They go first, or every call that is ahead of them could close the same cycle again.
   */
  hasGivenWay = false;
  readonly #all = new Line();
  /** The queued turns whose callers hold other keys meanwhile. */
  readonly #nested = new Line();
  /** The same turns, the oldest chain first. */
  readonly #byAge: Turn[] = [];

  constructor(name: EntityName) {
    this.name = name;
  }

  get waitingCount(): number {
    return this.#all.count;
  }

  /** The waiting turns, in their order. */
  get waiting(): Turn[] {
    return this.#all.values();
  }

  /** Whether a turn or a transaction has the entity. */
  get isHeld(): boolean {
    return this.running !== undefined || (this.locks !== undefined && this.locks.held.length > 0);
  }

  /** Whether an intent has locked the entity. */
  get hasIntent(): boolean {
    return this.locks?.held.some(({ owner }) => owner === undefined) === true;
  }

  /** Whether a call that is ahead of all waiting turns waits for the lock (`key-waits.ts`). */
  get hasKeptPlace(): boolean {
    return this.locks?.wanted.some(({ keepsPlace }) => keepsPlace) === true;
  }

  /** The turn that runs next. A call that has given way lets only nested calls go first, and an `onExpire` none. */
  get first(): Turn | undefined {
    const turn = this.#all.first();
    if (this.#nested.count === 0 || isExpiry(turn!)) return turn;
    const isOvertaken = this.hasGivenWay || turn?.part !== undefined || this.hasKeptPlace;
    return isOvertaken && turn?.operation.isUrgent !== true ? this.#nested.first() : turn;
  }

  get hasNested(): boolean {
    return this.#nested.count > 0;
  }

  /** The waiting nested call whose chain is the oldest. */
  get oldestNested(): Turn | undefined {
    return this.#byAge[0];
  }

  push(turn: Turn): void {
    this.#enter(turn);
    if (turn.operation.isUrgent === true) this.#all.pushFirst(turn);
    else this.#all.push(turn);
    if (turn.isNested) this.#nested.push(turn);
  }

  /** Puts a turn that was about to run back at the front of the queue. */
  pushFirst(turn: Turn): void {
    this.#enter(turn);
    this.#all.pushFirst(turn);
    if (turn.isNested) this.#nested.pushFirst(turn);
  }

  /** Notes that a turn waits, wherever its place in the queue is. */
  #enter(turn: Turn): void {
    turn.isQueued = true;
    if (!turn.operation.isInternal) this.callCount += 1;
    if (turn.isNested) this.#byAge.splice(this.#countUpTo(turn), 0, turn);
  }

  /** Removes and returns the first waiting turn. */
  shift(): Turn | undefined {
    const turn = this.first;
    if (turn !== undefined) this.drop(turn);
    return turn;
  }

  /** Removes a waiting turn. */
  drop(turn: Turn): void {
    if (!turn.isQueued) return;
    turn.isQueued = false;
    if (!turn.operation.isInternal) this.callCount -= 1;
    this.#all.left();
    if (!turn.isNested) return;
    this.#nested.left();
    const olderCount = bisect(this.#byAge, (other) => !isYounger(turn, other));
    const at = this.#byAge.indexOf(turn, olderCount);
    assert(at >= 0, "a waiting call keeps its age");
    this.#byAge.splice(at, 1);
    if (!this.hasNested) this.hasGivenWay = false;
  }

  /** Counts the waiting nested calls that are not younger than `age`. */
  #countUpTo(age: Age): number {
    return bisect(this.#byAge, (turn) => isYounger(turn, age));
  }
}

/** Whether a turn runs `onExpire`, which comes before any call that waits for its key. */
export function isExpiry({ operation }: Turn): boolean {
  return operation.name === expireOperation;
}

/**
 * A FIFO queue of turns. A removed turn leaves a gap, which is cleaned up when it reaches the front
 * or when there are too many gaps.
 */
export class Line {
  #turns: Turn[] = [];
  #head = 0;
  /** The number of turns that are still waiting. */
  count = 0;

  push(turn: Turn): void {
    this.#turns.push(turn);
    this.count += 1;
  }

  pushFirst(turn: Turn): void {
    this.#turns.splice(this.#head, 0, turn);
    this.count += 1;
  }

  values(): Turn[] {
    return this.#turns.slice(this.#head).filter((turn) => turn.isQueued);
  }

  first(): Turn | undefined {
    while (this.#turns[this.#head]?.isQueued === false) this.#head += 1;
    return this.#turns[this.#head];
  }

  left(): void {
    this.count -= 1;
    if (this.count === 0) {
      this.#turns.length = 0;
      this.#head = 0;
    }
    if (this.#turns.length <= unusedMax + 2 * this.count) return;
    this.#turns = this.values();
    this.#head = 0;
  }
}

/**
 * Removed turns leave gaps in their queue. Up to this many gaps never cause the queue to be
 * compacted.
 */
const unusedMax = 64;
