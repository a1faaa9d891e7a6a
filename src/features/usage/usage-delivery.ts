/** Delivers usage events to their receiver, in order and at least once. */
import { fullJitterMs } from "../../model/back-off.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import type { ReportedUsageEvent } from "./usage-event.ts";

export type Receiver = (events: readonly ReportedUsageEvent[]) => void | Promise<void>;

const batchSize = 1_000;
export const backlogMax = 250_000;
const backOff = { baseMs: 250, maxMs: 30_000 };
/** If the receiver of usage events takes longer than this, it gets the same events again. */
const patienceMs = 30_000;
/** How long a stopping node waits for its last usage events to be delivered. */
const lastWaitMs = 5_000;
const lastRetryMs = 250;

export class UsageDelivery {
  /** The number of usage events that were dropped undelivered. */
  lostCount = 0;
  /** Why the last delivery failed; "" if it did not. */
  problem = "";
  readonly #platform: Platform;
  readonly #receiver: Receiver;
  /** The queued batches of events. The first is the one being delivered. */
  readonly #batches: (readonly ReportedUsageEvent[])[] = [];
  #waitingCount = 0;
  #failureCount = 0;
  #timer: Timer | undefined;
  /** Resolves the promise of `finish`. It is set only once the node has stopped. */
  #finished: (() => void) | undefined;

  constructor(platform: Platform, receiver: Receiver) {
    this.#platform = platform;
    this.#receiver = receiver;
  }

  get waitingCount(): number {
    return this.#waitingCount;
  }

  add(events: readonly ReportedUsageEvent[]): void {
    const kept = events.slice(0, backlogMax - this.#waitingCount);
    this.#lose(events.length - kept.length, `${backlogMax} are waiting already`);
    const wasIdle = this.#waitingCount === 0;
    this.#waitingCount += kept.length;
    for (let at = 0; at < kept.length; at += batchSize) {
      this.#batches.push(kept.slice(at, at + batchSize));
    }
    if (wasIdle) this.#deliver();
  }

  /** Resolves when all queued events have been delivered or dropped. */
  finish(): Promise<void> {
    return new Promise((resolve) => {
      const limit = this.#platform.timers.after(lastWaitMs, () => {
        this.#lose(this.#waitingCount, "the node has stopped");
        this.#waitingCount = this.#batches.length = 0;
        this.#deliver();
      });
      this.#finished = () => {
        limit.cancel();
        resolve();
      };
      if (this.#waitingCount === 0 || this.#failureCount > 0) this.#deliver();
    });
  }

  #deliver(): void {
    this.#timer?.cancel();
    const [batch] = this.#batches;
    if (batch === undefined) return this.#finished?.();
    const timer = this.#platform.timers.after(patienceMs, () => {
      this.#failed(new Error(`no answer in ${patienceMs / 1_000} s`));
    });
    this.#timer = timer;
    Promise.resolve(batch)
      .then(this.#receiver)
      .then(
        () => {
          if (this.#batches[0] === batch) this.#delivered();
        },
        (error: unknown) => {
          if (this.#timer === timer && this.#batches[0] === batch) this.#failed(error);
        },
      );
  }

  #delivered(): void {
    this.#waitingCount -= this.#batches.shift()!.length;
    this.#failureCount = 0;
    this.problem = "";
    this.#deliver();
  }

  #failed(error: unknown): void {
    const { timers, random, logger } = this.#platform;
    if (this.problem === "") logger.warn("usage cannot be delivered: trying again", { error });
    this.problem = error instanceof Error ? error.message : String(error);
    const delayMs = fullJitterMs(backOff, this.#failureCount++, random);
    this.#timer?.cancel();
    this.#timer = timers.after(this.#finished ? lastRetryMs : delayMs, () => this.#deliver());
  }

  #lose(count: number, why: string): void {
    if (count === 0) return;
    this.lostCount += count;
    this.#platform.logger.error(`usage events are lost: ${why}`, { count, problem: this.problem });
  }
}
