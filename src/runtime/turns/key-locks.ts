/**
 * The locks that transactions hold on keys, beside the turns that wait in those keys' queues.
 *
 * Transactions follow wound–wait (Rosenkrantz, Stearns, Lewis 1978): they always wait, oldest first,
 * and a holder gives way to an older transaction or nested call. Plain handlers cannot be undone, so
 * they give way to nobody. In any deadlock, the youngest chain therefore holds a key by a plain handler,
 * and `deadlock-detector.ts` ends those.
 */
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import type { TransientMap } from "../../platform/transient-map.ts";
import { isYounger, type Age } from "./age.ts";
import { EntityQueue, isExpiry } from "./entity-queue.ts";
import { allowedOf, KeyLoadShedder } from "./key-load-shedder.ts";
import type { Contender, Lock, Rank } from "./transaction-part.ts";
import type { Turn } from "./turn.ts";

/** What the locks need from `Turns`. */
interface Queues {
  readonly all: TransientMap<EntityName, EntityQueue>;
  /** The age of a turn's chain. One that has none yet counts from its arrival. */
  ageOf(turn: Turn): Age;
  now(): number;
  /** Whether to check the invariants that cost a pass over a key's locks. */
  readonly checksAll: boolean;
  /** Looks out for a deadlock at a key that a lock has begun to wait for. */
  watch(queue: EntityQueue): void;
  /** Reviews a queue that has lost a lock, and runs its next turn if it is free. */
  release(queue: EntityQueue, functionName: string): void;
}

const noLocks = { held: [], wanted: [] };

export class KeyLocks {
  readonly #queues: Queues;

  constructor(queues: Queues) {
    this.#queues = queues;
  }

  /** Asks for a lock, or for a higher mode. It may be granted before this returns. */
  want(lock: Lock): void {
    const queue = this.#queueOf(lock);
    const { wanted, shedder } = queue.locks!;
    const { rank } = lock.owner!;
    if (lock.mode === "shared") queue.locks!.expectsWrites = true;
    const aheadCount = wanted.findLastIndex(({ owner }) => !precedes(rank, owner!.rank)) + 1;
    if (lock.mode === "none" && shedder?.isHopeless(allowedOf(lock), aheadCount) === true)
      return lock.shed();
    wanted.splice(aheadCount, 0, lock);
    this.review(queue);
    if (queue.locks?.wanted[0] === undefined) return;
    queue.locks.shedder ??= new KeyLoadShedder();
    this.#queues.watch(queue);
  }

  /** Adds the lock of an intent that an earlier primary has stored. */
  impose(lock: Lock): void {
    this.#queueOf(lock).locks!.held.push(lock);
  }

