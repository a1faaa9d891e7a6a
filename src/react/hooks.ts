/** Binds the stores to React. */
import {
  createContext,
  createElement,
  useCallback,
  useContext,
  useEffect,
  useMemo,
  useRef,
  useState,
  type ReactElement,
} from "react";
import type { Client } from "../client/client.ts";
import type { ClientStatus } from "../client/presence.ts";
import { LatticeError } from "../model/error.ts";
import { callStore, callStoreOf, type CallState } from "../stores/call-store.ts";
import { connectionStore } from "../stores/connection-store.ts";
import type { Guess } from "../stores/guess.ts";
import { loading } from "../stores/guessed-value.ts";
import type { LivePage } from "../stores/page-items.ts";
import { watchName } from "../stores/watch-name.ts";
import {
  isAborted,
  pagesStore,
  remembering,
  watchStore,
  type PagesSource,
  type PagesState,
  type PagesStore,
  type WatchSource,
  type WatchState,
  type WatchStore,
} from "../stores/watch-store.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { isOfSameClient, tieOf, type Rendered, type Tie } from "./initial-values.ts";
import { checkReact, useInsertionEffect, useSyncExternalStore } from "./newer-hooks.ts";
import {
  Provider,
  useCurrent,
  type ClientProviderProps,
  type Current,
  type Provided,
} from "./provider.ts";

export interface WatchOptions<T> {
  /** Keeps the last value while the watch for a new input is `loading`. @default false */
  readonly keepPrevious?: boolean | undefined;
  /**
   * The value to show on the server, and until the watch is live. It belongs to the user and the
   * watch that it first came with: after either has changed, only a value with other contents shows.
   */
  readonly initial?: T | undefined;
}

export type WatchResult<T> = WatchState<T> & {
  /** Starts again after an error. */
  readonly retry: () => void;
};

export type PagesResult<P extends LivePage> = WatchResult<P> & {
  /** The items of all loaded pages; empty while there is no `value`. */
  readonly items: readonly P["items"][number][];
  readonly hasMore: boolean;
  readonly isLoadingMore: boolean;
  /** Loads the next page. Does nothing while a page is loading, or at the end of the list. */
  readonly loadMore: () => void;
};

export interface CallResult<A extends unknown[], R> extends CallState {
  /** Makes the call. If it fails, the promise rejects and `error` is set, so you need not catch it. */
  readonly call: (...args: A) => Promise<R>;
  /** Clears `error`. Pending calls go on. */
  readonly reset: () => void;
}

export interface ConnectionResult extends ClientStatus {
  /**
   * It is `connecting` on the server and until the first attempt ends, and `signed-out` while the
   * nodes do not admit the page's user.
   */
  readonly status: "connecting" | "online" | "offline" | "signed-out";
  /** Why the provider's `connect` has failed, while there is no client. */
  readonly error?: Error & Partial<LatticeError>;
}

/** The hooks for the functions `F`. They throw `failed_precondition` outside their provider. */
export interface Hooks<F> {
  /** Gives the hooks their client. Pass `connect`, or a `client` that you manage yourself. */
  readonly ClientProvider: (props: ClientProviderProps<F>) => ReactElement;
  readonly useClient: () => Client<F> | undefined;
  /** Follows the watch that `source` returns. Components with equal watches share one. */
  readonly useWatch: <T>(
    source: WatchSource<F, T>,
    options?: WatchOptions<NoInfer<T>>,
  ) => WatchResult<T>;
  /** Follows a list that is loaded a page at a time. */
  readonly usePages: <P extends LivePage>(
    source: PagesSource<F, P>,
    options?: WatchOptions<NoInfer<P>>,
  ) => PagesResult<P>;
  /**
   * Wraps a call. The guesses of `optimistic` show until the watches include it, or it fails. Calls
   * wait up to 30 s for the provider's first client.
   */
  readonly useCall: <A extends unknown[], R>(
    send: (client: Client<F>, ...args: A) => PromiseLike<R>,
    options?: NoInfer<{ readonly optimistic?: (guess: Guess<F>, ...args: A) => void }>,
  ) => CallResult<A, R>;
  readonly useConnection: () => ConnectionResult;
}

