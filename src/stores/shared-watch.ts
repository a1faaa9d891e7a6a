/** One watch or list with all its subscribers: starts and stops its feed, and shows its errors. */
import { LatticeError } from "../model/error.ts";
import type { Timer } from "../platform/platform.ts";
import type { Calls } from "./calls.ts";
import type { Bookmark, Feed, FeedListener } from "./feed.ts";
import { GuessedValue, loading, type Base, type GuessedValueOptions } from "./guessed-value.ts";
import { Writable } from "./store.ts";

/** A watch that is still loading after this long shows an error, while it keeps trying. */
const loadingMsMax = 30_000;

export interface SharedWatchOptions extends Pick<
  GuessedValueOptions,
  "request" | "timers" | "normalize"
> {
  readonly calls: Calls;
  readonly open: (listener: FeedListener<unknown>, bookmark?: Bookmark) => Feed;
  readonly whyNoValue: () => string;
}

export class SharedWatch {
  readonly state = new Writable(loading);
  readonly #options: SharedWatchOptions;
  #running:
    { readonly feed: Feed; readonly value: GuessedValue; readonly timer: Timer } | undefined;

  constructor(options: SharedWatchOptions) {
    this.#options = options;
  }

  get bookmark(): Bookmark | undefined {
    return this.#running?.feed.bookmark;
  }

  get base(): Base | undefined {
    return this.#running?.value.base;
  }

  /** Starts the watch, unless it is running without an error. */
  start(bookmark?: Bookmark): void {
    if (this.#running && this.state.get().status !== "error") return;
    this.stop();
    const { calls, open, timers } = this.#options;
    const value = new GuessedValue({
      ...this.#options,
      stream: calls,
      sync: () => feed.sync(),
      show: (snapshot) => {
        if (snapshot.status === "live") timer.cancel();
        else if (this.state.get().status === "error") return;
        this.state.set(snapshot);
      },
    });
    const feed = open(
      {
        value: (next, isLoadingMore = false) => value.take(next, isLoadingMore),
        error: (error) => {
          this.stop();
          this.state.set({ status: "error", error });
        },
      },
      bookmark,
    );
    const timer = timers.after(loadingMsMax, () =>
      this.state.set({ status: "error", error: this.#noValueError() }),
    );
    this.#running = { feed, value, timer };
    calls.join(value);
    this.state.set(loading);
  }

  stop(): void {
    if (this.#running === undefined) return;
    const { feed, value, timer } = this.#running;
    this.#running = undefined;
    this.#options.calls.leave(value);
    value.stop();
    feed.stop();
    timer.cancel();
  }

  seed(base: Base): void {
    this.#running?.value.seed(base);
  }

  loadMore(): void {
    if (this.state.get().isLoadingMore === false && this.#running?.feed.loadMore?.())
      this.#running.value.noteLoadingMore();
  }

  #noValueError(): LatticeError {
    const { request, whyNoValue } = this.#options;
    const { functionName, key } = request;
    const what = `no value in ${loadingMsMax / 1_000} s (${whyNoValue()}); it keeps trying`;
    const details = { function: functionName, key };
    return new LatticeError("unavailable", `${functionName}/${key} watch: ${what}`, details);
  }
}
