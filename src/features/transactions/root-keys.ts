/**
 * The keys that a root uses without calling them: its own if it is a query, and those of
 * `ctx.transact`. The latter commit with the root, so they stay locked until then and need no intent.
 */
import { noop } from "../../model/empty.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { LockMode } from "../../runtime/turns/transaction-part.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Branch } from "./branch.ts";
import { locksLost, usedBothWays } from "./failures.ts";
import { betweenTurns } from "./led-keys.ts";
import type { KeyUser, LockedKey } from "./locked-key.ts";
import type { Services } from "./services.ts";

export class RootKeys implements KeyUser {
  readonly path = "";
  readonly isCalling = false;
  /** The keys that the root holds or waits for. */
  readonly keys: LockedKey[] = [];
  readonly branch: Branch;
  /** Is called when the root has got all locks, after it had to wait for one. */
  onLocked = noop;
  readonly #services: Services;
  readonly #turn: Turn;
  #awaitedCount = 0;
  #isDetached = false;

  constructor(services: Services, turn: Turn, branch: Branch) {
    this.#services = services;
    this.#turn = turn;
    this.branch = branch;
    branch.calls.add(this);
  }

  get needsEmptyLine(): boolean {
    return this.#turn.operation.isQuery;
  }

  get deadlineAt(): number {
    return this.#turn.deadlineAt;
  }

  /** Asks for a lock, and returns whether the root now has all that it has asked for. */
  lock(address: EntityAddress, mode: LockMode): boolean {
    if (this.branch.isDropped) throw locksLost();
    const key = this.branch.keyAt(address);
    this.branch.pageKeys.delete(key);
    if (!this.keys.includes(key)) {
      if (key.isWritten || key.user !== undefined) throw usedBothWays(address.name);
      this.keys.push(key);
      this.#awaitedCount += 1;
      key.enter(this, mode, () => {
        if (mode === "shared") key.leave(this);
        if (--this.#awaitedCount === 0) this.onLocked();
      });
    }
    if (this.#awaitedCount > 0) return false;
    key.withCommits(this.#services.places.open(address));
    return true;
  }

  refuse(error: LatticeError): void {
    const { runtime } = this.#services;
    betweenTurns(runtime, () => runtime.turns.abort(this.#turn, error));
  }

  /** Fails a root that waits for a lock of a dropped branch. */
  abort(): void {
    if (this.#awaitedCount > 0) this.#services.runtime.turns.abort(this.#turn, locksLost());
  }

  /** Takes the keys out of their branch, which would release them before the decision. */
  detach(): void {
    if (this.branch.isDropped) throw this.#turn.letPass(locksLost());
    this.#isDetached = true;
    for (const { address } of this.keys) this.branch.keys.delete(address.name);
    if (this.branch.keys.size === 0) this.branch.drop();
  }

  release(): void {
    if (this.#isDetached) for (const key of this.keys) key.release();
  }
}
