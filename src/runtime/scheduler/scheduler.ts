/**
 * Runs all that a node does later: after a delay, or at a time of the cluster's clock. Closing it
 * cancels everything, because a stopped node must leave no timer behind, or its process would not exit.
 */
import type { Timer, Timers } from "../../platform/platform.ts";
import { DueQueue, notQueued, type QueueItem } from "./due-queue.ts";

/** Work for a time of the cluster's clock. The fields belong to the scheduler: start as `newJob` does. */
export interface Job extends QueueItem {
  /** `Infinity` while it is not scheduled. */
  dueAt: number;
  /** Its place in the queue; earlier than `dueAt` if it was postponed. */
  wakeAt: number;
  /** It can wait until the node runs again for some other reason. */
  readonly isUpkeep?: boolean;
  run(): void;
}

/** A job that is not scheduled yet. */
export function newJob(run: () => void): Job {
  return { dueAt: Infinity, wakeAt: Infinity, queueIndex: notQueued, run };
}

/** While the scheduler sleeps, the cluster's clock may be slewed by up to a thousandth of this. */
const sleepMsMax = 60_000;
/** With the next one: so that work which is always due leaves time for calls. */
const sleepMsMin = 1;
const jobsAtOnce = 256;

export class Scheduler implements Timers {
  readonly #timers: Timers;
  readonly #clusterNow: () => number;
  readonly #running = new Set<Timer>();
  readonly #jobs = new DueQueue<Job>();
  /** One platform timer serves all jobs. */
  #alarm: Timer | undefined = undefined;
  #alarmAt = Infinity;
  /** While jobs run: those that they schedule wait until then, even if they are due. */
  #nextRoundAt = -Infinity;
  #isClosed = false;

  /** @param clusterNow the cluster's time in milliseconds */
  constructor(timers: Timers, clusterNow: () => number) {
    this.#timers = timers;
    this.#clusterNow = clusterNow;
  }

  /** No job runs before this time. */
  get nextAt(): number {
    return this.#jobs.first?.wakeAt ?? Infinity;
  }

  /** When the first job is due that is no upkeep. Looks at all of them. */
  nextDueAt(): number {
    let first = Infinity;
    for (const { dueAt, isUpkeep } of this.#jobs.items)
      if (!isUpkeep && dueAt < first) first = dueAt;
    return first;
  }

  /**
   * Runs a job once at `time`, in place of any time that it had. Postponing a job costs nothing until
   * its first time comes, so it can be done with every commit.
   */
  at(time: number, job: Job): void {
    job.dueAt = time;
    if (job.queueIndex !== notQueued && job.wakeAt <= time) return;
    this.#jobs.remove(job);
    job.wakeAt = Math.max(time, this.#nextRoundAt);
    this.#jobs.add(job);
    this.#setAlarm(time);
  }

  /** Does nothing for a job that is not scheduled. */
  cancel(job: Job): void {
    job.dueAt = Infinity;
    this.#jobs.remove(job);
  }

  /** The cluster's clock was set: jobs may be due sooner. */
  clockSet(): void {
    this.#rearm();
  }

  after(delayMs: number, run: () => void): Timer {
    if (this.#isClosed) return ended;
    const timer = this.#timers.after(delayMs, () => {
      this.#running.delete(timer);
      run();
    });
    this.#running.add(timer);
    return {
      cancel: () => {
        timer.cancel();
        this.#running.delete(timer);
      },
    };
  }

  defer(run: () => void): void {
    this.#timers.defer(() => {
      if (!this.#isClosed) run();
    });
  }

  afterPoll(run: () => void): void {
    this.#timers.afterPoll(() => {
      if (!this.#isClosed) run();
    });
  }

  /** Nothing runs from now on, whenever it is scheduled. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#running) timer.cancel();
    this.#running.clear();
  }

  #setAlarm(time: number): void {
    if (time >= this.#alarmAt) return;
    this.#alarm?.cancel();
    this.#alarmAt = time;
    const delayMs = Math.min(sleepMsMax, Math.max(sleepMsMin, time - this.#clusterNow()));
    this.#alarm = this.after(delayMs, this.#runDue);
  }

  #rearm(): void {
    this.#alarm?.cancel();
    this.#alarmAt = Infinity;
    this.#setAlarm(this.nextAt);
  }

  readonly #runDue = (): void => {
    // Jobs that are scheduled meanwhile set no alarm of their own.
    this.#alarmAt = -Infinity;
    const now = this.#clusterNow();
    this.#nextRoundAt = now + sleepMsMin;
    try {
      for (let count = 0; count < jobsAtOnce && !this.#isClosed; count += 1) {
        const job = this.#jobs.first;
        if (job === undefined || job.wakeAt > now) return;
        const { dueAt } = job;
        this.cancel(job);
        if (dueAt > now) this.at(dueAt, job);
        else job.run();
      }
    } finally {
      this.#nextRoundAt = -Infinity;
      this.#rearm();
    }
  };
}

const ended: Timer = Object.freeze({
  cancel: () => {
    return;
  },
});
