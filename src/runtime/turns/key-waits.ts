/**
 * Lets a plain handler wait when its `ctx.transact` meets a held key. Its run is discarded. The call
 * locks that key and its own, and runs again once it has both. If it meets another, it adds that one.
 *
 * The locks follow wound–wait like those of a transaction (`key-locks.ts`), so nothing deadlocks or
 * starves. But nothing has been done under them, so to give way is only to line up again. The callers
 * of a nested call hold keys meanwhile, so it is aborted if `deadlock-detector.ts` finds a deadlock. An `onExpire`
 * is aborted rather than let go of its own key, because no call may overtake it.
 */
import { assert } from "../../model/assert.ts";
import { noop } from "../../model/empty.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { hybridTicksPerMs, type HybridTime } from "../../model/time.ts";
import { isOfExpiry } from "./age.ts";
import type { DeadlockDetector } from "./deadlock-detector.ts";
import type { EntityAddress } from "./entity-address.ts";
import { isExpiry } from "./entity-queue.ts";
import type { KeyLocks } from "./key-locks.ts";
import type { Finding, Probe } from "./ports.ts";
import type { Lock, LockMode, LockOwner, Rank } from "./transaction-part.ts";
import type { Turn } from "./turn.ts";

/**
 * A waiting call counts as this much younger than it is, or by a quarter of its time if that is less.
 * It then seldom wounds a transaction, for which running again costs far more.
 */
const courtesyMs = 250;
/** A call does not wait behind this many locks, because each grant passes over all of them. */
const locksAheadMax = 1_024;

/** What the waits need from `Turns`. */
interface Host {
  readonly locks: KeyLocks;
  readonly deadlockDetector: DeadlockDetector;
  timeAt(now: number): HybridTime;
  /** Does some work for a turn when no turn is running, possibly at once. */
  soon(turn: Turn, work: () => void): void;
  /** Begins a turn whose key is locked for it. */
  begin(turn: Turn): void;
  /** Fails a nested call or an `onExpire` that must not wait. */
  refuse(turn: Turn): void;
}

export class KeyWaits {
  readonly host: Host;
  /** The wait whose handler is running now. */
  running: KeyWait | undefined = undefined;
  #madeCount = 0;

  constructor(host: Host) {
    this.host = host;
  }

  /** Whether a key is locked for the handler that is running. */
  isOwnLock(name: EntityName): boolean {
    return this.running?.locks.some(({ address }) => address.name === name) === true;
  }

  /** Whether a turn may wait for a key. An `onExpire` may once it has the age that lets it keep its own. */
  mayWait(turn: Turn, held: EntityAddress): boolean {
    if (turn.operation.isInternal || turn.mayHaveChangedOthers) return false;
    if (isExpiry(turn) && !isOfExpiry(turn)) return false;
    const lockCount = this.running?.locks.length ?? 0;
    return (
      lockCount < limits.transactionKeysMax &&
      this.host.locks.wantedCount(held.name) < locksAheadMax
    );
  }

  /** Makes `next`, which has taken over the call of the running turn, wait for a key. */
  add(next: Turn, held: EntityAddress): void {
    next.heldKey = held;
    if (this.running !== undefined) this.running.lock(next, [held]);
    else new KeyWait(this, this.#rankOf(next)).lock(next, [next.request.address, held]);
  }

  #rankOf(turn: Turn): Rank {
    const { request, deadlineAt, isNested } = turn;
    const rest = { transaction: `${++this.#madeCount}`, run: 1, isNested };
    if (isNested || isExpiry(turn)) return { ageTime: turn.ageTime, ageId: turn.ageId, ...rest };
    const laterMs = Math.min(courtesyMs, (deadlineAt - request.arrivedAt) / 4);
    const ageTime = this.host.timeAt(request.arrivedAt) + Math.round(laterMs * hybridTicksPerMs);
    return { ageTime, ageId: "", ...rest };
  }
}

/** The locks of one call, across its runs. */
export class KeyWait {
  readonly rank: Rank;
  readonly locks: WaitLock[] = [];
  readonly #waits: KeyWaits;
  /** The call's newest turn, until the wait has ended. */
  #turn: Turn | undefined = undefined;
  #stopWatching = noop;

  constructor(waits: KeyWaits, rank: Rank) {
    this.#waits = waits;
    this.rank = rank;
  }

  lock(turn: Turn, addresses: readonly EntityAddress[]): void {
    this.#turn = turn;
    this.#stopWatching = turn.onRevoke(() => this.#end());
    const added = addresses.map(
      (address) => new WaitLock(this, address, address.name === turn.name && !turn.isNested),
    );
    this.locks.push(...added);
    turn.awaitedLocks = this.locks;
    for (const lock of added) this.#waits.host.locks.want(lock);
    if (isExpiry(turn) && added.some(({ keepsPlace, mode }) => keepsPlace && mode === "none"))
      this.#waits.host.refuse(turn);
  }

  granted(): void {
    if (this.#isReady) this.#waits.host.soon(this.#turn!, () => this.#run());
  }

  /** Lets whoever is older have a key first. */
  giveWay(lock: WaitLock, how: "wound" | "die"): void {
    const { host } = this.#waits;
    if (this.#turn === undefined) return;
    host.soon(this.#turn, () => {
      if (this.#turn === undefined) return;
      const mustDie = isExpiry(this.#turn) ? lock.keepsPlace : how === "die" && this.rank.isNested;
      if (mustDie) return host.refuse(this.#turn);
      if (lock.mode === "none") return;
      host.locks.release(lock);
      lock.mode = "none";
      host.locks.want(lock);
    });
  }

  follow(probe: Probe): Finding | Promise<Finding> {
    return this.#turn === undefined
      ? null
      : this.#waits.host.deadlockDetector.followOnce(this.#turn, probe);
  }

  get #isReady(): boolean {
    return this.#turn !== undefined && this.locks.every(({ mode }) => mode === "exclusive");
  }

  #run(): void {
    if (!this.#isReady) return;
    const turn = this.#turn!;
    this.#stopWatching();
    this.#waits.running = this;
    try {
      this.#waits.host.begin(turn);
    } finally {
      this.#waits.running = undefined;
      if (this.#turn === turn) this.#end();
    }
  }

  #end(): void {
    this.#turn = undefined;
    for (const lock of this.locks.splice(0)) this.#waits.host.locks.release(lock);
  }
}

/** One lock of a waiting call. It is its own contender, so the call gives up only the key that is wanted. */
export class WaitLock implements Lock, LockOwner {
  readonly address: EntityAddress;
  readonly keepsPlace: boolean;
  readonly owner: LockOwner = this;
  readonly rank: Rank;
  mode: LockMode = "none";
  readonly wanted = "exclusive";
  readonly hasReplacedCode = false;
  readonly commits = [];
  /** The key may expire under this lock, because the call has not read it. */
  readonly grantedAt = Infinity;
  /** The waiting turn has the deadline, so the lock is never shed. */
  readonly deadlineAt = Infinity;
  readonly wantedAt = -Infinity;
  readonly #wait: KeyWait;

  constructor(wait: KeyWait, address: EntityAddress, keepsPlace: boolean) {
    this.#wait = wait;
    this.rank = wait.rank;
    this.address = address;
    this.keepsPlace = keepsPlace;
  }

  granted(): void {
    this.#wait.granted();
  }

  giveWay(how: "wound" | "die"): void {
    this.#wait.giveWay(this, how);
  }

  follow(probe: Probe): Finding | Promise<Finding> {
    return this.#wait.follow(probe);
  }

  shed(): void {
    assert(false, "a lock without a deadline is not shed");
  }
}
