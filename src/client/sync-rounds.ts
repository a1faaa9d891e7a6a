/**
 * The `sync()` requests of one subscription. Only one round is in flight at a time. Requests that
 * are made meanwhile share the next, because the node may have begun the current one before them.
 */
import type { Timers } from "../platform/platform.ts";
import { syncTimeoutMs, type SyncedMessage } from "../wire/messages.ts";
import type { NodeLink } from "./node-link.ts";

interface Subscription {
  readonly id: number;
  readonly link: NodeLink | undefined;
}

export class SyncRounds {
  readonly #subscription: Subscription;
  readonly #timers: Timers;
  /** The functions that end the waiting requests, each with the first round that can answer it. */
  readonly #waiting = new Map<(isCurrent: boolean) => void, number>();
  #round = 0;
  #isInFlight = false;

  constructor(subscription: Subscription, timers: Timers) {
    this.#subscription = subscription;
    this.#timers = timers;
  }

  request(): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isCurrent: boolean): void => {
        timer.cancel();
        this.#waiting.delete(end);
        resolve(isCurrent);
      };
      const timer = this.#timers.after(syncTimeoutMs, () => end(false));
      this.#waiting.set(end, this.#round + 1);
      if (!this.#isInFlight) this.restart();
    });
  }

  /** Forgets the round in flight, and begins a new one if requests are waiting. */
  restart(): void {
    const { id, link } = this.#subscription;
    this.#isInFlight = false;
    if (link === undefined || this.#waiting.size === 0) return;
    this.#isInFlight = true;
    link.send({ type: "sync", id, round: ++this.#round });
  }

  answered({ round, isCurrent }: SyncedMessage): void {
    if (round !== this.#round) return;
    for (const [end, first] of this.#waiting) if (first <= round) end(isCurrent);
    this.restart();
  }

  giveUp(): void {
    for (const end of this.#waiting.keys()) end(false);
  }
}
