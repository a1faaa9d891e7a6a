/**
 * The stores for a watch and for live pages. Creating one has no effect, so a component may do it in
 * every render. Stores with equal watches share a `SharedWatch` while they have subscribers.
 */
import type { Client } from "../client/client.ts";
import { isSameUser } from "../client/identity.ts";
import type { Watch, WatchRequest } from "../definition/calling/watch.ts";
import { invalid } from "../definition/checks/options.ts";
import { isError } from "../model/any-realm.ts";
import type { LatticeError } from "../model/error.ts";
import { WatchFeed, type Bookmark, type Feed, type FeedListener } from "./feed.ts";
import { valueId } from "./guess.ts";
import { loading, type Base, type Snapshot } from "./guessed-value.ts";
import { checkPage, distinct, type LivePage } from "./page-items.ts";
import { PagesFeed } from "./pages-feed.ts";
import { scopeOf, type Scope } from "./scope.ts";
import { SharedWatch, type SharedWatchOptions } from "./shared-watch.ts";
import { Writable, type Store } from "./store.ts";

/** What a source returns in order to watch nothing, as in `id && client.get(…).watch()`. */
export type Skip = undefined | null | false | "" | 0;

export type WatchSource<F, T> = (client: Client<F>) => Watch<T> | Skip;

/** Returns the watch of one page. `cursor` must reach `page()` of a search or a table unchanged. */
export type PagesSource<F, P> = (client: Client<F>, cursor: string | undefined) => Watch<P> | Skip;

/**
 * The state of a watch. It stays `live` while the client reconnects. Values are frozen. After 30 s
 * without a first value it shows the error `unavailable`, and keeps trying.
 */
export type WatchState<T> =
  | { readonly status: "skipped"; readonly value?: undefined; readonly error?: undefined }
  | { readonly status: "loading"; readonly value?: T | undefined; readonly error?: undefined }
  | { readonly status: "live"; readonly value: T; readonly error?: undefined }
  | { readonly status: "error"; readonly value?: undefined; readonly error: LatticeError };

/** The `value` is the first page, with the `items` of all pages, and a `cursor` if more may follow. */
export type PagesState<P> = WatchState<P> & { readonly isLoadingMore?: boolean };

export interface WatchStore<S> extends Store<S> {
  /** Identifies the watch. Two stores of one client have the same id if they watch the same thing. */
  readonly id: string;
  /** Starts again after an error. */
  readonly retry: () => void;
  /** Sets a value to show while the watch is `loading`. Does nothing without a subscriber, or if there is a value. */
  readonly seed: (value: S extends { value: infer T } ? T : never) => void;
}

export interface PagesStore<P> extends WatchStore<PagesState<P>> {
  /** Loads the next page. Does nothing while a page is loading, or at the end of the list. */
  readonly loadMore: () => void;
}

/** What a store showed when it lost its subscriber. */
interface Memory {
  readonly principal: string | undefined;
  readonly shown: Snapshot;
  readonly base: Base;
  readonly bookmark: Bookmark | undefined;
}

const skipped: Snapshot = { status: "skipped" };
const rememberingStores = new WeakSet<object>();
const signals = new WeakMap<object, AbortSignal>();
const signalNumbers = new WeakMap<AbortSignal, number>();
let signalCount = 0;

/**
 * Returns the store of a watch. Without a client, it is `loading`.
 * @throws what `source` throws, except a `LatticeError`, which becomes the store's `error`
 */
export function watchStore<F, T>(
  client: Client<F> | undefined,
  source: WatchSource<F, T>,
): WatchStore<WatchState<T>> {
  if (client === undefined) return fixedStore<T>(loading);
  const scope = scopeOf(client);
  return sharedStore(scope, "watch", () => source(scope.client), {
    open: (watch, listener) => new WatchFeed(watch, scope.timers, listener),
  });
}

/** Like `watchStore`, for a live list that is loaded a page at a time. */
export function pagesStore<F, P extends LivePage>(
  client: Client<F> | undefined,
  source: PagesSource<F, P>,
): PagesStore<P> {
  if (client === undefined) return fixedStore(loading);
  const scope = scopeOf(client);
  const { timers, controls } = scope;
  const open = (cursor: string | undefined) => source(scope.client, cursor) as Watch<P>;
  return sharedStore(scope, "pages", () => source(scope.client, undefined), {
    open({ request }, listener, bookmark) {
      const awaitedLists =
        request.options.awaitWatches === false ? undefined : controls.awaitedLists;
      return new PagesFeed({ open, timers, listener, awaitedLists, bookmark });
    },
    normalize(page: P) {
      checkPage(page);
      return { ...page, items: distinct(page.items) };
    },
  });
}

