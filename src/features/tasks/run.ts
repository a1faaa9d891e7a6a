/**
 * One execution of a task by the node that has claimed it. Sends the task's changes to the primary
 * in order, and suspends the task when it has only waited for a minute. A run that has ended stops
 * the task's code by leaving its promises pending. If it rejected them, the code could catch the
 * error and continue.
 */
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { Value } from "../../model/value.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { retryDelayMs } from "../../runtime/outbox/redelivery.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import { valueBytes } from "../../state/crdt/stored-value.ts";
import type { RequestName } from "../../runtime/operations.ts";
import {
  primaryOf,
  reportOperation,
  requestTimeoutMs,
  type Change,
  type Notes,
  type RunName,
} from "./messages.ts";
import type { Outcome } from "./stored-task.ts";

/** How long a task's events are batched. A commit for each streamed token would be costly. */
const eventDelayMs = 50;
/**
 * A task is suspended only for a wait of at least this long. For a shorter wait, keeping the task
 * in memory is cheaper than restarting it and replaying its steps.
 */
const suspendMsMin = 1_000;
/** How long a run that only waits stays in memory, so that a task that polls is not replayed. */
export const idleMsMax = 60_000;
/** Once a task's progress report exceeds this size, further changes go into the next report. */
const reportBytes = 1024 * 1024;
const changeOverheadBytes = 128;

interface Wait {
  readonly until: number;
  /** The name of the notification that ends the wait early, if any. */
  readonly note: string | undefined;
  readonly job: Job;
}

/** What a run tells the node that keeps it in memory. */
interface RunListener {
  readonly idleChanged: (isIdle: boolean) => void;
  readonly dropped: () => void;
}

export class Run {
  readonly name: RunName;
  readonly notes = new Map<string, { readonly data: Uint8Array; readonly at: number }>();
  /** The abort controllers of the step attempts in progress. */
  readonly attempts = new Set<AbortController>();
  /** Called when the task has nothing left to do but wait. */
  onIdle: (() => void) | undefined;
  /** Called when the run is over, so that the task's code gets no further outcome. */
  onOver: (() => void) | undefined;
  readonly #runtime: Runtime;
  readonly #listener: RunListener;
  /** Ends the run's time in memory. This job is scheduled only while the run is idle. */
  readonly #eviction: Job = { ...newJob(() => this.#sendSoon()), isUpkeep: true };
  readonly #waits = new Set<Wait>();
  /**
   * The unreported changes, mixed with callbacks that run once everything before them is committed.
   */
  readonly #queue: (Change | (() => void))[] = [];
  #queuedBytes = 0;
  #reportCount = 0;
  /**
   * Whether a report is sent even without changes. The first one is, because nothing else waits
   * until the task's start is on disk.
   */
  #mustReport = true;
  /** The number of steps and calls in progress. */
  #activeCount = 0;
  #eventTimer: Timer | undefined;
  #isSending = false;
  /**
   * Whether another progress report must be sent to the primary as soon as the current one is done.
   */
  #isUrged = false;
  #isLeaving = false;
  /** Closes a run that cannot go on, and waits only for its running steps. */
  #ending: Job | undefined;
  /** The cluster time since which the run has done nothing but wait, if it is idle. */
  #idleSince: number | undefined;
  #isEvicted = false;
  #isAsleep = false;
  /** The run's phase. `closing` means that its last report is queued. */
  #phase: "running" | "closing" | "dropped" = "running";

  constructor(runtime: Runtime, name: RunName, notes: Notes, listener: RunListener) {
    this.#runtime = runtime;
    this.name = name;
    this.#addNotes(notes);
    this.#listener = listener;
  }

  get isOver(): boolean {
    return this.#phase !== "running";
  }

  /** Whether the task has failed or is moving to another node, so that no step may begin. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Whether the run was suspended, and no other run follows until one of its waits ends. */
  get isAsleep(): boolean {
    return this.#isAsleep;
  }

  get isReporting(): boolean {
    return this.#isSending;
  }

