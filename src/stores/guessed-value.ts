/**
 * A value from the cluster, shown with the guesses of the calls that it does not include. README.md
 * explains how it knows which those are.
 */
import type { Inspect } from "../client/call-gate.ts";
import type { WatchRequest } from "../definition/calling/watch.ts";
import type { LatticeError } from "../model/error.ts";
import { pause } from "../platform/pause.ts";
import type { Timer } from "../platform/platform.ts";
import type { FeedTimers } from "./feed.ts";
import type { Change } from "./guess.ts";
import { report } from "./store.ts";

/** A value lags when it has waited this long for calls. */
const graceMs = 250;
/** A first value waits this long at most. Then it shows without the guesses that are in doubt. */
const firstValueMsMax = 500;
/** How long a lagging value waits for a call that may have had an effect. Then its guess goes. */
const patienceMs = 1_000;
/** The pause between the inspections of calls for which a lagging value waits. */
const inspectAgainMs = 50;

export interface OptimisticCall {
  readonly changes: readonly Change[];
  isAnswered: boolean;
  hasFailed: boolean;
  hasNoEffect: Inspect;
}

/** Pauses a stream of calls while values lag. */
export interface Stream {
  lags(value: GuessedValue): void;
  caughtUp(value: GuessedValue): void;
}

export interface Snapshot {
  readonly status: "skipped" | "loading" | "live" | "error";
  readonly value?: unknown;
  readonly error?: LatticeError;
  readonly isLoadingMore?: boolean;
}

/** A snapshot without guesses, and the calls whose guesses go on top of it. */
export interface Base {
  readonly snapshot: Snapshot;
  readonly calls: readonly OptimisticCall[];
}

export const loading: Snapshot = { status: "loading" };

export interface GuessedValueOptions {
  readonly request: WatchRequest;
  readonly timers: FeedTimers;
  readonly stream: Stream;
  /** Checks and repairs the result of a guess. */
  readonly normalize?: (value: never) => unknown;
  readonly sync: () => Promise<void>;
  readonly show: (snapshot: Snapshot) => void;
}

/** Values from the cluster are numbered from 1. Before them comes `loading`, or a seed. */
interface Version {
  readonly number: number;
  readonly snapshot: Snapshot;
}

/** The versions between `lastWithout` and `firstWith` may or may not include the guess's call. */
interface Guess {
  changes: readonly Change[];
  lastWithout: number;
  firstWith: number;
  isGivingWay?: boolean;
}

/** The wait for a version that can replace the base. */
interface Wait {
  isLagging: boolean;
  readonly timers: Timer[];
}

export class GuessedValue {
  readonly #options: GuessedValueOptions;
  readonly #guesses = new Map<OptimisticCall, Guess>();
  #latest: Version = { number: 0, snapshot: loading };
  /** The version under the guesses. */
  #base = this.#latest;
  /** The versions up to this one lack a page that was asked for. */
  #lastLoadingMore = -1;
  #wait: Wait | undefined;
  #isStopped = false;

  constructor(options: GuessedValueOptions) {
    this.#options = options;
  }

