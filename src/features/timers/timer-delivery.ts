/**
 * Decides which timers of the entities led by this node are due, and tracks those that have fired.
 * Pure: it is told the committed timers, the time and how each firing ended, and returns what to do
 * now and when to ask again.
 *
 *     update ─▶ waits until it is due ─▶ fires ─▶ over, and out of the committed timers
 *                  ▲    back-off           ├─▶ not now, or not known: again
 *                  └───────────────────────┴─▶ refused for good: given up, in a commit of its own
 *
 * A timer is removed from the entity's state by the commit of the turn that it started
 * (`turn-runner.ts`). So firing it again does no harm, and a new primary starts from what the
 * entities hold.
 */
import type { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import { isSameTimer } from "../../state/envelope/timers.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { DueQueue, notQueued } from "../../runtime/scheduler/due-queue.ts";
import type { QueueItem } from "../../runtime/scheduler/due-queue.ts";
import { backOffMs, isFinal } from "../../runtime/outbox/redelivery.ts";

/** Something to do with a timer now; report its end to `ended`. */
export interface TimerTask {
  readonly entity: EntityName;
  readonly timer: EntityTimer;
  /** The handler refused for good: the timer must be dropped, not fired. */
  readonly isRefused: boolean;
}

/** Tasks in progress at once. */
export const firingsMax = 256;
/** Timers that one `take` looks at although they have moved to a later time. */
const movedMax = 256;

export class TimerDelivery {
  readonly #random: Random;
  readonly #owners = new Map<EntityName, Owner>();
  readonly #queue = new DueQueue<Pending>();
  /** Due timers that had to wait for another one of their entity, and can now fire. */
  readonly #ready: Pending[] = [];
  #underWayCount = 0;
  #count = 0;
  #updateCount = 0;
  #firedCount = 0;
  #failedCount = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Timers in the committed state of the known entities. */
  get count(): number {
    return this.#count;
  }

  /** Timers that are known to have taken effect. */
  get firedCount(): number {
    return this.#firedCount;
  }

  /** Timers whose handler refused for good. */
  get failedCount(): number {
    return this.#failedCount;
  }

  /**
   * When `take` will next return something; `Infinity`: not before a task ends or an update comes.
   */
  get nextAt(): number {
    if (this.#underWayCount >= firingsMax) return Infinity;
    return this.#ready.length > 0 ? -Infinity : (this.#queue.first?.wakeAt ?? Infinity);
  }

  /** Timers that are due and not known to have fired. Costs a pass. */
  dueCount(now: number): number {
    let count = 0;
    for (const { pending } of this.#owners.values()) {
      for (const { timer, isOver } of pending.values()) if (timer.at <= now && !isOver) count += 1;
    }
    return count;
  }

  /**
   * Updates the committed timers of an entity that this node leads. Call it when the node starts to
   * lead the entity, and whenever they may have changed.
   */
  update(name: EntityName, timers: readonly EntityTimer[]): void {
    const owner = this.#owners.get(name) ?? this.#newOwner(name, timers.length);
    if (owner === undefined) return;
    const round = ++this.#updateCount;
    for (const timer of timers) {
      const known = owner.pending.get(timer.id);
      const isSame = known !== undefined && isSameTimer(known.timer, timer);
      const pending = isSame ? known : this.#set(owner, timer, known);
      pending.toldIn = round;
    }
    if (owner.pending.size > timers.length) {
      for (const pending of owner.pending.values()) {
        if (pending.toldIn !== round) this.#forget(pending);
      }
    }
    if (timers.length === 0) this.#owners.delete(name);
  }

  /** This node no longer leads the entity: its new primary goes on. */
  drop(name: EntityName): void {
    this.update(name, []);
  }

  /** Drops everything. */
  stop(): void {
    for (const name of [...this.#owners.keys()]) this.drop(name);
    this.#ready.length = 0;
  }

  /**
   * What to do now. Only one task per entity: its handlers run one after the other anyway, and a
   * slow entity then does not delay others.
   */
  take(now: number): readonly TimerTask[] {
    const tasks: TimerTask[] = [];
    while (this.#underWayCount < firingsMax) {
      const next = this.#takeNext(now);
      if (next === undefined) break;
      next.owner.isBusy = true;
      this.#underWayCount += 1;
      tasks.push(next);
    }
    return tasks;
  }

  /**
   * A task is over. `undefined`: committed.
   * @returns whether it was refused for good just now
   */
  ended(task: TimerTask, error: LatticeError | undefined, now: number): boolean {
    const pending = task as Pending;
    this.#underWayCount -= 1;
    this.#free(pending.owner);
    if (error === undefined) {
      pending.isOver = true;
      if (!pending.isRefused) this.#firedCount += 1;
      return false;
    }
    if (pending.isGone) return false;
    if (isFinal(error) && !pending.isRefused) {
      this.#failedCount += 1;
      pending.isRefused = true;
      pending.attempts = 0;
      pending.wakeAt = now;
      this.#queue.add(pending);
      return true;
    }
    pending.attempts += 1;
    pending.wakeAt = now + (error.retryAfterMs ?? 0) + backOffMs(pending.attempts, this.#random);
    this.#queue.add(pending);
    return false;
  }

  #newOwner(name: EntityName, timerCount: number): Owner | undefined {
    if (timerCount === 0) return undefined;
    const owner = new Owner(name);
    this.#owners.set(name, owner);
    return owner;
  }

  /** @param before the one with the same id */
  #set(owner: Owner, timer: EntityTimer, before: Pending | undefined): Pending {
    if (before !== undefined && canMove(before, timer)) {
      before.timer = timer;
      before.attempts = 0;
      return before;
    }
    if (before !== undefined) this.#forget(before);
    const pending = pendingOf(owner, timer);
    owner.pending.set(timer.id, pending);
    this.#queue.add(pending);
    this.#count += 1;
    return pending;
  }

  #forget(pending: Pending): void {
    pending.isGone = true;
    pending.owner.pending.delete(pending.timer.id);
    this.#queue.remove(pending);
    this.#count -= 1;
  }

  #takeNext(now: number): Pending | undefined {
    for (;;) {
      const next = this.#ready.shift() ?? this.#takeDue(now);
      if (next === undefined) return undefined;
      if (next.isGone) continue;
      if (!next.owner.isBusy) return next;
      next.owner.held.push(next);
    }
  }

  #takeDue(now: number): Pending | undefined {
    for (let moved = 0; moved < movedMax; moved += 1) {
      const { first } = this.#queue;
      if (first === undefined || first.wakeAt > now) return undefined;
      this.#queue.remove(first);
      if (first.timer.at <= now) return first;
      first.wakeAt = first.timer.at;
      this.#queue.add(first);
    }
    return undefined;
  }

  #free(owner: Owner): void {
    owner.isBusy = false;
    const next = owner.held.find(({ isGone }) => !isGone);
    if (next === undefined) owner.held.length = 0;
    else {
      owner.held.splice(0, owner.held.indexOf(next) + 1);
      this.#ready.push(next);
    }
  }
}

