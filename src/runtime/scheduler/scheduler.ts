/**
 * Runs a node's deferred work, after a delay or at a given cluster time. Closing the scheduler
 * cancels everything, because a leftover timer would keep a stopped node's process from exiting.
 */
import type { Timer, Timers } from "../../platform/platform.ts";
import { TransientMap } from "../../platform/transient-map.ts";
import { DueQueue, notQueued, type QueueItem } from "./due-queue.ts";

/**
 * Work to run at a given cluster time. The scheduler maintains its fields; initialize them as
 * `newJob` does.
 */
export interface Job extends QueueItem {
  /** The cluster time at which the job is due, or `Infinity` if it is not scheduled. */
  dueAt: number;
  /**
   * The time by which the job is sorted in the queue. It is earlier than `dueAt` if the job was
   * postponed.
   */
  wakeAt: number;
  /** Whether the job is housekeeping, for which a sleeping node need not be woken. */
  readonly isUpkeep?: boolean;
  run(): void;
}

/** Creates an unscheduled job. */
export function newJob(run: () => void): Job {
  return { dueAt: Infinity, wakeAt: Infinity, queueIndex: notQueued, run };
}

/**
 * The longest time that the scheduler sleeps before it checks the cluster time again. This bounds
 * the error from clock drift, which can be a thousandth of the time slept.
 */
const sleepMsMax = 60_000;
/**
 * The shortest pause between two batches of jobs, so that jobs that are always due leave time for
 * calls.
 */
const sleepMsMin = 1;
const jobsAtOnce = 256;

export class Scheduler implements Timers {
  readonly #timers: Timers;
  readonly #clusterNow: () => number;
  #running = new TransientMap<number, Timer>();
  #begunCount = 0;
  readonly #jobs = new DueQueue<Job>();
  /** The single platform timer shared by all jobs. */
  #alarm: Timer | undefined = undefined;
  #alarmAt = Infinity;
  /**
   * While a batch of jobs runs, the earliest time of the next batch. Jobs that are scheduled
   * meanwhile wait until then, even if they are due.
   */
  #nextRoundAt = -Infinity;
  #isClosed = false;

  /** @param clusterNow the cluster's time in milliseconds */
  constructor(timers: Timers, clusterNow: () => number) {
    this.#timers = timers;
    this.#clusterNow = clusterNow;
  }

  /**
   * The earliest cluster time, in milliseconds, at which a job may run; `Infinity` if none is
   * scheduled.
   */
  get nextAt(): number {
    return this.#jobs.first?.wakeAt ?? Infinity;
  }

  /** Returns the time at which the first job other than housekeeping is due. It scans all jobs. */
  nextDueAt(): number {
    let first = Infinity;
    for (const { dueAt, isUpkeep } of this.#jobs.items)
      if (!isUpkeep && dueAt < first) first = dueAt;
    return first;
  }

  /**
   * Schedules a job to run once at cluster time `time`, replacing its previous schedule. Postponing
   * a job costs nothing until its original time arrives, so it can be done on every commit.
   */
  at(time: number, job: Job): void {
    job.dueAt = time;
    if (job.queueIndex !== notQueued && job.wakeAt <= time) return;
    this.#jobs.remove(job);
    job.wakeAt = Math.max(time, this.#nextRoundAt);
    this.#jobs.add(job);
    this.#setAlarm(time);
  }

  /** Removes a job from the schedule, if it is on it. */
  cancel(job: Job): void {
    job.dueAt = Infinity;
    this.#jobs.remove(job);
  }

  /** Resets the timer after the cluster's clock has jumped, because jobs may be due sooner. */
  clockSet(): void {
    this.#rearm();
  }

  after(delayMs: number, run: () => void): Timer {
    if (this.#isClosed) return ended;
    const number = ++this.#begunCount;
    const timer = this.#timers.after(delayMs, () => {
      this.#running.delete(number);
      run();
    });
    this.#running.set(number, timer);
    return {
      cancel: () => {
        timer.cancel();
        this.#running.delete(number);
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

  /** Cancels all timers and jobs. Anything scheduled later never runs. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#running.values()) timer.cancel();
    this.#running = new TransientMap();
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
