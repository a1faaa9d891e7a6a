/**
 * Shares one upstream watch among all of this node's subscribers to the same data. Each value is
 * converted once for all of them.
 */

/** A subscriber to a shared watch. */
export interface Follower<T> {
  /** Receives the newest value, which supersedes all earlier ones. */
  show(shown: T): void;
  /** Called when the watch ends: with an error, or without one if the node stops. */
  end(error?: unknown): void;
}

interface SharedWatch<T, S> {
  readonly source: S;
  readonly followers: Set<Follower<T>>;
  readonly values: AsyncIterator<unknown>;
  newest: { readonly shown: T } | undefined;
}

export class SharedWatches<T, S extends AsyncIterable<unknown> = AsyncIterable<unknown>> {
  readonly #present: (value: unknown) => T;
  readonly #watches = new Map<string, SharedWatch<T, S>>();

  /** @param present converts each watched value to the form that subscribers receive */
  constructor(present: (value: unknown) => T) {
    this.#present = present;
  }

  /**
   * Subscribes a follower to the current value, if it is known, and to all later ones.
   * @param name identifies the watch; followers with the same name share it
   * @param watch starts the watch if it has no followers yet
   * @returns a function that unsubscribes the follower
   */
  follow(name: string, watch: () => S, follower: Follower<T>): () => void {
    const shared = this.#watches.get(name) ?? this.#begin(name, watch());
    shared.followers.add(follower);
    if (shared.newest !== undefined) follower.show(shared.newest.shown);
    return () => {
      shared.followers.delete(follower);
      if (shared.followers.size === 0) this.#end(name, shared);
    };
  }

  /** Returns the upstream watch of this name, if it has followers. */
  sourceOf(name: string): S | undefined {
    return this.#watches.get(name)?.source;
  }

  #begin(name: string, source: S): SharedWatch<T, S> {
    const shared: SharedWatch<T, S> = {
      followers: new Set(),
      source,
      values: source[Symbol.asyncIterator](),
      newest: undefined,
    };
    this.#watches.set(name, shared);
    void this.#run(name, shared);
    return shared;
  }

  async #run(name: string, shared: SharedWatch<T, S>): Promise<void> {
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

  #end(name: string, shared: SharedWatch<T, S>): void {
    if (this.#watches.get(name) === shared) this.#watches.delete(name);
    void shared.values.return?.();
  }
}
