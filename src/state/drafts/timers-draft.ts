/**
 * The draft of an entity's timers: tracks those that a turn sets, cancels, or removes because they
 * are due.
 */
import { crdt } from "../../definition/kinds.ts";
import { LatticeError } from "../../model/error.ts";
import { Place } from "./draft-node.ts";
import { ElementsDraft } from "./elements-draft.ts";
import { timersField } from "../crdt/field-tag.ts";
import type { OperationList } from "./operation-list.ts";
import type { Scope } from "./scope.ts";
import {
  checkTimerRoom,
  compareTimers,
  isSameTimer,
  leasesMax,
  nextDue,
  readTimer,
  timerIn,
  timerValue,
  type EntityTimer,
  type TimerSetting,
} from "../envelope/timers.ts";

const kind = crdt.map();
const path = [timersField];

interface Used {
  readonly count: number;
  readonly inputBytes: number;
}

export class TimersDraft {
  readonly #scope: Scope;
  readonly #elements: ElementsDraft;
  /**
   * The count and total input size of the timers, excluding those that wait for a client to
   * disconnect. Computed when a timer is first set.
   */
  #used: Used | undefined = undefined;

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
   * Sets a timer, and replaces one with the same id.
   * @param timer its input is owned by the state from now on
   * @throws LatticeError `overloaded` if there are too many; `too_large` if the turn writes too
   *   much
   */
  set(timer: TimerSetting): void {
    this.#scope.checkReadable();
    const before = this.get(timer.id);
    const growth = timer.input.length - (before?.input.length ?? 0);
    const used = this.#used ?? this.#count();
    const inputBytes = used.inputBytes + growth;
    const count = used.count + (before === undefined ? 1 : 0);
    // After a network partition there may be more timers than allowed. Changes that add none are
    // still possible then.
    checkTimerRoom(before === undefined ? count : 0, growth > 0 ? inputBytes : 0);
    this.#write(timer);
    this.#used = { count, inputBytes };
  }

  /** Sets a timer that waits for a client to disconnect. Such timers have a limit of their own. */
  setLeased(timer: TimerSetting): void {
    this.#scope.checkReadable();
    const { size } = this.#elements;
    const isFull = size >= leasesMax && size - this.#count().count >= leasesMax;
    if (isFull && !this.#elements.has(timer.id)) {
      const full = `this entity waits for ${leasesMax} clients to leave already`;
      throw new LatticeError("overloaded", `${full}: spread them over more keys`);
    }
    this.#write(timer);
  }

  has(id: string): boolean {
    return this.#elements.has(id);
  }

  /** Cancels a timer, and returns whether it existed. */
  cancel(id: string): boolean {
    this.#scope.checkReadable();
    const wasSet = this.#elements.has(id);
    this.#elements.remove(id);
    if (!wasSet) return false;
    this.#used = undefined;
    return true;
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
    else this.#write({ ...present, ...nextDue(present, every, now) });
    return true;
  }

  /** Discards this turn's changes to timers. Called when the turn deletes the entity. */
  reset(): void {
    this.#elements.reset();
    this.#used = undefined;
  }

  collect(operations: OperationList): void {
    this.#elements.collect(operations);
  }

  #write(timer: TimerSetting): void {
    this.#elements.write(timer.id, timerValue(timer));
  }

  get(id: string): TimerSetting | undefined {
    const value = this.#elements.get(id);
    return value === undefined ? undefined : readTimer(id, value);
  }

  #count(): Used {
    const timers = this.list().filter(({ lease }) => lease === undefined);
    const inputBytes = timers.reduce((sum, { input }) => sum + input.length, 0);
    return { count: timers.length, inputBytes };
  }
}
