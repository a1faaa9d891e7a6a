/**
 * Hands the outcomes of steps, calls and waits to a task's code, in the same order in every run.
 *
 * Each outcome gets its own callback of the event loop, in the first run as in a replay. So every
 * chain of plain `await`s that one outcome resumes has come to rest before the next arrives, and
 * has asked for its next step. Only outcomes that the code has asked for are queued, so nothing
 * waits for a step that new code has removed.
 */
import type { Runtime } from "../../runtime/feature.ts";
import { DueQueue, notQueued, type QueueItem } from "../../runtime/scheduler/due-queue.ts";
import type { Change } from "./messages.ts";
import type { Run } from "./run.ts";
import { isOutcome, type Outcome, type StepRecord } from "./stored-task.ts";

/** An outcome that waits to be handed over. Its `wakeAt` is the outcome's order. */
interface Delivery extends QueueItem {
  /** The change that records the outcome, unless it is recorded already. */
  readonly change: Change | undefined;
  readonly resume: () => void;
}

/** A sleep or wait that is over, and has no outcome yet. */
interface EndedWait {
  readonly at: number;
  readonly ready: Promise<void> | undefined;
  readonly resume: () => void;
}

/** Runs `deliver` in a later callback of the event loop, because `outcome` has joined the queue. */
type Schedule = (deliver: () => void, outcome: Outcome) => void;

export class OutcomeOrder {
  readonly #runtime: Runtime;
  readonly #run: Run;
  readonly #records: ReadonlyMap<string, StepRecord>;
  readonly #schedule: Schedule;
  readonly #queue = new DueQueue<Delivery>();
  readonly #endedWaits: EndedWait[] = [];
  readonly #lastReplayedOrder: number;
  #areWaitsSorted = true;
  #lastOrder = -1;

  constructor(
    runtime: Runtime,
    run: Run,
    records: ReadonlyMap<string, StepRecord>,
    schedule: Schedule,
  ) {
    this.#schedule = schedule;
    this.#runtime = runtime;
    this.#run = run;
    this.#records = records;
    for (const record of records.values())
      if (isOutcome(record)) this.#lastOrder = Math.max(this.#lastOrder, record.order ?? -1);
    this.#lastReplayedOrder = this.#lastOrder;
  }

  /** Whether outcomes wait to be handed over. */
  get isBusy(): boolean {
    return this.#queue.first !== undefined;
  }

  /**
   * Resolves when the task's code may see `outcome`. A new outcome is recorded at that moment, so
   * that it shares a commit with whatever the code begins next.
   */
  admit(name: string, outcome: Outcome): Promise<void> {
    const isReplayed = outcome === this.#records.get(name);
    if (typeof outcome.order === "number" && (isReplayed || outcome.order === this.#lastOrder))
      return this.#waitInLine(outcome, outcome.order);
    // Clusters before format 10 did not number outcomes.
    if (outcome.order === undefined && isReplayed) return Promise.resolve();
    const order = ++this.#lastOrder;
    const record = Object.assign({}, outcome, { order });
    return this.#waitInLine(outcome, order, { type: "step", name, record });
  }

  /**
   * Numbers the outcome of a call in advance, which saves the commit that would number it later.
   * Nothing else may be open, or it could end first.
   */
  reserve(): { order: number } {
    return { order: ++this.#lastOrder };
  }

  /**
   * Resolves after `ready`, when the code has seen all waits that ended before the cluster time
   * `at`. Several are over at once if a task wakes late.
   */
  waitForEarlier(at: number, ready?: Promise<void>): Promise<void> {
    return new Promise((resume) => {
      this.#areWaitsSorted = false;
      if (this.#endedWaits.push({ at, ready, resume }) === 1)
        void this.#run.active(() => this.#resumeWaits());
    });
  }

  async #resumeWaits(): Promise<void> {
    const waits = this.#endedWaits;
    // The primary may have an earlier notification.
    if (this.#run.awaited.length > 0) await this.#run.flush();
    while (waits.length > 0) {
      await new Promise<void>((resolve) => this.#runtime.scheduler.afterPoll(resolve));
      // A replayed outcome may lead the code to an earlier wait.
      if ((this.#queue.first?.wakeAt ?? Infinity) <= this.#lastReplayedOrder) continue;
      if (!this.#areWaitsSorted) waits.sort((a, b) => a.at - b.at);
      this.#areWaitsSorted = true;
      await waits[0]!.ready;
      waits.shift()!.resume();
    }
  }

  #waitInLine(outcome: Outcome, order: number, change?: Change): Promise<void> {
    this.#run.beginWork();
    this.#schedule(this.#deliverFirst, outcome);
    return new Promise((resume) => {
      this.#queue.add({ wakeAt: order, queueIndex: notQueued, change, resume });
    });
  }

  readonly #deliverFirst = (): void => {
    const first = this.#queue.first!;
    this.#queue.remove(first);
    if (first.change) this.#run.add(first.change);
    this.#run.endWork();
    first.resume();
  };
}
