/**
 * What an entity has received but cannot apply yet. Streams are ordered, so both lists are normally
 * empty; they make it possible to apply commits in any order.
 *
 * - *held* commits lack an earlier commit of their writer;
 * - *deferred* operations remove what another writer has written in a commit that has not arrived
 *   yet. The rest of their commit is applied.
 */
import { LatticeError } from "../model/error.ts";
import type { WriterId } from "../model/ids.ts";
import type { CausalVector } from "./crdt/causal-vector.ts";
import type { StateCommit } from "./commit.ts";
import type { ConfirmOperation, ParkOperation, RemoveOperation } from "./operation.ts";

export type DeferrableOperation = RemoveOperation | ConfirmOperation | ParkOperation;

export interface DeferredOperation {
  readonly writer: WriterId;
  readonly sequence: number;
  /** The index of the operation within its commit. */
  readonly index: number;
  readonly operation: DeferrableOperation;
}

/** An entity rejects further commits once this many changes are waiting for earlier ones. */
const postponedMax = 1_024;

export class Postponed {
  #held: readonly StateCommit[] = [];
  #deferred: readonly DeferredOperation[] = [];

  /** Rebuilds an entity's postponed changes from decoded commits and operations. */
  static of(held: StateCommit[], deferred: DeferredOperation[]): Postponed {
    const postponed = new Postponed();
    postponed.#held = held.sort(compareDots);
    postponed.#deferred = deferred.sort(compareDeferred);
    return postponed;
  }

  /**
   * Checks that more changes can be postponed.
   * @throws LatticeError `overloaded` if too many are waiting
   */
  checkRoom(entity: string): void {
    const count = this.#held.length + this.#deferred.length;
    if (count < postponedMax) return;
    const waiting = `${count} changes wait for earlier ones that have not arrived`;
    throw new LatticeError("overloaded", `${entity}: ${waiting}; fetch a whole copy instead`);
  }

  get isEmpty(): boolean {
    return this.#held.length === 0 && this.#deferred.length === 0;
  }

  /** The commits that wait for an earlier commit of their writer, ordered by (writer, sequence). */
  get held(): readonly StateCommit[] {
    return this.#held;
  }

  /** The removals that wait for the writes they remove, ordered by (writer, sequence, index). */
  get deferred(): readonly DeferredOperation[] {
    return this.#deferred;
  }

  /** Holds a commit until its predecessor arrives. Returns false if it is already held. */
  hold(commit: StateCommit): boolean {
    if (this.#held.some((held) => compareDots(held, commit) === 0)) return false;
    this.#held = [...this.#held, commit].sort(compareDots);
    return true;
  }

  /**
   * Removes and returns a buffered commit that is next in its writer's sequence according to
   * `vector`, if there is one.
   */
  takeNext(vector: CausalVector): StateCommit | undefined {
    const next = this.#held.find((held) => held.sequence === vector.get(held.writer) + 1);
    if (next !== undefined) this.#held = this.#held.filter((held) => held !== next);
    return next;
  }

  defer(operation: DeferredOperation): void {
    if (this.#deferred.some((other) => compareDeferred(other, operation) === 0)) return;
    this.#deferred = [...this.#deferred, operation].sort(compareDeferred);
  }

  /** Removes and returns all deferred operations. */
  takeDeferred(): readonly DeferredOperation[] {
    const deferred = this.#deferred;
    this.#deferred = [];
    return deferred;
  }

  /**
   * Drops the deferred operations that remove state. They are obsolete once the entity has been
   * deleted or recreated.
   */
  dropRemovals(): void {
    this.#deferred = this.#deferred.filter((deferred) => !isRemoval(deferred));
  }

  /**
   * Adds the changes that another copy has postponed.
   * @param withRemovals false if that copy's state is from an older incarnation, whose removals are
   *   obsolete
   */
  merge(other: Postponed, withRemovals: boolean): void {
    for (const held of other.#held) this.hold(held);
    for (const deferred of other.#deferred) {
      if (withRemovals || !isRemoval(deferred)) this.defer(deferred);
    }
  }

  /** Discards buffered commits that `vector` already includes, as happens after a merge. */
  dropCovered(vector: CausalVector): void {
    this.#held = this.#held.filter((held) => !vector.covers(held.writer, held.sequence));
  }

  clone(): Postponed {
    const copy = new Postponed();
    copy.#held = this.#held;
    copy.#deferred = this.#deferred;
    return copy;
  }
}

/** Whether a deferred operation removes state, as opposed to an outbox entry. */
function isRemoval(deferred: DeferredOperation): boolean {
  return deferred.operation.type === "remove";
}

interface Dot {
  readonly writer: WriterId;
  readonly sequence: number;
}

function compareDots(a: Dot, b: Dot): number {
  return a.writer - b.writer || a.sequence - b.sequence;
}

function compareDeferred(a: DeferredOperation, b: DeferredOperation): number {
  return compareDots(a, b) || a.index - b.index;
}
