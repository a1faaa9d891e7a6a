/**
 * Fires the timers of the entities that this node leads, one at a time for each entity, until they
 * are known to have taken effect.
 *
 *     update ─▶ waits until it is due ─▶ fires ─▶ done, and removed from the committed timers
 *                  ▲    back-off           ├─▶ retryable error or unknown outcome: fired again
 *                  └───────────────────────┴─▶ final error: dropped, in a commit of its own
 *
 * An entity's timers fire in the order of their times, so they wait for an earlier one that backs off.
 * Only one that keeps failing by its own fault loses its place, and lines up anew for each attempt.
 *
 * The turn that a timer starts removes it from the entity's state in the same commit
 * (`timer-turn.ts`). So firing it again is harmless, and a new primary starts from the stored
 * timers.
 */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { Job, Scheduler } from "../../runtime/scheduler/scheduler.ts";
import { WorkQueue } from "../../runtime/scheduler/work-queue.ts";
import { isSameTimer, type EntityTimer } from "../../state/envelope/timers.ts";
import { expiryTimerId } from "../../state/envelope/expiry.ts";
import { notQueued } from "../../runtime/scheduler/due-queue.ts";
import { isFinal, retryDelayMs } from "../../runtime/outbox/redelivery.ts";

/** A due timer that is to be fired or dropped. */
export interface TimerTask {
  readonly entity: EntityName;
  readonly timer: EntityTimer;
  /** The handler's final error, if it had one. The timer must then be given up rather than fired. */
  readonly failure: LatticeError | undefined;
  /** The number of attempts that have failed. */
  readonly attempts: number;
}

/**
 * Receives the end of an attempt, which has no error if the change was committed.
 * @param isOwnFault whether the error concerns this timer's handler, so that others of its entity may succeed
 */
export type TimerDone = (error: LatticeError | undefined, isOwnFault?: boolean) => void;

export interface TimerDeliveryOptions {
  readonly scheduler: Scheduler;
  readonly clusterNow: () => number;
  readonly random: Random;
  /** Fires or drops a timer, then calls `done` once. */
  perform(task: TimerTask, done: TimerDone): void;
  /** Called once for a timer whose handler failed with a final error. */
  refused(task: TimerTask, error: LatticeError): void;
  /** Called after each run that has succeeded, or has failed by the timer's own fault. */
  ran?(task: TimerTask, error: LatticeError | undefined): void;
}

