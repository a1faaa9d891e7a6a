/**
 * The locks that transactions hold on keys, beside the turns that wait in those keys' queues.
 *
 * Transactions follow wound–wait (Rosenkrantz, Stearns, Lewis 1978): they always wait, oldest first,
 * and an older one wounds the holders. What a wound does is up to the holder's coordinator (`conflicts.ts`).
 */
import { assert } from "../../model/assert.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { isYounger, type Age } from "../../runtime/turns/age.ts";
import { EntityQueue, type Locks } from "../../runtime/turns/entity-queue.ts";
import { allowedOf, KeyLoadShedder } from "../../runtime/turns/key-load-shedder.ts";
import type { Lock, LockMode } from "../../runtime/turns/transaction-part.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Rank } from "./messages.ts";

/** An attempt that holds a key: a root, or one of its branches. */
export interface Holder {
  readonly rank: Rank;
  /** Tells the attempt that an older one waits for its key. */
  wound(): void;
}

/** A lock as it is asked for. `KeyLocks` raises its `mode` to at least `wanted`. */
export interface WantedLock extends Lock {
  readonly owner: Holder;
  mode: LockMode;
  readonly wanted: LockMode;
  /** Whether it goes behind all that wait already, because its owner has slept (rule T11). */
  readonly isLate: boolean;
  /** Whether it may be granted while changes wait for the key. */
  readonly mayFollow: boolean;
  /** Is called when that is about to happen. */
  follows(): void;
  granted(): void;
  /** Is called instead of `granted` if the call could not end in time. */
  shed(): void;
}

export class KeyLocks {
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Asks for a lock, or for a higher mode. It may be granted before this returns. */
  want(lock: WantedLock): void {
    const [queue, locks] = this.#locksOn(lock);
    const { wanted, shedder } = locks;
    if (lock.mode === "shared") locks.expectsWrites = true;
    locks.hasSleepers ||= lock.isLate;
    const { rank } = lock.owner;
    const aheadCount = lock.isLate
      ? wanted.length
      : wanted.findLastIndex(({ owner }) => !precedes(rank, owner.rank)) + 1;
    if (lock.mode === "none" && shedder?.isHopeless(allowedOf(lock), aheadCount) === true)
      return lock.shed();
    wanted.splice(aheadCount, 0, lock);
    this.review(queue);
    if (wanted.length > 0) locks.shedder ??= new KeyLoadShedder();
  }

  /** Ends a lock, and the wait for it. */
  release(lock: WantedLock): void {
    const [queue, locks] = this.#locksOn(lock);
    if (lock.mode !== "none")
      locks.shedder?.noteReleased(lock.deadlineAt, allowedOf(lock), this.#now());
    remove(locks.held, lock);
    if (lock.mode === "exclusive") locks.expectsWrites &&= lock.wanted === "exclusive";
    else if (lock.mode !== lock.wanted) remove(locks.wanted, lock);
    this.#tell(queue, lock);
  }

  /** Ends the wait for a lock or for a higher mode, and keeps what has been granted. */
  withdraw(lock: WantedLock): void {
    const [queue, locks] = this.#locksOn(lock);
    remove(locks.wanted, lock);
    this.#tell(queue, lock);
  }

  #tell(queue: EntityQueue, { address }: Lock): void {
    const { held, wanted } = queue.locks!;
    if (held.length + wanted.length === 0) queue.locks = undefined;
    this.#runtime.turns.unlocked(queue, address.functionName);
  }

