/** The store for calls with optimistic updates. */
import type { Client } from "../client/client.ts";
import { isSameUser } from "../client/identity.ts";
import { LatticeError } from "../model/error.ts";
import { connectionStore } from "./connection-store.ts";
import { changesOf, type Guess } from "./guess.ts";
import { scopeOf } from "./scope.ts";
import { Writable, type Store } from "./store.ts";

export interface CallState {
  /** Whether a call is waiting for its answer. */
  readonly isPending: boolean;
  /** The last failure, until the next call begins or the user changes. A failed call throws a `LatticeError`. */
  readonly error: (Error & Partial<LatticeError>) | undefined;
}

export interface CallStore<F> extends Store<CallState> {
  /**
   * Calls `send`, and returns its result. The guesses of `optimistic` show at once, until the
   * watches include the call or it fails. A rejection need not be handled, as `error` has it.
   */
  readonly call: <R>(
    send: (client: Client<F>) => PromiseLike<R>,
    optimistic?: (guess: Guess<F>) => void,
  ) => Promise<R>;
  /** Clears `error`. Pending calls go on. */
  readonly reset: () => void;
}

/** Returns a store that makes calls. Without a client, they fail with `unavailable`. */
export function callStore<F>(client: Client<F> | undefined): CallStore<F> {
  return callStoreOf((call) =>
    client
      ? call(client)
      : Promise.reject(new LatticeError("unavailable", "there is no client yet: connect first")),
  );
}

/** @param withClient runs a call with the client, now or later */
export function callStoreOf<F>(
  withClient: <R>(call: (client: Client<F>) => Promise<R>) => Promise<R>,
): CallStore<F> {
  const state = new Writable<CallState>({ isPending: false, error: undefined });
  let pendingCount = 0;
  let stopFollowing: (() => void) | undefined;
  const count = (added: number, error?: unknown): void => {
    pendingCount += added;
    if (error === undefined) stopFollowing?.();
    state.set({ isPending: pendingCount > 0, error: error as CallState["error"] });
  };
  /** Clears the error when the client gets another user, because it may quote the former's data. */
  const followUser = (client: Client<F>): void => {
    const user = client.status().principal;
    stopFollowing?.();
    if (user === undefined) return;
    stopFollowing = connectionStore(client).subscribe(() => {
      if (!isSameUser(client.status().principal, user)) count(0);
    });
  };
  return {
    get: state.get,
    subscribe: state.subscribe,
    reset: () => count(0),
    call(send, optimistic) {
      count(1);
      let used: Client<F> | undefined;
      const result = withClient((client) => {
        used = client;
        return scopeOf(client).calls.run(() => send(client), changesOf(client, optimistic));
      });
      result.then(
        () => count(-1, state.get().error),
        (error: unknown) => {
          if (used) followUser(used);
          count(-1, error);
        },
      );
      return result;
    },
  };
}