/** An entity with timers. */
class Owner {
  readonly name: EntityName;
  /** By id. */
  readonly pending = new Map<string, Pending>();
  /** Due timers that wait for another one of this entity, in order. */
  readonly held: Pending[] = [];
  isBusy = false;

  constructor(name: EntityName) {
    this.name = name;
  }
}

/** One timer of it. */
interface Pending extends TimerTask, QueueItem {
  readonly owner: Owner;
  timer: EntityTimer;
  /** When it is due, or tried again; earlier if it has moved to a later time (`canMove`). */
  wakeAt: number;
  isRefused: boolean;
  attempts: number;
  /** It took effect or was dropped, but is still among the committed timers. */
  isOver: boolean;
  /** It has been removed, or this node no longer leads the entity. */
  isGone: boolean;
  /** The last `update` that included it. */
  toldIn: number;
}

/**
 * Whether a waiting timer can become another one where it is in the queue. One that is set again and
 * again, each time for later, then costs nothing until its first time comes.
 */
function canMove({ queueIndex, wakeAt, isRefused }: Pending, { at }: EntityTimer): boolean {
  return queueIndex !== notQueued && at >= wakeAt && !isRefused;
}

function pendingOf(owner: Owner, timer: EntityTimer): Pending {
  return {
    owner,
    entity: owner.name,
    timer,
    wakeAt: timer.at,
    queueIndex: notQueued,
    isRefused: false,
    attempts: 0,
    isOver: false,
    isGone: false,
    toldIn: 0,
  };
}
