/**
 * One watch for all who follow the same thing through this node, however many they are. What they are
 * shown is made from each value once.
 */

/** Whoever follows it. */
export interface Follower<T> {
  /** The newest; earlier ones no longer matter. */
  show(shown: T): void;
  /** No more will come: for a reason, or because the node stops. */
  end(error?: unknown): void;
}

interface SharedWatch<T> {
  readonly followers: Set<Follower<T>>;
  readonly values: AsyncIterator<unknown>;
  newest: { readonly shown: T } | undefined;
}

export class SharedWatches<T> {
  readonly #present: (value: unknown) => T;
  readonly #watches = new Map<string, SharedWatch<T>>();

  /** @param present makes what followers are shown */
  constructor(present: (value: unknown) => T) {
    this.#present = present;
  }

  /**
   * Shows a follower the present value, if it is known, and all that come.
   * @param name the same for what is the same
   * @param watch called if nobody follows it yet
   * @returns a function by which the follower leaves
   */
  follow(name: string, watch: () => AsyncIterable<unknown>, follower: Follower<T>): () => void {
    const shared = this.#watches.get(name) ?? this.#begin(name, watch());
    shared.followers.add(follower);
    if (shared.newest !== undefined) follower.show(shared.newest.shown);
    return () => {
      shared.followers.delete(follower);
      if (shared.followers.size === 0) this.#end(name, shared);
    };
  }

  #begin(name: string, watched: AsyncIterable<unknown>): SharedWatch<T> {
    const shared: SharedWatch<T> = {
      followers: new Set(),
      values: watched[Symbol.asyncIterator](),
      newest: undefined,
    };
    this.#watches.set(name, shared);
    void this.#run(name, shared);
    return shared;
  }

  async #run(name: string, shared: SharedWatch<T>): Promise<void> {
    let failure: unknown;
    try {
      for (;;) {
        const next: IteratorResult<unknown, unknown> = await shared.values.next();
        if (next.done === true) break;
        const shown = this.#present(next.value);
        shared.newest = { shown };
        for (const follower of shared.followers) follower.show(shown);
      }
    } catch (error) {
      failure = error;
    }
    this.#end(name, shared);
    for (const follower of shared.followers) follower.end(failure);
  }

  #end(name: string, shared: SharedWatch<T>): void {
    if (this.#watches.get(name) === shared) this.#watches.delete(name);
    void shared.values.return?.();
  }
}
