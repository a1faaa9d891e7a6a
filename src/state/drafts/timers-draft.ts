/**
 * The draft of an entity's timers: tracks those that a turn sets, cancels, or removes because they
 * are due.
 */
import { crdt } from "../../definition/kinds.ts";
import { Place } from "./draft-node.ts";
import { ElementsDraft } from "./elements-draft.ts";
import { timersField } from "../crdt/field-tag.ts";
import type { OperationList } from "../operation-list.ts";
import type { Scope } from "./scope.ts";
import {
  compareTimers,
  isSameTimer,
  nextDue,
  readTimer,
  timerIn,
  timerValue,
  totalOf,
  type EntityTimer,
  type TimerLimit,
  type TimerSetting,
} from "../envelope/timers.ts";

const kind = crdt.map();
const path = [timersField];

export class TimersDraft {
  readonly #scope: Scope;
  readonly #elements: ElementsDraft;
  /** The ids of the timers that this turn has set, or has moved to their next time. */
  readonly #written = new Set<string>();
  /** How much all timers count toward each limit that has been asked for. */
  readonly #totals = new Map<TimerLimit, number>();

  constructor(scope: Scope) {
    this.#scope = scope;
    this.#elements = new ElementsDraft(new Place(scope, kind, path, undefined));
  }

  /** All pending timers, this turn's changes included, the next one first. */
  list(): TimerSetting[] {
    const timers: TimerSetting[] = [];
    for (const [id, value] of this.#elements.entries()) {
      const timer = readTimer(id, value);
      if (timer !== undefined) timers.push(timer);
    }
    return timers.sort(compareTimers);
  }

  /**
   * Sets a timer, and replaces one with the same id. The caller checks `timerLimits`.
   * @param timer its input is owned by the state from now on
   * @throws LatticeError `too_large` if the turn writes too much
   */
  set(timer: TimerSetting): void {
    this.#scope.checkReadable();
    const before = this.#totals.size === 0 ? undefined : this.get(timer.id);
    this.#elements.write(timer.id, timerValue(timer));
    this.#written.add(timer.id);
    for (const [limit, total] of this.#totals)
      this.#totals.set(limit, total + growthOf(limit, before, timer));
  }

  /**
   * Returns how much all timers would count toward a limit if `timer` were set, or 0 if it adds nothing.
   * So a key that a merge has taken beyond a limit can still change its timers.
   */
  totalWith(limit: TimerLimit, timer: TimerSetting): number {
    this.#scope.checkReadable();
    const growth = growthOf(limit, this.get(timer.id), timer);
    if (growth <= 0) return 0;
    return growth + this.#totals.getOrInsertComputed(limit, () => totalOf(limit, this.list()));
  }

  /** Whether the timer is pending, and this turn has not set it. */
  isUntouched(id: string): boolean {
    return this.has(id) && !this.#written.has(id);
  }

  /** The number of pending timers. */
  get size(): number {
    return this.#elements.size;
  }

  has(id: string): boolean {
    return this.#elements.has(id);
  }

  /** Cancels a timer, and returns whether it existed. */
  cancel(id: string): boolean {
    this.#scope.checkReadable();
    const wasSet = this.#elements.has(id);
    this.#elements.remove(id);
    if (wasSet) this.#totals.clear();
    return wasSet;
  }

  /**
   * Removes a due timer, or reschedules it if it is periodic. Call this before any other change to
   * the turn's timers.
   * @param now milliseconds since the epoch
   * @returns false if the timer was cancelled, replaced or already removed
   * @throws LatticeError `unavailable` if this node cannot read the timer's calendar
   */
  take(timer: EntityTimer, now: number): boolean {
    this.#scope.checkReadable();
    const present = timerIn(this.#scope.committed(timersField), timer.id);
    if (present === undefined || !isSameTimer(present, timer)) return false;
    const { every } = present;
    if (every === undefined) this.#elements.remove(timer.id);
    else this.set({ ...present, ...nextDue(present, every, now) });
    return true;
  }

  /** Discards this turn's changes to timers. Called when the turn deletes the entity. */
  reset(): void {
    this.#elements.reset();
    this.#written.clear();
    this.#totals.clear();
  }

  collect(operations: OperationList): void {
    this.#elements.collect(operations);
  }

  get(id: string): TimerSetting | undefined {
    const value = this.#elements.get(id);
    return value === undefined ? undefined : readTimer(id, value);
  }
}

function growthOf(
  { sizeOf }: TimerLimit,
  before: TimerSetting | undefined,
  after: TimerSetting,
): number {
  return sizeOf(after) - (before === undefined ? 0 : sizeOf(before));
}
