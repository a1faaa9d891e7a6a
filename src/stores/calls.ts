/** Makes the optimistic calls of a client, tells its watches how each goes, and pauses a stream of them. */
import type { Client } from "../client/client.ts";
import { isSameUser } from "../client/identity.ts";
import type { Gate } from "../client/store-controls.ts";
import type { Timer } from "../platform/platform.ts";
import type { FeedTimers } from "./feed.ts";
import type { Change } from "./guess.ts";
import type { GuessedValue, OptimisticCall, Stream } from "./guessed-value.ts";

/** How long watches may hold calls back. After a pause that was too short, they get twice as long. */
const pauseMsMax = 2_000;

export class Calls implements Stream {
  /** The calls that some watch may not include yet, each with the user who made it. */
  readonly #open = new Map<OptimisticCall, string | undefined>();
  readonly #client: Pick<Client<unknown>, "status">;
  readonly #gate: Gate;
  readonly #timers: FeedTimers;
  readonly #values = new Set<GuessedValue>();
  /** The values for whose sake calls are paused. */
  readonly #lagging = new Set<GuessedValue>();
  /**
   * The values for which a short pause was not enough. They may be stuck, so they begin no pause, but
   * a quicker value must not end the next one without them.
   */
  #overdue = new Set<GuessedValue>();
  #pauseTimer: Timer | undefined;
  #pauseMs = pauseMsMax;

  constructor(client: Pick<Client<unknown>, "status">, gate: Gate, timers: FeedTimers) {
    this.#client = client;
    this.#gate = gate;
    this.#timers = timers;
  }

  /** The calls of the current user that some watch may not include yet. */
  get open(): readonly OptimisticCall[] {
    return [...this.#open]
      .filter(([, user]) => isSameUser(user, this.#client.status().principal))
      .map(([call]) => call);
  }

  /** Runs `send` at once, so that its calls take their place in the client's order. */
  async run<R>(send: () => PromiseLike<R>, changes: readonly Change[]): Promise<R> {
    if (changes.length === 0) return send();
    const call: OptimisticCall = {
      changes,
      isAnswered: false,
      hasFailed: false,
      hasNoEffect: () => false,
    };
    this.#open.set(call, this.#client.status().principal);
    this.#pauseIfNeeded();
    try {
      const [answer, inspect] = this.#gate.follow(async () => send());
      const over = Promise.allSettled([answer]).then(() => false);
      call.hasNoEffect = () => Promise.race([inspect(), over]);
      for (const value of [...this.#values]) value.add(call);
      const result = await answer;
      call.isAnswered = true;
      const confirmed = [...this.#values].map((value) => value.confirm(call));
      void Promise.all(confirmed).then(() => this.#open.delete(call));
      return result;
    } catch (error) {
      call.hasFailed = true;
      this.#open.delete(call);
      for (const value of this.#values) value.undo(call);
      throw error;
    }
  }

  /** Tells a new value about the open calls, and about later ones until `leave`. */
  join(value: GuessedValue): void {
    this.#values.add(value);
    for (const call of this.open) {
      value.add(call);
      if (call.isAnswered) void value.confirm(call);
    }
  }

  leave(value: GuessedValue): void {
    this.#values.delete(value);
  }

  lags(value: GuessedValue): void {
    this.#lagging.add(value);
    this.#pauseIfNeeded();
  }

  caughtUp(value: GuessedValue): void {
    this.#overdue.delete(value);
    if (this.#lagging.delete(value) && this.#lagging.size === 0) this.#resume(pauseMsMax);
  }

  /** Pauses calls if a value lags behind several of them. A single call ends without a pause. */
  #pauseIfNeeded(): void {
    if (this.#lagging.size === 0 || this.#open.size < 2) return;
    for (const value of this.#overdue) this.#lagging.add(value);
    this.#gate.pause();
    this.#pauseTimer ??= this.#timers.after(this.#pauseMs, () => this.#resume(2 * pauseMsMax));
  }

  #resume(nextPauseMs: number): void {
    this.#overdue = new Set(nextPauseMs > this.#pauseMs ? this.#lagging : []);
    this.#pauseMs = nextPauseMs;
    this.#pauseTimer?.cancel();
    this.#pauseTimer = undefined;
    this.#lagging.clear();
    this.#gate.resume();
  }
}