/** Makes a store keep its value and pages without a subscriber, and continue with them later. */
export function remembering<S extends WatchStore<unknown>>(store: S): S {
  rememberingStores.add(store);
  return store;
}

/** Whether the `signal` of a store's watch was aborted. */
export function isAborted(store: WatchStore<unknown>): boolean {
  return signals.get(store)?.aborted === true;
}

function fixedStore<T>(snapshot: Snapshot): PagesStore<T> {
  const { get, subscribe } = new Writable(snapshot as PagesState<T>);
  const id = snapshot.error ? `error ${snapshot.error.message}` : snapshot.status;
  return { id, get, subscribe, seed: () => {}, retry: () => {}, loadMore: () => {} };
}

function sharedStore<F, T>(
  { client, watches, calls, timers, controls }: Scope<F>,
  kind: "watch" | "pages",
  source: () => Watch<T> | Skip,
  options: Pick<SharedWatchOptions, "normalize"> & {
    readonly open: (first: Watch<T>, listener: FeedListener<unknown>, bookmark?: Bookmark) => Feed;
  },
): PagesStore<T> {
  let first: Watch<T> | Skip;
  try {
    first = source();
  } catch (error) {
    if (!isLatticeError(error)) throw error;
    return fixedStore({ status: "error", error });
  }
  if (!first) return fixedStore(skipped);
  const open = options.open.bind(undefined, first);
  const { request }: Partial<Watch<T>> = first;
  if (typeof request !== "object")
    throw invalid(kind, "the source must return the result of watch()");
  const id = `${kind} ${request.options.maxUpdatesPerSecond ?? 0} ${valueId(request)}`;
  const key = `${sharingOf(request)} ${id}`;
  const whyNoValue = (): string => controls.whyNoValue(request);
  let memory: Memory | undefined;
  const recall = (): Memory | undefined =>
    memory && isSameUser(client.status().principal, memory.principal ?? null) ? memory : undefined;
  const store: PagesStore<T> = {
    id,
    get() {
      const state = watches.get(key)?.state.get() ?? loading;
      return (state === loading ? (snapshotOf(recall()) ?? state) : state) as PagesState<T>;
    },
    retry: () => watches.get(key)?.start(),
    seed: (value) => watches.get(key)?.seed({ snapshot: { ...loading, value }, calls: [] }),
    loadMore: () => watches.get(key)?.loadMore(),
    subscribe(listener) {
      const watch =
        watches.get(key) ??
        new SharedWatch({ ...options, open, request, timers, calls, whyNoValue });
      watches.set(key, watch);
      const { base, bookmark } = recall() ?? {};
      memory = undefined;
      if (!watch.state.isUsed) watch.start(bookmark);
      if (base) watch.seed(base);
      const unsubscribe = watch.state.subscribe(listener as (state: Snapshot) => void);
      return () => {
        unsubscribe();
        const shown = watch.state.get();
        const { base, bookmark } = watch;
        if (rememberingStores.has(store) && shown.status === "live" && base)
          memory = { principal: client.status().principal, shown, base, bookmark };
        // A component that takes another's place subscribes right afterward, and keeps the value.
        queueMicrotask(() => {
          if (watch.state.isUsed || watches.get(key) !== watch) return;
          watches.delete(key);
          watch.stop();
        });
      };
    },
  };
  if (request.options.signal) signals.set(store, request.options.signal);
  return store;
}

/** Returns what a store shows until it has a subscriber again: never the guess of a failed call. */
function snapshotOf(memory: Memory | undefined): Snapshot | undefined {
  return memory?.base.calls.some((call) => call.hasFailed) ? memory.base.snapshot : memory?.shown;
}

/**
 * Returns a text for the options that must be equal for stores to share a watch. They are not part
 * of a store's id, as a component may create a new signal in each render.
 */
function sharingOf({ options: { signal, awaitWatches = true } }: WatchRequest): string {
  if (signal && !signalNumbers.has(signal)) signalNumbers.set(signal, ++signalCount);
  return `${signal ? signalNumbers.get(signal) : 0} ${awaitWatches}`;
}

/** The client may come from another bundle, with a class of its own. */
function isLatticeError(error: unknown): error is LatticeError {
  return isError(error) && error.name === "LatticeError";
}