/** How many timers a node may be firing concurrently, not counting those that have stalled. */
export const firingsMax = 256;
/** The least time between two runs of a key's `onExpire`, which may let the key expire again at once. */
const expiryPauseMs = 1_000;
/** How long a timer that fails by its own fault keeps the later timers of its entity waiting. */
const placeKeptMs = 10_000;
/** An `onExpire` has failed once it was aborted this often since that of another key first had to wait for it. */
const expiryCyclesMax = 10;
const expiryCycle =
  "onExpire calls a key whose own onExpire leads back to this key, and each must run before the " +
  "other's call: use ctx.send in onExpire";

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
    let ready: Pending | undefined;
    for (const timer of timers) {
      const known = all.pending.get(timer.id);
      const isSame = known !== undefined && isSameTimer(known.timer, timer);
      const pending = isSame ? known : this.#set(all, timer, known);
      pending.toldIn = round;
      if (pending.isReady) ready = pending;
    }
    if (all.pending.size > timers.length) this.#forgetUntold(all, round);
    if (timers.length === 0) this.#entities.delete(name);
    // The timer that the others have waited for may be gone.
    if (ready !== undefined && !all.isBusy) this.#options.scheduler.at(ready.timer.at, ready);
  }

  /** Notes that the `onExpire` of another key cannot go on before that of this key has run. */
  expiryIsAwaited(name: EntityName): void {
    const pending = this.#entities.get(name)?.pending.get(expiryTimerId);
    if (pending !== undefined) (pending.setbacks ??= new Setbacks()).isAwaited = true;
  }

  #newEntity(name: EntityName, timerCount: number): EntityTimers | undefined {
    if (timerCount === 0) return undefined;
    const all = { name, pending: new Map(), isBusy: false, due: this.#due };
    this.#entities.set(name, all);
    return all;
  }

  /**
   * Schedules a new or changed timer.
   * @param before the earlier entry with the same id, which is reused if it is still waiting to
   *   fire
   */
  #set(all: EntityTimers, timer: EntityTimer, before: Pending | undefined): Pending {
    const isWaiting =
      before !== undefined && before.dueAt < Infinity && before.failure === undefined;
    if (before !== undefined && !isWaiting) this.#forget(before);
    const pending = isWaiting ? before : new Pending(all, timer);
    if (!isWaiting) this.#count += 1;
    pending.timer = timer;
    pending.attempts = 0;
    pending.isReady = false;
    pending.setbacks = undefined;
    all.pending.set(timer.id, pending);
    const { scheduler, clusterNow } = this.#options;
    const hasJustExpired = timer.id === expiryTimerId && before !== undefined && !isWaiting;
    scheduler.at(
      hasJustExpired ? Math.max(timer.at, clusterNow() + expiryPauseMs) : timer.at,
      pending,
    );
    return pending;
  }

  #forgetUntold(all: EntityTimers, round: number): void {
    for (const pending of all.pending.values()) if (pending.toldIn !== round) this.#forget(pending);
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
    pending.isReady = true;
    if (pending.all.isBusy) return;
    this.#queueNext(pending.all);
    this.#firing.run();
  };

  #queueNext(all: EntityTimers): void {
    const next = firstInLine(all);
    all.isBusy = next?.isReady === true;
    if (!all.isBusy) return;
    next!.isReady = false;
    this.#options.scheduler.cancel(next!);
    this.#firing.add(next!, all.name, next!.attempts > 0);
  }

  #fire(pending: Pending, ended: () => void): void {
    if (pending.isGone) {
      this.#queueNext(pending.all);
      ended();
      return;
    }
    pending.isFiring = true;
    this.#options.perform(pending, (error, isOwnFault = false) => {
      pending.isFiring = false;
      const counts = error === undefined || (!pending.isGone && (isOwnFault || isFinal(error)));
      if (counts && pending.failure === undefined) this.#options.ran?.(pending, error);
      this.#ended(pending, error, isOwnFault);
      this.#queueNext(pending.all);
      ended();
    });
  }

  #ended(pending: Pending, error: LatticeError | undefined, isOwnFault: boolean): void {
    if (error === undefined) {
      pending.isOver = true;
      if (pending.failure === undefined) this.#firedCount += 1;
      return;
    }
    const setbacks = (pending.setbacks ??= new Setbacks());
    if (pending.isGone) return;
    if (pending.failure !== undefined) this.#retry(pending, error, true);
    else if (isFinal(error)) this.#refuse(pending, error);
    else if (error.code === "aborted" && setbacks.countCycle() >= expiryCyclesMax)
      this.#refuse(pending, new LatticeError("failed_precondition", expiryCycle, { cause: error }));
    else this.#retry(pending, error, isOwnFault);
  }

  #refuse(pending: Pending, error: LatticeError): void {
    const { scheduler, clusterNow } = this.#options;
    this.#failedCount += 1;
    pending.failure = error;
    pending.attempts = 0;
    scheduler.at((pending.setbacks!.placeAt = clusterNow()), pending);
    this.#options.refused(pending, error);
  }

  #retry(pending: Pending, error: LatticeError, isOwnFault: boolean): void {
    const { scheduler, clusterNow, random } = this.#options;
    const now = clusterNow();
    pending.attempts += 1;
    const retryAt = now + retryDelayMs(pending.attempts, error, random);
    pending.setbacks!.failed(now, retryAt, isOwnFault);
    scheduler.at(retryAt, pending);
  }
}

/** Returns the timer that an entity fires next, which may not be due yet. */
function firstInLine({ pending }: EntityTimers): Pending | undefined {
  // No other timer runs once its key has expired.
  const expiry = pending.get(expiryTimerId);
  if (expiry?.isReady === true) return expiry;
  let first: Pending | undefined;
  for (const one of pending.values())
    if (!one.isOver && (first === undefined || one.placeAt < first.placeAt)) first = one;
  return first;
}

/** What the failed attempts of a timer have shown. Most timers have none. */
class Setbacks {
  /** The time by which the timer lines up, once it has lost its place. */
  placeAt = -Infinity;
  /** Whether the `onExpire` of another key has had to wait for this one. */
  isAwaited = false;
  #failingSinceAt = Infinity;
  #cycleCount = 0;

  failed(now: number, retryAt: number, isOwnFault: boolean): void {
    this.#failingSinceAt = isOwnFault ? Math.min(now, this.#failingSinceAt) : Infinity;
    if (this.placeAt > -Infinity || retryAt > this.#failingSinceAt + placeKeptMs)
      this.placeAt = retryAt;
  }

  /** Notes an abort, and returns how many have looked like a cycle of `onExpire` handlers. */
  countCycle(): number {
    if (this.isAwaited) this.#cycleCount += 1;
    return this.#cycleCount;
  }
}

interface EntityTimers {
  readonly name: EntityName;
  /** The entity's timers, by id. */
  readonly pending: Map<string, Pending>;
  /** Whether one of the timers is firing, or is queued for that. */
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
  failure: LatticeError | undefined = undefined;
  attempts = 0;
  setbacks: Setbacks | undefined = undefined;
  /** Whether the timer is due, and waits only for others of its entity. */
  isReady = false;
  isFiring = false;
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

  /** The time by which the timer lines up among those of its entity. */
  get placeAt(): number {
    return Math.max(this.timer.at, this.setbacks?.placeAt ?? -Infinity);
  }

  run(): void {
    this.all.due(this);
  }
}
