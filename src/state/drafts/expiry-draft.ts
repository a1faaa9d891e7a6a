/** A turn's change to the time at which its entity expires (`envelope/expiry.ts`). */
import { expiryField } from "../crdt/field-tag.ts";
import { expiryValue, outlastingExpiry } from "../envelope/expiry.ts";
import { isSameTimer, type EntityTimer } from "../envelope/timers.ts";
import { hiddenRemoval, hiddenWrite } from "./hidden-fields.ts";
import type { OperationList } from "../operation-list.ts";
import type { Scope } from "./scope.ts";

export class ExpiryDraft {
  /** Whether the turn counts as a use of the entity, even if no state changes. */
  isTouched = false;
  readonly #scope: Scope;
  /** The expiry that this turn will write, in its stored form, or `null` to remove it. */
  #stored: number | null | undefined = undefined;
  /** The earliest expiry that `keepUntil` allows, or 0 if the expiry is not to be extended. */
  #keptUntil = 0;

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Whether this turn sets the entity's expiry time. */
  get isSet(): boolean {
    return (this.#stored ?? -1) >= 0;
  }

  /** Whether this turn marks the entity as expired. */
  get lapses(): boolean {
    return (this.#stored ?? 0) < 0;
  }

  /** Sets the expiry time, in milliseconds since the epoch. `Infinity` means never. */
  set(at: number): void {
    this.#stored = expiryValue(at);
  }

  /** Leaves the entity as if no expiry had ever been set. */
  remove(): void {
    this.#stored = null;
  }

  /** Extends the expiry to at least `at`, if the turn changes the state and sets no expiry itself. */
  keepUntil(at: number): void {
    this.#keptUntil = at;
  }

  /** Makes `keepUntil` extend the entity's expiry, if it has one, even if no state changes. */
  touch(): void {
    this.isTouched = this.#scope.entity.expireAt !== undefined && !this.#scope.isBlank;
  }

  /** Marks the entity as expired, unless the turn sets a new expiry. Returns false if the timer is out of date. */
  take(timer: EntityTimer): boolean {
    const present = this.#scope.entity.expiryTimer(timer.operation);
    if (present === undefined || !isSameTimer(present, timer)) return false;
    this.#stored = -present.at;
    return true;
  }

  /** Like `take`, for an expiry that has been marked already. Returns false if its state is gone. */
  takeLapsed(at: number): boolean {
    const { lapsedAt, expireAt } = this.#scope.entity;
    if (lapsedAt === 0 || expireAt !== at) return false;
    this.#stored = -at;
    return true;
  }

  /** Discards the expiry that the turn has set so far. */
  reset(): void {
    this.#stored = undefined;
  }

  /**
   * Applies `keepUntil`, because the turn has used the entity.
   * @param beginsAnewOnFork whether the turn writes an expired entity without a majority
   */
  renew(beginsAnewOnFork: boolean): void {
    if (this.#stored !== undefined) return;
    const { entity, isBlank } = this.#scope;
    const present = isBlank ? 0 : (entity.expireAt ?? 0);
    if (present < this.#keptUntil) this.#stored = this.#keptUntil;
    else if (beginsAnewOnFork) this.#stored = outlastingExpiry;
  }

  collect(operations: OperationList): void {
    if (this.#stored === null) operations.push(hiddenRemoval(this.#scope, expiryField));
    else if (this.#stored !== undefined)
      operations.push(hiddenWrite(this.#scope, expiryField, this.#stored));
  }
}
