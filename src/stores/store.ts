/** The interface of all stores, and the state and listeners behind it. */

/** A state that changes. It fits React's `useSyncExternalStore` and Svelte's `$store`. */
export interface Store<S> {
  /** Returns the current state, which is the same object until it changes. */
  readonly get: () => S;
  /** Calls `listener` now and after each change. Returns a function that unsubscribes. */
  readonly subscribe: (listener: (state: S) => void) => () => void;
}

export class Writable<S> implements Store<S> {
  readonly #listeners = new Set<() => void>();
  #state: S;

  constructor(state: S) {
    this.#state = state;
  }

  get isUsed(): boolean {
    return this.#listeners.size > 0;
  }

  readonly get = (): S => this.#state;

  readonly subscribe = (listener: (state: S) => void): (() => void) => {
    const notify = (): void => {
      try {
        listener(this.#state);
      } catch (error) {
        report("a store's listener", error);
      }
    };
    this.#listeners.add(notify);
    notify();
    return () => void this.#listeners.delete(notify);
  };

  set(state: S): void {
    this.#state = state;
    for (const notify of this.#listeners) notify();
  }
}

/** Logs an error of the user's code, which must not stop a call or the other users of a watch. */
export function report(what: string, error: unknown): void {
  // eslint-disable-next-line no-console -- the console is a page's only log
  console.error(`latticework: ${what} threw`, error);
}