const noItems = Object.freeze([]);

/**
 * Returns a provider and hooks that are typed for the functions `F`. Call it once, outside any
 * component. The result holds no data, so a server may use it for all requests.
 * @throws LatticeError `failed_precondition` if React is older than 18
 */
export function createHooks<F>(): Hooks<F> {
  checkReact();
  const context = createContext<Provided<F> | null>(null);
  const useProvided = (): Current<F> => {
    const provided = useContext(context);
    if (provided !== null) return useCurrent(provided);
    throw new LatticeError("failed_precondition", "put this component inside <ClientProvider>");
  };
  const useClient = (): Client<F> | undefined => useProvided().client;
  return {
    ClientProvider: (props) => createElement(Provider<F>, { ...props, context }),
    useClient,
    useWatch<T>(source: WatchSource<F, T>, options?: WatchOptions<T>) {
      const provided = useProvided();
      const { client } = provided;
      const store = useStable(client, watchStore(client, source));
      return useWatchState<T, F>(provided, store, source, options);
    },
    usePages(source, options) {
      const provided = useProvided();
      const { client } = provided;
      const store = useStable(client, pagesStore(client, source));
      const state = useWatchState(provided, store, source, options);
      return {
        ...state,
        items: state.value?.items ?? noItems,
        hasMore: Boolean(state.value?.cursor),
        ...useLoadMore(store, state),
      };
    },
    useCall: (send, options) => useCallState(useProvided(), send, options?.optimistic),
    useConnection: () => useConnectionState(useProvided()),
  };
}

const connecting: ConnectionResult = { connected: false, status: "connecting" };

function useConnectionState<F>({ client, error }: Current<F>): ConnectionResult {
  const store = useMemo(() => connectionStore(client), [client]);
  const state = useSyncExternalStore(store.subscribe, store.get, () => undefined);
  return useMemo(() => {
    if (state === undefined || (client ?? error) === undefined) return connecting;
    const refusal = error?.code === "unauthenticated" ? error.message : state.refusal;
    const known = { ...state, ...(error && { error }) };
    if (refusal !== undefined) return { ...known, refusal, status: "signed-out" };
    return { ...known, status: state.connected ? "online" : "offline" };
  }, [client, error, state]);
}

/**
 * Returns the store of an earlier render if that is of the same watch. The store remembers its value, because
 * `<Activity>` unsubscribes what it hides.
 */
function useStable<S extends WatchStore<unknown>>(client: unknown, store: S): S {
  const kept = useMemo(() => ({ store: remembering(store) }), [client, store.id]);
  // A component may pass a new signal in each render. That needs a new store only if one is aborted.
  if (isAborted(kept.store) !== isAborted(store)) kept.store = remembering(store);
  return kept.store;
}

function useWatchState<T, F>(
  provided: Current<F>,
  store: WatchStore<PagesState<T>>,
  source: PagesSource<F, T>,
  { keepPrevious = false, initial }: WatchOptions<T> = {},
): PagesState<T> & WatchResult<T> {
  const { client } = provided;
  let state = useSyncExternalStore(store.subscribe, store.get, () => loading as PagesState<T>);
  const now = { client, principal: client?.status().principal, id: store.id, status: state.status };
  const own = useOwnInitial(provided, now, source, initial);
  const shown = useRef<Shown<T>>(undefined);
  const last = shown.current;
  const mayStandIn = state.status === "loading" && !hasUserLeft(provided);
  const seed = mayStandIn ? own : undefined;
  if (mayStandIn && state.value === undefined) {
    const isKept = keepPrevious && seed === undefined;
    state = { ...state, value: isKept ? previousValue(now, last) : seed } as PagesState<T>;
  }
  useInsertionEffect(() => {
    shown.current = { ...now, value: state.value };
  });
  useEffect(() => {
    if (seed !== undefined) store.seed(seed);
  }, [store, seed]);
  return { ...state, retry: store.retry };
}

