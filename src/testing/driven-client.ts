/**
 * A client that drives virtual time: while a test awaits a call, or the next state of a watch, the
 * cluster runs until the result is there. Between two awaits everything stands still.
 */
import { loadDocuments, type Client } from "../client/client.ts";
import { lazily } from "../client/searcher.ts";
import { simulation, type Simulation } from "../client/simulation.ts";
import { createHandle, stageOf, type HandleOf } from "../definition/calling/handle.ts";
import type { CallOptions } from "../definition/calling/call-options.ts";
import type { Watch } from "../definition/calling/watch.ts";
import type { Searcher } from "../definition/search.ts";
import { checkKey } from "../model/names.ts";
import { asyncDisposable } from "../platform/async-disposable.ts";
import type { VirtualTime } from "../platform/virtual/virtual-time.ts";
import { pacedNext } from "./real-pace.ts";

/** The clock that a client advances, and what limits its pace. */
export interface Driver {
  readonly time: VirtualTime;
  /** Whether a task's step is running. Streams then wait in real time, as it may do real I/O. */
  readonly isInStep: () => boolean;
}

/** An untyped entity handle, whose operations are known only at run time. */
interface AnyHandle {
  with(options: CallOptions): AnyHandle;
  watch(query: string | undefined, input: unknown): Watch<unknown>;
  readonly [operation: string]: unknown;
}

/** A source of entity handles: a client or a node. */
export interface HandleMaker {
  get(functionName: string, key: string): unknown;
}

/**
 * Returns an entity handle like `handles.get`, except that awaiting its calls and watches advances
 * virtual time.
 */
export function drivenHandle(
  driver: Driver,
  handles: HandleMaker,
  functionName: string,
  key: string,
): unknown {
  checkKey(key);
  const inner = handles.get(functionName, key) as AnyHandle;
  return createHandle({
    functionName,
    key,
    call: (call) => {
      const run = inner.with(call.options)[call.operation] as (input: unknown) => Promise<unknown>;
      const stage = call.laterStages === undefined ? undefined : stageOf(run);
      return driver.time.settled(stage === undefined ? run(call.input) : stage.source.call(call));
    },
    lacks: (_, operation) => stageOf(inner[operation] as () => unknown) === undefined,
    watch: ({ query, input, options }) =>
      drivenWatch(driver, inner.with(options).watch(query, input)),
  });
}

/** Wraps a client so that virtual time passes while its operations are awaited. */
export function drivenClient<F>(driver: Driver, client: Client<F>): Client<F> {
  const handles = client as unknown as HandleMaker;
  const close = (): Promise<void> => driver.time.settled(client.close());
  const driven = {
    ...drivenSearcher(driver, () => client),
    get: <N extends keyof F & string>(name: N, key: string) =>
      drivenHandle(driver, handles, name, key) as HandleOf<F, N>,
    open: async <N extends keyof F & string>(name: N, key: string) => {
      await driver.time.standStill(loadDocuments());
      const document = await driver.time.settled(client.open(name, key));
      const [saved, close] = [document.saved.bind(document), document.close.bind(document)];
      return Object.assign(document, {
        saved: () => driver.time.settled(saved()),
        close: () => driver.time.settled(close()),
      });
    },
    [simulation]: { client, timers: driver.time.timers } satisfies Simulation<F>,
    token: () => client.token(),
    status: () => client.status(),
    events: () => drivenIterator(driver, client.events()),
    close,
  };
  return asyncDisposable(driven, close);
}

/** Wraps a searcher so that virtual time passes while its results are awaited. */
export function drivenSearcher<F, I extends boolean = false>(
  driver: Driver,
  inner: () => Searcher<F, I>,
): Searcher<F, I> {
  return {
    holderOf: (...lookup) => driver.time.settled(inner().holderOf(...lookup)),
    keys: (name, options) => {
      const keys = inner().keys(name, options);
      return {
        ...drivenIterable(driver, keys),
        get missing() {
          return keys.missing;
        },
      };
    },
    find: (name, where, options) => {
      const matches = inner().find(name, where, options);
      return {
        ...drivenIterable(driver, matches),
        get leftOut() {
          return matches.leftOut;
        },
        get missing() {
          return matches.missing;
        },
        first: () => driver.time.settled(matches.first()),
        toArray: () => driver.time.settled(matches.toArray()),
        watch: () => drivenWatch(driver, matches.watch()),
        page: (read) => drivenPending(driver, matches.page(read)),
      };
    },
    total: (name, options) => drivenPending(driver, inner().total(name, options)),
    queryMany: (name, keys, query, ...rest) =>
      driver.time.settled(inner().queryMany(name, keys, query, ...rest)),
  };
}

type Pending<T> = ReturnType<typeof lazily<T>> & { watch(): Watch<T> };

function drivenPending<T>(driver: Driver, inner: Pending<T>): Pending<T> {
  const result = lazily<T>(() => driver.time.settled(inner.then()));
  return Object.assign(result, { watch: () => drivenWatch(driver, inner.watch()) });
}

function drivenWatch<T>(driver: Driver, inner: Watch<T>): Watch<T> {
  const sync = (): Promise<boolean> => driver.time.settled(inner.sync());
  return { ...inner, ...drivenIterable(driver, inner), sync };
}

function drivenIterable<T>(driver: Driver, inner: AsyncIterable<T>): AsyncIterable<T> {
  return { [Symbol.asyncIterator]: () => drivenIterator(driver, inner[Symbol.asyncIterator]()) };
}

/** Wraps an iterator so that virtual time passes while its next value is awaited. */
export function drivenIterator<T>(
  driver: Driver,
  inner: AsyncIterator<T>,
): AsyncIterableIterator<T> {
  return {
    next: () => pacedNext(driver.time, inner.next(), driver.isInStep),
    return: () =>
      inner.return === undefined
        ? Promise.resolve({ done: true as const, value: undefined })
        : driver.time.settled(inner.return()),
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
