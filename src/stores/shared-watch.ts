/**
 * One running watch or list with all its subscribers. It shows a value from the cluster with the
 * guesses of the calls that this value does not include. README.md explains how it knows which.
 */
import type { WatchRequest } from "../definition/calling/watch.ts";
import type { LatticeError } from "../model/error.ts";
import type { Timer } from "../platform/platform.ts";
import type { Feed, FeedListener, FeedTimers } from "./feed.ts";
import type { Change } from "./guess.ts";
import { report, Writable } from "./store.ts";

/** How long a first value or a new page waits for calls, so that a quick call's guess does not flicker. */
const graceMs = 500;
/** A watch asks for a pause in a stream of calls when it has this many guesses to replace. */
const backlogMax = 5;

export interface OptimisticCall {
  readonly changes: readonly Change[];
  stage: "queued" | "sent" | "answered";
}

export interface Snapshot {
  readonly status: "skipped" | "loading" | "live" | "error";
  readonly value?: unknown;
  readonly error?: LatticeError;
  readonly isLoadingMore?: boolean;
}

export const loading: Snapshot = { status: "loading" };

export interface SharedWatchOptions {
  readonly request: WatchRequest;
  readonly timers: FeedTimers;
  readonly open: (listener: FeedListener<unknown>) => Feed;
  /** Checks and repairs the result of a guess. */
  readonly normalize?: (value: never) => unknown;
}

export class SharedWatch {
  readonly state = new Writable(loading);
  readonly #options: SharedWatchOptions;
  #feed: Feed | undefined;
  /** The newest value from the cluster. */
  #latest = loading;
  /** The value under the guesses. It includes none of their calls. */
  #base = loading;
  readonly #guesses = new Map<OptimisticCall, readonly Change[]>();
  /** The calls with a guess that `#latest` is known to include. */
  readonly #included = new Set<OptimisticCall>();
  #graceTimer: Timer | undefined;

  constructor(options: SharedWatchOptions) {
    this.#options = options;
  }

  get needsPause(): boolean {
    return this.#included.size >= backlogMax;
  }

  /** Starts the watch, unless it is running. @param calls those that it may not include yet */
  start(calls: readonly OptimisticCall[]): void {
    if (this.#feed !== undefined) return;
    this.#feed = this.#options.open({
      value: (value, isLoadingMore = false) => {
        this.#latest = { status: "live", value, isLoadingMore };
        this.#advance();
      },
      error: (error) => {
        this.stop();
        this.state.set({ status: "error", error });
      },
    });
    for (const call of calls) {
      this.add(call);
      if (call.stage === "answered") void this.confirm(call);
    }
    this.#show();
  }

  stop(): void {
    this.#feed?.stop();
    this.#feed = undefined;
    this.#cancelTimer();
    this.#guesses.clear();
    this.#included.clear();
    this.#latest = this.#base = loading;
  }

  seed(value: unknown): void {
    if (this.#feed === undefined || this.#base !== loading) return;
    if (this.#latest === loading) this.#latest = { ...loading, value };
    this.#rebase();
  }

  loadMore(): void {
    if (this.#base.isLoadingMore !== false || !this.#feed?.loadMore?.()) return;
    this.#latest = { ...this.#latest, isLoadingMore: true };
    this.#base = { ...this.#base, isLoadingMore: true };
    this.#show();
  }

  /** Shows the guess of a new call, if it has one for this watch. */
  add(call: OptimisticCall): void {
    const changes = call.changes.filter(({ concerns }) => concerns(this.#options.request));
    if (this.#feed === undefined || changes.length === 0) return;
    this.#guesses.set(call, changes);
    this.#show();
  }

  /** Takes back the guess of a call that has failed. */
  undo(call: OptimisticCall): void {
    if (this.#guesses.delete(call) && !this.#advance()) this.#show();
  }

  /** Waits for a value that includes an answered call, and shows it as soon as possible. */
  async confirm(call: OptimisticCall): Promise<void> {
    if (!this.#guesses.has(call)) return;
    const feed = this.#feed;
    await feed?.sync();
    if (feed !== this.#feed || !this.#guesses.has(call)) return;
    this.#included.add(call);
    this.#advance();
  }

  /** Shows the latest value, unless it may or may not include some call. Returns whether it did. */
  #advance(): boolean {
    const isInDoubt = [...this.#guesses.keys()].some(
      (call) => call.stage !== "queued" && !this.#included.has(call),
    );
    if (!isInDoubt) this.#rebase();
    else if (isLoaded(this.#latest) && !isLoaded(this.#base))
      this.#graceTimer ??= this.#options.timers.after(graceMs, () => this.#rebase());
    return !isInDoubt;
  }

  /** Shows the latest value, without the guess of any call that it may include. */
  #rebase(): void {
    this.#cancelTimer();
    this.#base = this.#latest;
    for (const call of this.#guesses.keys())
      if (call.stage !== "queued") this.#guesses.delete(call);
    this.#included.clear();
    this.#show();
  }

  #cancelTimer(): void {
    this.#graceTimer?.cancel();
    this.#graceTimer = undefined;
  }

  #show(): void {
    this.state.set(this.#base === loading ? loading : { ...this.#base, value: this.#guessed() });
  }

  #guessed(): unknown {
    const { request, normalize = (value: unknown) => value } = this.#options;
    let { value } = this.#base;
    for (const [call, changes] of this.#guesses) {
      try {
        value = changes.reduce(
          (before, { update }) => normalize(update(before as never, request as never) as never),
          value,
        );
      } catch (error) {
        this.#guesses.set(call, []);
        report("an optimistic update", error);
      }
    }
    return value;
  }
}

function isLoaded({ status, isLoadingMore }: Snapshot): boolean {
  return status === "live" && !isLoadingMore;
}