  /** Grants what can be granted, and wounds the holders that an older attempt waits for. */
  review(queue: EntityQueue): void {
    for (let lock = this.#grant(queue); lock !== undefined; lock = this.#grant(queue))
      lock.granted();
    if (queue.locks === undefined) return;
    const { held, wanted, hasSleepers } = locksOf(queue)!;
    if (this.#runtime.settings.checksAll) check(held, hasSleepers ? [] : wanted);
    if (wanted.length === 0) return;
    const oldest = hasSleepers ? oldestOf(wanted) : wanted[0]!.owner.rank;
    const holders = held.map(({ owner }) => owner);
    const root = queue.running?.part;
    if (root?.isRoot === true) holders.push(root as typeof root & Holder);
    for (const holder of holders) if (precedes(oldest, holder.rank)) holder.wound();
  }

  /** Refuses the locks that come too late, and returns the next one that can be granted, if any. */
  #grant(queue: EntityQueue): WantedLock | undefined {
    const late = locksOf(queue)?.shedder?.takeLateLocks(locksOf(queue)!.wanted, this.#now());
    if (late !== undefined) for (const lock of late) lock.shed();
    const locks = locksOf(queue);
    if (locks !== undefined) locks.awaitsLine = false;
    const lock = locks?.wanted[0];
    if (lock === undefined || queue.running !== undefined || !this.#admit(lock, queue))
      return undefined;
    assert(
      lock.mode !== "exclusive" || locks!.held.length === 1,
      "an exclusive lock has no other beside it",
    );
    return locks!.wanted.shift();
  }

  #admit(lock: WantedLock, queue: EntityQueue): boolean {
    const locks = queue.locks!;
    const { held, expectsWrites, shedder } = locks;
    const mode = expectsWrites ? "exclusive" : lock.wanted;
    const other = held[0] === lock ? held[1] : held[0];
    if (other !== undefined && (other.mode === "exclusive" || mode === "exclusive")) return false;
    if (lock.mode === "none" && this.#isTurnNext(queue)) return false;
    if (queue.line !== undefined && !follows(lock, mode, queue)) return false;
    if (lock.mode === "none") {
      held.push(lock);
      shedder?.noteGranted(this.#now());
    }
    lock.mode = mode;
    return true;
  }

  /** Whether the first turn in a key's queue goes before all the locks in line. A turn that has given way has a part. */
  #isTurnNext(queue: EntityQueue): boolean {
    const turn = queue.first;
    if (turn === undefined) return false;
    const { wanted, hasSleepers } = locksOf(queue)!;
    const isBehind = ({ isLate, wantedAt, owner }: WantedLock): boolean =>
      (isLate && turn.part === undefined && turn.request.arrivedAt <= wantedAt) ||
      isYounger(owner.rank, this.#ageOf(turn));
    return hasSleepers ? wanted.every(isBehind) : isBehind(wanted[0]!);
  }

  /** The age of a waiting turn. One that has none yet counts from its arrival. */
  #ageOf(turn: Turn): Age {
    if (turn.ageTime > 0) return turn;
    return { ageTime: this.#runtime.store.timeAt(turn.request.arrivedAt), ageId: "" };
  }

  #locksOn({ address: { name } }: Lock): [EntityQueue, Locks<WantedLock>] {
    const { queues } = this.#runtime.turns;
    let queue = queues.get(name);
    if (queue === undefined) queues.set(name, (queue = new EntityQueue(name)));
    queue.locks ??= {
      held: [],
      wanted: [],
      expectsWrites: false,
      hasSleepers: false,
      awaitsLine: false,
      shedder: undefined,
    };
    return [queue, locksOf(queue)!];
  }

  #now(): number {
    return this.#runtime.platform.clock.now();
  }
}

/** Lets a lock begin on a key's waiting changes, or notes that it waits for them. */
function follows(lock: WantedLock, mode: LockMode, { line, locks }: EntityQueue): boolean {
  // A reader would have to wait for the line at its end, and block the writers meanwhile.
  const mayFollow = mode === "exclusive" && line!.isOpen && lock.mayFollow;
  if (mayFollow) lock.follows();
  else locks!.awaitsLine = true;
  return mayFollow;
}

/** Returns the locks on a key, all of which come from this file. */
function locksOf({ locks }: EntityQueue): Locks<WantedLock> | undefined {
  return locks as Locks<WantedLock> | undefined;
}

/** Asserts who may hold a key, and in which order the others wait. */
function check(held: readonly WantedLock[], wanted: readonly WantedLock[]): void {
  const isShared = held.length < 2 || held.every(({ mode }) => mode === "shared");
  assert(isShared, "only readers share a key");
  const isInOrder = (lock: WantedLock, at: number): boolean =>
    at === 0 || !precedes(lock.owner.rank, wanted[at - 1]!.owner.rank);
  assert(wanted.every(isInOrder), "T1: transactions wait in the order of their age");
}

function oldestOf(wanted: readonly WantedLock[]): Rank {
  return wanted.map(({ owner }) => owner.rank).reduce((a, b) => (precedes(a, b) ? a : b));
}

/** Whether `a` goes before `b`. A later attempt goes before what is left of an earlier one. */
function precedes(a: Rank, b: Rank): boolean {
  if (a.transaction === b.transaction) return a.run > b.run;
  return isYounger(b, a) || (!isYounger(a, b) && a.transaction < b.transaction);
}

function remove(locks: Lock[], lock: Lock): void {
  const at = locks.indexOf(lock);
  if (at >= 0) locks.splice(at, 1);
}
