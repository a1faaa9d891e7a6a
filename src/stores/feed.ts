/** A feed delivers the values of a running watch, as the cluster has them. */
import type { Watch } from "../definition/calling/watch.ts";
import { LatticeError } from "../model/error.ts";
import type { Timers } from "../platform/platform.ts";

const syncAttemptsMax = 10;
const syncPauseMs = 1_000;

export type FeedTimers = Pick<Timers, "after">;

export interface Feed {
  /** Resolves when the last value includes all that was committed before, or when it gives up. */
  sync(): Promise<void>;
  stop(): void;
  /** Starts to load another page. Returns false if there is none. */
  loadMore?(): boolean;
  readonly bookmark?: Bookmark;
}

/** The pages that a list has loaded, so that another feed can load the same. */
export interface Bookmark {
  readonly spans: readonly { readonly from: string; readonly to: string | undefined }[];
  readonly askedCount: number;
}

export interface FeedListener<T> {
  /** @param isLoadingMore whether `value` still lacks a page that was asked for */
  value(value: T, isLoadingMore?: boolean): void;
  error(error: LatticeError): void;
}

export class WatchFeed<T> implements Feed {
  readonly #watch: Watch<T>;
  readonly #values: AsyncIterator<T>;
  readonly #timers: FeedTimers;
  #valueCount = 0;
  #isStopped = false;

  constructor(watch: Watch<T>, timers: FeedTimers, listener: FeedListener<T>) {
    this.#watch = watch;
    this.#timers = timers;
    this.#values = watch[Symbol.asyncIterator]();
    this.#read(listener).catch((error: unknown) => {
      if (!this.#isStopped) listener.error(error as LatticeError);
    });
  }

  async #read(listener: FeedListener<T>): Promise<void> {
    while (true) {
      const next = await this.#values.next();
      if (this.#isStopped) return;
      if (next.done)
        throw new LatticeError("cancelled", "this client is closed: connect a new one");
      this.#valueCount += 1;
      listener.value(frozen(next.value));
    }
  }

  /** Asks a few times. If the node is slow to confirm, or too old to, any new value counts as confirmation. */
  async sync(): Promise<void> {
    const count = this.#valueCount;
    for (let attempt = 0; attempt < syncAttemptsMax && count === this.#valueCount; attempt++) {
      if ((await this.#watch.sync()) || this.#isStopped) return;
      await new Promise<void>((resolve) => this.#timers.after(syncPauseMs, resolve));
    }
  }

  stop(): void {
    this.#isStopped = true;
    void this.#values.return?.();
  }
}

/** Freezes a value deeply. It is shared, and the next difference from the node is applied to it. */
export function frozen<T>(value: T): T {
  if (Object.isFrozen(value) || ArrayBuffer.isView(value)) return value;
  for (const part of Object.values(value as object)) frozen(part);
  return Object.freeze(value);
}