type Shown<T> = Rendered & { readonly value: T | undefined };

/** Returns what the last render has shown to the same user. Without a client, that was their `initial`. */
function previousValue<T>(now: Rendered, last: Shown<T> | undefined): T | undefined {
  return last && (!last.client || isOfSameClient(now, last)) ? last.value : undefined;
}

/** Returns `initial`, unless it belongs to another user or another watch. */
function useOwnInitial<T, F>(
  { user, initials, kept }: Current<F>,
  now: Rendered,
  source: PagesSource<F, T>,
  initial: T | undefined,
): T | undefined {
  const last = useRef<{ readonly tie: Tie; readonly value: T }>(undefined);
  const print = initial === undefined ? undefined : fingerprintOf(initial);
  const { tie, value } = last.current ?? {};
  const next = print && {
    tie: tieOf(tie, print.exact, now, () => watchName(source)),
    // An inline object is new in each render, and would make the effects run again.
    value: tie?.contents === print.exact ? value! : initial!,
  };
  useInsertionEffect(() => {
    last.current = next;
  });
  if (next === undefined) return undefined;
  // A part of the page that hydrates late is not given the client yet.
  const principal = now.principal ?? kept.get().client?.status().principal;
  const isOwn = initials.claim(user === undefined ? principal : user, print!);
  return isOwn && next.tie.holds ? next.value : undefined;
}

/** Whether the page was rendered for a user whom the nodes do not admit from this browser. */
function hasUserLeft<F>({ user, error }: Current<F>): boolean {
  return typeof user === "string" && error?.code === "unauthenticated";
}

/** Puts off a `loadMore()` of a list that shows rows before it is live. */
function useLoadMore<P extends LivePage>(
  store: PagesStore<P>,
  { status, value, isLoadingMore = false }: PagesState<P>,
): Pick<PagesResult<P>, "isLoadingMore" | "loadMore"> {
  const [asked, setAsked] = useState<PagesStore<P>>();
  const ask = useCallback(() => setAsked(store), [store]);
  // A request from before there was a client passes to the first real store.
  const isAsked = asked === store || asked?.id === loading.status;
  useEffect(() => {
    if (asked === undefined || status === "loading") return;
    if (isAsked) store.loadMore();
    setAsked(undefined);
  }, [asked, isAsked, status, store]);
  return {
    isLoadingMore: isLoadingMore || isAsked,
    loadMore: status === "loading" && value?.cursor ? ask : store.loadMore,
  };
}

function useCallState<F, A extends unknown[], R>(
  { client, first }: Provided<F>,
  send: (client: Client<F>, ...args: A) => PromiseLike<R>,
  optimistic: ((guess: Guess<F>, ...args: A) => void) | undefined,
): CallResult<A, R> {
  // The store stays when the first client arrives, with the state of the calls that wait for it.
  const source = first.mayBe(client) ? first : client;
  const store = useMemo(
    () => (source === first ? callStoreOf(first.use) : callStore(client)),
    [source],
  );
  // `call` keeps its identity, yet sees the variables of the latest render.
  const latest = useRef({ send, optimistic });
  useInsertionEffect(() => {
    latest.current = { send, optimistic };
  });
  const call = useCallback(
    (...args: A) => {
      const { current } = latest;
      return store.call(
        (connected) => current.send(connected, ...args),
        (guess) => current.optimistic?.(guess, ...args),
      );
    },
    [store],
  );
  return {
    ...useSyncExternalStore(store.subscribe, store.get, store.get),
    call,
    reset: store.reset,
  };
}