  get awaited(): string[] {
    return [...this.#waits].flatMap(({ note }) => note ?? []);
  }

  /**
   * Queues a change for the primary without waiting for its commit. This is safe because every
   * later side effect waits for that commit, and it lets the end of one step share a commit with the
   * start of the next.
   * @throws LatticeError `overloaded` if the change is an event and the queue is full
   */
  add(change: Change): void {
    if (this.isOver) return;
    if (change.type === "event" && this.#queuedBytes > limits.feedBytesMax) {
      throw new LatticeError("overloaded", "step.emit: too many events wait to be committed");
    }
    this.#queue.push(change);
    this.#queuedBytes += bytesOf(change);
    if (change.type !== "event") this.#sendSoon();
    else this.#eventTimer ??= this.#runtime.scheduler.after(eventDelayMs, () => this.#sendSoon());
  }

  /**
   * Resolves when all of the task's changes so far are committed, and the notifications in `notes`
   * are up to date.
   */
  flush(): Promise<void> {
    this.#mustReport = true;
    return this.committed();
  }

  /** Resolves when all of the task's changes so far are committed. If they are, no report is sent. */
  committed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.isOver) return;
      this.#queue.push(resolve);
      this.#sendSoon();
    });
  }

  /** Fetches the named notification from the primary into `notes`, if it has been committed. */
  async fetchNote(name: string): Promise<void> {
    const report = { ...this.name, number: 0, changes: [], awaited: [name] };
    this.#addNotes(await this.request(reportOperation, report));
  }

  /** Runs `work`, and keeps the task from being suspended meanwhile. */
  async active<T>(work: () => Promise<T>): Promise<T> {
    this.beginWork();
    try {
      return await work();
    } finally {
      this.endWork();
    }
  }

  /** Keeps the task from being suspended until the matching `endWork`. */
  beginWork(): void {
    this.#activeCount += 1;
    this.#endIdling();
  }

  endWork(): void {
    this.#activeCount -= 1;
    if (this.#queue.length > 0 || this.#waits.size > 0 || this.#isLeaving) this.#sendSoon();
  }

  /**
   * Resolves at the cluster time `until`, or when the notification `note` arrives. It never
   * resolves if the run is suspended first.
   */
  wait(until: number, note?: string): Promise<void> {
    const { scheduler, clusterNow } = this.#runtime;
    return new Promise((resolve) => {
      if (this.isOver) return;
      if (until <= clusterNow() || (note !== undefined && this.notes.has(note))) {
        resolve();
        return;
      }
      const job = newJob(() => {
        scheduler.cancel(job);
        this.#waits.delete(wait);
        this.#endIdling();
        this.#sendSoon();
        resolve();
      });
      const wait = { until, note, job };
      this.#waits.add(wait);
      if (until < Infinity) scheduler.at(until, job);
      this.#sendSoon();
    });
  }

  /**
   * Sends a request to the primary, retrying until it answers. If this run has lost its claim on
   * the task, the run is dropped.
   */
  request<Input, Answer>(
    operation: RequestName<Input, Answer | null>,
    input: NoInfer<Input>,
    timeoutMs = requestTimeoutMs,
  ): Promise<Answer> {
    const runtime = this.#runtime;
    return new Promise((resolve) => {
      const attempt = (count: number): void => {
        if (this.#phase === "dropped") return;
        const primary = primaryOf(runtime, this.name.entity);
        runtime.requests.ask(primary, operation, input, { timeoutMs }).then(
          (answer) => {
            if (answer === null) this.drop();
            else if (this.#phase !== "dropped") resolve(answer);
          },
          (error: unknown) => {
            const delayMs = retryDelayMs(count, error as LatticeError, runtime.platform.random);
            runtime.scheduler.after(Math.min(delayMs, suspendMsMin), () => attempt(count + 1));
          },
        );
      };
      attempt(1);
    });
  }

  end(outcome: Outcome): void {
    this.#close({ type: "end", outcome });
  }

  /** Sends the run's last change when its running steps and calls are recorded, or after `graceMs`. */
  closeAfterSteps(lastOf: () => Change, graceMs: number): void {
    const { scheduler, clusterNow } = this.#runtime;
    if (this.#ending) scheduler.cancel(this.#ending);
    this.#ending = newJob(() => this.#close(lastOf()));
    scheduler.at(clusterNow() + graceMs, this.#ending);
    this.leave();
  }

  /** Makes the run suspend as soon as it only waits, instead of staying in memory. */
  evict(): void {
    this.#isEvicted = true;
    this.#endIdling();
    this.#sendSoon();
  }

  leave(): void {
    this.#isLeaving = true;
    this.#sendSoon();
  }

  /**
   * Ends this run of the task without telling the primary, because the run has lost its claim on
   * the task or its node has stopped.
   */
  drop(): void {
    this.#phase = "dropped";
    this.#abandon();
    this.#listener.dropped();
  }

  #addNotes(notes: Notes): void {
    for (const [name, data, at = 0] of notes) this.notes.set(name, { data, at });
  }

  #close(last: Change): void {
    if (this.isOver) return;
    this.add(last);
    this.#phase = "closing";
    this.#abandon();
  }

  #abandon(): void {
    this.onOver?.();
    if (this.#ending) this.#runtime.scheduler.cancel(this.#ending);
    this.#endIdling();
    this.#eventTimer?.cancel();
    for (const { job } of this.#waits) this.#runtime.scheduler.cancel(job);
    this.#waits.clear();
    for (const attempt of this.attempts) {
      attempt.abort(new LatticeError("cancelled", "the task has ended, or runs elsewhere"));
    }
  }

  /**
   * Schedules a progress report for after the event loop's next I/O poll. The delay lets the task
   * add more changes to the report, and lets incoming calls be served first.
   */
  #sendSoon(): void {
    this.#isUrged = this.#isSending;
    if (this.#isSending) return;
    this.#isSending = true;
    this.#runtime.scheduler.afterPoll(() => {
      this.#send().catch((error: unknown) => this.#runtime.defects.note(error));
    });
  }

  async #send(): Promise<void> {
    this.#suspendIfIdle();
    this.#isUrged = false;
    this.#eventTimer?.cancel();
    this.#eventTimer = undefined;
    if (this.#queue.length > 0) {
      const batch = this.#takeBatch();
      this.#isUrged = this.#queue.length > 0;
      const changes = batch.filter((item) => typeof item !== "function");
      if (changes.length > 0 || this.#mustReport) await this.#report(changes);
      if (!this.isOver) this.#resume(batch);
    }
    this.#isSending = false;
    if (this.#isUrged) this.#sendSoon();
  }

  async #report(changes: readonly Change[]): Promise<void> {
    // What is left in the queue may include a `flush`.
    this.#mustReport &&= this.#queue.length > 0;
    const report = { number: ++this.#reportCount, changes, awaited: this.awaited, ...this.name };
    this.#addNotes(await this.request(reportOperation, report));
  }

  #resume(batch: readonly (Change | (() => void))[]): void {
    for (const { note, job } of this.#waits)
      if (note !== undefined && this.notes.has(note)) job.run();
    for (const item of batch) if (typeof item === "function") item();
  }

  #takeBatch(): (Change | (() => void))[] {
    if (this.#queuedBytes <= reportBytes) {
      this.#queuedBytes = 0;
      return this.#queue.splice(0);
    }
    let bytes = 0;
    let count = 0;
    for (const item of this.#queue) {
      if (bytes > reportBytes) break;
      if (typeof item !== "function") bytes += bytesOf(item);
      count += 1;
    }
    this.#queuedBytes -= bytes;
    return this.#queue.splice(0, count);
  }

  #suspendIfIdle(): void {
    if (this.isOver || this.#activeCount > 0) return;
    if (this.#waits.size === 0 && !this.#isLeaving) return;
    const now = this.#runtime.clusterNow();
    let at = Infinity;
    for (const { until } of this.#waits) at = Math.min(at, until);
    if (this.#ending) this.#ending.run();
    else if (this.#isLeaving) this.#suspend(now);
    else if (at - now >= suspendMsMin) this.#idleUntil(at, now);
  }

  #idleUntil(at: number, now: number): void {
    this.onIdle?.();
    const runtime = this.#runtime;
    const idleMs = runtime.buggify.taskIdleMs ?? idleMsMax;
    if (this.#isEvicted || now >= (this.#idleSince ?? now) + idleMs) {
      this.#isAsleep = true;
      this.#suspend(at);
    } else if (primaryOf(runtime, this.name.entity) !== runtime.self) {
      // Only the primary sees a notification at once, so the task moves there.
      this.#suspend(now);
    } else if (this.#idleSince === undefined) {
      this.#idleSince = now;
      runtime.scheduler.at(now + idleMs, this.#eviction);
      this.#listener.idleChanged(true);
    }
  }

  #endIdling(): void {
    if (this.#idleSince === undefined) return;
    this.#idleSince = undefined;
    this.#runtime.scheduler.cancel(this.#eviction);
    this.#listener.idleChanged(false);
  }

  #suspend(at: number): void {
    const wake = { at: at === Infinity ? null : Math.floor(at), awaited: this.awaited };
    this.#close({ type: "suspend", wake });
  }
}

function bytesOf(change: Change): number {
  return changeOverheadBytes + valueBytes(change as unknown as Value);
}