  /** Ends a lock, or the wait for it. */
  release(lock: Lock): void {
    const queue = this.#queueOf(lock);
    const { held, wanted, shedder } = queue.locks!;
    if (lock.mode !== "none")
      shedder?.noteReleased(lock.deadlineAt, allowedOf(lock), this.#queues.now());
    remove(held, lock);
    if (lock.mode === "exclusive") queue.locks!.expectsWrites &&= lock.wanted === "exclusive";
    else if (lock.mode !== lock.wanted) remove(wanted, lock);
    if (held.length + wanted.length === 0) queue.locks = undefined;
    this.#queues.release(queue, lock.address.functionName);
  }

  /** The lock that holds a key alone, if there is one. */
  exclusiveOn(name: EntityName): Lock | undefined {
    const first = this.#queues.all.get(name)?.locks?.held[0];
    return first?.mode === "exclusive" ? first : undefined;
  }

  /** How many locks wait for a key. */
  wantedCount(name: EntityName): number {
    return this.#queues.all.get(name)?.locks?.wanted.length ?? 0;
  }

  /** Grants what can be granted, and asks the holders that must give way to do so. */
  review(queue: EntityQueue): void {
    if (queue.locks === undefined && queue.running?.part === undefined) return;
    for (let lock = this.#grant(queue); lock !== undefined; lock = this.#grant(queue))
      lock.granted();
    if (this.#queues.checksAll) check(queue);
    const { held, wanted } = queue.locks ?? noLocks;
    if (wanted.length > 0 || queue.hasNested) this.#endConflicts(queue, held, wanted);
  }

  #endConflicts(queue: EntityQueue, held: readonly Lock[], wanted: readonly Lock[]): void {
    const holders: Contender[] = held.flatMap(({ owner }) => owner ?? []);
    const { running } = queue;
    // Whoever took the key from an `onExpire` would have to run that first.
    if (running?.part?.isRoot === true && !isExpiry(running)) holders.push(running.part);
    const oldest = wanted[0]?.owner!.rank;
    const wounded = holders.filter(
      ({ rank }) => (oldest !== undefined && precedes(oldest, rank)) || isOutranked(rank, queue),
    );
    // The contest of a claim needs a moment after its turn, so its victim must back off.
    const isContest = wounded.length > 0 && queue.oldestNested?.operation.isInternal === true;
    for (const holder of wounded) holder.giveWay(isContest ? "die" : "wound");
  }

  /** Refuses the locks that come too late, and returns the next one that can be granted, if any. */
  #grant(queue: EntityQueue): Lock | undefined {
    const late = queue.locks?.shedder?.takeLateLocks(queue.locks.wanted, this.#queues.now());
    if (late !== undefined) for (const lock of late) lock.shed();
    const lock = queue.locks?.wanted[0];
    if (lock === undefined || queue.running !== undefined || !this.#admit(lock, queue))
      return undefined;
    return queue.locks!.wanted.shift();
  }

  #admit(lock: Lock, queue: EntityQueue): boolean {
    const { held, expectsWrites, shedder } = queue.locks!;
    const mode = expectsWrites ? "exclusive" : lock.wanted;
    const other = held[0] === lock ? held[1] : held[0];
    if (other !== undefined && (other.mode === "exclusive" || mode === "exclusive")) return false;
    if (lock.mode === "none") {
      if (this.#comesAfterTurns(lock.owner!.rank, queue)) return false;
      held.push(lock);
      shedder?.noteGranted(this.#queues.now());
    }
    assert(mode !== "exclusive" || held.length === 1, "an exclusive lock has no other beside it");
    lock.mode = mode;
    return true;
  }

  #comesAfterTurns(rank: Rank, queue: EntityQueue): boolean {
    const { first } = queue;
    if (first === undefined) return false;
    if (isOutranked(rank, queue)) return true;
    return isYounger(rank, this.#queues.ageOf(first)) && !queue.hasKeptPlace;
  }

  #queueOf({ address: { name } }: Lock): EntityQueue {
    let queue = this.#queues.all.get(name);
    if (queue === undefined) this.#queues.all.set(name, (queue = new EntityQueue(name)));
    queue.locks ??= { held: [], wanted: [], expectsWrites: false, shedder: undefined };
    return queue;
  }
}

/** Asserts who may hold a key, and in which order the others wait. */
function check({ locks }: EntityQueue): void {
  const { held, wanted } = locks ?? noLocks;
  const byAttempts = held.filter(({ owner }) => owner !== undefined);
  // The locks of an earlier term are swept a moment after an inherited intent has got its own.
  const isShared = byAttempts.length < 2 || byAttempts.every(({ mode }) => mode === "shared");
  assert(isShared, "only readers share a key");
  const isInOrder = (lock: Lock, at: number): boolean =>
    at === 0 || !precedes(lock.owner!.rank, wanted[at - 1]!.owner!.rank);
  assert(wanted.every(isInOrder), "T1: transactions wait in the order of their age");
}

/** Whether `a` goes before `b`. A later attempt goes before what is left of an earlier one. */
function precedes(a: Rank, b: Rank): boolean {
  if (a.transaction === b.transaction) return a.run > b.run;
  return isYounger(b, a) || (!isYounger(a, b) && a.transaction < b.transaction);
}

/** Whether a nested call waits that is older than an attempt, or is a plain call of its own chain. */
function isOutranked(rank: Rank, { oldestNested: turn }: EntityQueue): boolean {
  if (turn === undefined || isYounger(turn, rank)) return false;
  return isYounger(rank, turn) || turn.operation.isTransaction !== true;
}

function remove(locks: Lock[], lock: Lock): void {
  const at = locks.indexOf(lock);
  if (at >= 0) locks.splice(at, 1);
}