  take(value: unknown, isLoadingMore: boolean): void {
    const snapshot = { status: "live", value, isLoadingMore } as const;
    this.#latest = { number: this.#latest.number + 1, snapshot };
    if (this.#advance(this.#latest)) return;
    if (this.#wait === undefined) this.#beginWait();
    else if (this.#wait.isLagging) this.#options.stream.lags(this);
  }

  get base(): Base {
    const { number, snapshot } = this.#base;
    const shown = [...this.#guesses].filter(([, { lastWithout }]) => lastWithout >= number);
    return { snapshot, calls: shown.map(([call]) => call) };
  }

  /** Shows `snapshot` until the first value. It gets the guesses of `calls` and of later calls only. */
  seed({ snapshot, calls }: Base): void {
    if (this.#base.snapshot !== loading) return;
    const open = new Map(this.#guesses);
    this.#guesses.clear();
    // A call that has ended well is part of the first value.
    for (const call of calls.filter((one) => !one.hasFailed))
      this.#guesses.set(
        call,
        open.get(call) ?? { changes: this.#changesOf(call), lastWithout: 0, firstWith: 1 },
      );
    for (const [call, guess] of open)
      if (!this.#guesses.has(call))
        this.#guesses.set(call, Object.assign(guess, { lastWithout: -1 }));
    this.#base = { number: 0, snapshot };
    if (this.#latest.number === 0) this.#latest = this.#base;
    this.#show();
  }

  noteLoadingMore(): void {
    this.#lastLoadingMore = this.#latest.number;
    this.#show();
  }

  /** Shows the guess of a call, if it has one for this value. */
  add(call: OptimisticCall): void {
    const changes = this.#changesOf(call);
    if (changes.length === 0) return;
    this.#guesses.set(call, { changes, lastWithout: this.#latest.number, firstWith: Infinity });
    this.#show();
  }

  /** Takes back the guess of a call that has failed. */
  undo(call: OptimisticCall): void {
    if (this.#guesses.delete(call) && !this.#advance(this.#latest)) this.#show();
  }

  /** Waits for a version that includes an answered call, which then replaces its guess. */
  async confirm(call: OptimisticCall): Promise<void> {
    if (!this.#guesses.has(call)) return;
    await this.#options.sync();
    this.#noteIncluded(call);
  }

  stop(): void {
    this.#isStopped = true;
    this.#guesses.clear();
    this.#endWait();
  }

  #changesOf(call: OptimisticCall): readonly Change[] {
    return call.changes.filter(({ concerns }) => concerns(this.#options.request));
  }

  #inDoubt({ number }: Version): [OptimisticCall, Guess][] {
    return [...this.#guesses].filter(
      ([, one]) => one.lastWithout < number && number < one.firstWith,
    );
  }

  /** Shows a version, unless it may or may not include some call. Returns whether it did. */
  #advance(version: Version): boolean {
    if (this.#inDoubt(version).length > 0) return false;
    this.#base = version;
    for (const [call, { firstWith }] of this.#guesses)
      if (firstWith <= version.number) this.#guesses.delete(call);
    this.#endWait();
    if (version !== this.#latest) {
      if (this.#advance(this.#latest)) return true;
      this.#beginWait();
    }
    this.#show();
    return true;
  }

  #beginWait(): void {
    const { timers } = this.#options;
    const isFirst = this.#base.snapshot.status === "loading";
    // While the user sees something loading, a value lags at once.
    const lagsInMs = isFirst || this.#isLoadingMore ? 0 : graceMs;
    const wait: Wait = {
      isLagging: false,
      timers: [timers.after(lagsInMs, () => void this.#catchUp(wait))],
    };
    if (isFirst) wait.timers.push(timers.after(firstValueMsMax, () => this.#showFirst()));
    this.#wait = wait;
  }

  #endWait(): void {
    for (const timer of this.#wait?.timers ?? []) timer.cancel();
    this.#wait = undefined;
    this.#options.stream.caughtUp(this);
  }

  #showFirst(): void {
    for (const [call] of this.#inDoubt(this.#latest)) this.#guesses.delete(call);
    this.#advance(this.#latest);
  }

  /** While a value waits, keeps asking the nodes whether its unanswered calls have had an effect. */
  async #catchUp(wait: Wait): Promise<void> {
    wait.isLagging = true;
    this.#options.stream.lags(this);
    while (this.#wait === wait) {
      const version = this.#latest;
      const inspections = this.#inDoubt(version).map(async ([call, guess]) => {
        if (!call.isAnswered && (await call.hasNoEffect()))
          guess.lastWithout = Math.max(guess.lastWithout, version.number);
        else if (!call.isAnswered && !guess.isGivingWay) void this.#giveWay(call, guess);
      });
      await Promise.all(inspections);
      if (this.#wait === wait && !this.#advance(version))
        await pause(this.#options.timers, inspectAgainMs);
    }
  }

  /** Drops the guess of a call that may have had an effect, unless the call is answered soon. */
  async #giveWay(call: OptimisticCall, guess: Guess): Promise<void> {
    const { lastWithout } = guess;
    guess.isGivingWay = true;
    await Promise.all([this.#options.sync(), pause(this.#options.timers, patienceMs)]);
    if (guess.lastWithout !== lastWithout) guess.isGivingWay = false;
    else if (!call.isAnswered) this.#noteIncluded(call);
  }

  #noteIncluded(call: OptimisticCall): void {
    const guess = this.#guesses.get(call);
    if (guess === undefined) return;
    guess.firstWith = Math.min(guess.firstWith, this.#latest.number);
    this.#advance(this.#latest);
  }

  get #isLoadingMore(): boolean {
    return this.#base.number <= this.#lastLoadingMore || this.#base.snapshot.isLoadingMore === true;
  }

  #show(): void {
    const { snapshot } = this.#base;
    if (this.#isStopped || snapshot === loading) return;
    const value = this.#guessed();
    this.#options.show({ ...snapshot, value, ...(this.#isLoadingMore && { isLoadingMore: true }) });
  }

  #guessed(): unknown {
    const { request, normalize = (value: unknown) => value } = this.#options;
    let { value } = this.#base.snapshot;
    for (const guess of this.#guesses.values()) {
      if (guess.lastWithout < this.#base.number) continue;
      try {
        value = guess.changes.reduce(
          (before, { update }) => normalize(update(before as never, request as never) as never),
          value,
        );
      } catch (error) {
        guess.changes = [];
        report("an optimistic update", error);
      }
    }
    return value;
  }
}
