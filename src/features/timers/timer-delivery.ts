/**
 * Fires the timers of the entities that this node leads, one at a time for each entity, until they
 * are known to have taken effect.
 *
 *     update ─▶ waits until it is due ─▶ fires ─▶ done, and removed from the committed timers
 *                  ▲    back-off           ├─▶ retryable error or unknown outcome: fired again
 *                  └───────────────────────┴─▶ final error: dropped, in a commit of its own
 *
 * The turn that a timer starts removes it from the entity's state in the same commit
 * (`timer-turn.ts`). So firing it again is harmless, and a new primary starts from the stored
 * timers.
 */
import type { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { Job, Scheduler } from "../../runtime/scheduler/scheduler.ts";
import { WorkQueue } from "../../runtime/scheduler/work-queue.ts";
import { isSameTimer, type EntityTimer } from "../../state/envelope/timers.ts";
import { expiryTimerId } from "../../state/envelope/expiry.ts";
import { notQueued } from "../../runtime/scheduler/due-queue.ts";
import { isFinal, retryDelayMs } from "../../runtime/outbox/redelivery.ts";
import { isDeliberate } from "../../runtime/turns/deliberate-refusal.ts";

/** A due timer that is to be fired or dropped. */
export interface TimerTask {
  readonly entity: EntityName;
  readonly timer: EntityTimer;
  /**
   * Whether the handler failed with a final error, so the timer must be dropped rather than fired.
   */
  readonly isRefused: boolean;
  /** The handler's final error, unless it was a refusal with `ctx.fail`. */
  readonly accident: LatticeError | undefined;
}

export interface TimerDeliveryOptions {
  readonly scheduler: Scheduler;
  readonly clusterNow: () => number;
  readonly random: Random;
  /**
   * Fires or drops a timer, then calls `done` once. `done` receives no error if the change was
   * committed.
   */
  perform(task: TimerTask, done: (error: LatticeError | undefined) => void): void;
  /** Called once for a timer whose handler failed with a final error. */
  refused(task: TimerTask, error: LatticeError): void;
}

/** How many timers a node may be firing concurrently, not counting those that have stalled. */
export const firingsMax = 256;
/** The least time between two runs of a key's `onExpire`, which may let the key expire again at once. */
const expiryPauseMs = 1_000;

export class TimerDelivery {
  readonly #options: TimerDeliveryOptions;
  readonly #entities = new Map<EntityName, EntityTimers>();
  /** The queue of due timers, with at most one per entity. */
  readonly #firing: WorkQueue<Pending>;
  #count = 0;
  #updateCount = 0;
  #firedCount = 0;
  #failedCount = 0;

  constructor(options: TimerDeliveryOptions) {
    this.#options = options;
    this.#firing = new WorkQueue(options.scheduler, firingsMax, (pending, ended) =>
      this.#fire(pending, ended),
    );
  }

  /** The number of committed timers that are scheduled on this node. */
  get count(): number {
    return this.#count;
  }

  /** The number of timers that are known to have taken effect. */
  get firedCount(): number {
    return this.#firedCount;
  }

  /** The number of timers whose handler failed with a final error. */
  get failedCount(): number {
    return this.#failedCount;
  }

  /** Counts the timers that are due and not known to have fired. This scans all timers. */
  dueCount(now: number): number {
    let count = 0;
    for (const { pending } of this.#entities.values()) {
      for (const { timer, isOver } of pending.values()) if (timer.at <= now && !isOver) count += 1;
    }
    return count;
  }

  /**
   * Updates the committed timers of an entity that this node leads. Call it when the node becomes
   * the entity's primary, whenever the timers may have changed, and with an empty list when it
   * stops being the primary.
   */
  update(name: EntityName, timers: readonly EntityTimer[]): void {
    const all = this.#entities.get(name) ?? this.#newEntity(name, timers.length);
    if (all === undefined) return;
    const round = ++this.#updateCount;
    for (const timer of timers) {
      const known = all.pending.get(timer.id);
      const isSame = known !== undefined && isSameTimer(known.timer, timer);
      const pending = isSame ? known : this.#set(all, timer, known);
      pending.toldIn = round;
    }
    if (all.pending.size > timers.length) {
      for (const pending of all.pending.values()) {
        if (pending.toldIn !== round) this.#forget(pending);
      }
    }
    if (timers.length === 0) this.#entities.delete(name);
  }

  #newEntity(name: EntityName, timerCount: number): EntityTimers | undefined {
    if (timerCount === 0) return undefined;
    const all = { name, pending: new Map(), held: [], isBusy: false, due: this.#due };
    this.#entities.set(name, all);
    return all;
  }

  /**
   * Schedules a new or changed timer.
   * @param before the earlier entry with the same id, which is reused if it is still waiting to
   *   fire
   */
  #set(all: EntityTimers, timer: EntityTimer, before: Pending | undefined): Pending {
    const isWaiting = before !== undefined && before.dueAt < Infinity && !before.isRefused;
    if (before !== undefined && !isWaiting) this.#forget(before);
    const pending = isWaiting ? before : new Pending(all, timer);
    if (!isWaiting) this.#count += 1;
    pending.timer = timer;
    pending.attempts = 0;
    all.pending.set(timer.id, pending);
    const { scheduler, clusterNow } = this.#options;
    const hasJustExpired = timer.id === expiryTimerId && before !== undefined && !isWaiting;
    scheduler.at(
      hasJustExpired ? Math.max(timer.at, clusterNow() + expiryPauseMs) : timer.at,
      pending,
    );
    return pending;
  }

  #forget(pending: Pending): void {
    pending.isGone = true;
    pending.all.pending.delete(pending.timer.id);
    this.#options.scheduler.cancel(pending);
    this.#count -= 1;
  }

  /**
   * Queues a due timer. Each entity fires only one timer at a time, so that a slow entity cannot
   * delay the timers of others. This costs nothing, because an entity's handlers run serially
   * anyway.
   */
  readonly #due = (pending: Pending): void => {
    const { all } = pending;
    if (all.isBusy) {
      all.held.push(pending);
      return;
    }
    all.isBusy = true;
    this.#firing.add(pending, all.name, pending.attempts > 0);
    this.#firing.run();
  };

  #fire(pending: Pending, ended: () => void): void {
    if (pending.isGone) {
      this.#free(pending.all);
      ended();
      return;
    }
    this.#options.perform(pending, (error) => {
      this.#ended(pending, error);
      this.#free(pending.all);
      ended();
    });
  }

  #ended(pending: Pending, error: LatticeError | undefined): void {
    if (error === undefined) {
      pending.isOver = true;
      if (!pending.isRefused) this.#firedCount += 1;
      return;
    }
    if (pending.isGone) return;
    const { scheduler, clusterNow, random } = this.#options;
    if (isFinal(error) && !pending.isRefused) {
      this.#failedCount += 1;
      pending.isRefused = true;
      pending.accident = isDeliberate(error) ? undefined : error;
      pending.attempts = 0;
      scheduler.at(clusterNow(), pending);
      this.#options.refused(pending, error);
      return;
    }
    pending.attempts += 1;
    scheduler.at(clusterNow() + retryDelayMs(pending.attempts, error, random), pending);
  }

  #free(all: EntityTimers): void {
    const next = all.held.shift();
    if (next === undefined) all.isBusy = false;
    else this.#firing.add(next, all.name, next.attempts > 0);
  }
}

interface EntityTimers {
  readonly name: EntityName;
  /** The entity's timers, by id. */
  readonly pending: Map<string, Pending>;
  /** The queue of due timers that are waiting for another timer of the same entity to finish. */
  readonly held: Pending[];
  isBusy: boolean;
  readonly due: (pending: Pending) => void;
}

/** A scheduled timer. It doubles as its scheduler job, to save memory when there are millions. */
class Pending implements TimerTask, Job {
  readonly all: EntityTimers;
  timer: EntityTimer;
  dueAt = Infinity;
  wakeAt = Infinity;
  queueIndex: number = notQueued;
  isRefused = false;
  accident: LatticeError | undefined = undefined;
  attempts = 0;
  /**
   * Whether the timer has fired or been dropped, but is still listed among the committed timers.
   */
  isOver = false;
  /** Whether the timer was removed, or this node no longer leads its entity. */
  isGone = false;
  /** The number of the last `update` call that listed this timer, used to find removed timers. */
  toldIn = 0;

  constructor(all: EntityTimers, timer: EntityTimer) {
    this.all = all;
    this.timer = timer;
  }

  get entity(): EntityName {
    return this.all.name;
  }

  run(): void {
    this.all.due(this);
  }
}
