/**
 * The `ctx` of handlers and queries. A query's context shows state but cannot change
 * it; `now`, `random` and `sleep` exist so that functions are reproducible in the simulator. Once
 * the run is aborted, every use of the context throws `cancelled`. After a run that ended by itself, as
 * in `afterCommit`, `key`, `caller`, `callId`, `log`, `trace`, `now` and `random` still work. Members can be
 * destructured: `({ state, send }, input) => …`.
 */
import type { Value } from "../model/value.ts";
import type { AskHandle } from "./calling/ask-handle.ts";
import type { ComputeOptions } from "./compute-options.ts";
import type { EventOf } from "./events.ts";
import type { AnyFunction } from "./function-definition.ts";
import type { FunctionSearcher } from "./search.ts";
import type { Live, Shape, View } from "./kinds.ts";
import type { Sender } from "./calling/sender.ts";
import type { TaskView } from "./task-view.ts";
import type { CalendarOptions, PresenceOptions, ScheduleOptions, TimerView } from "./timers.ts";
import type { Claiming, ContextHolders } from "./unique.ts";
import type { refusalCodes } from "../model/error.ts";

export interface QueryContext<S> extends FunctionSearcher, ContextHolders {
  /** The key of this instance of the function. */
  readonly key: string;
  /** A read-only view of this key's state. */
  readonly state: View<S>;
  /** The client, function or timer that made this call. */
  readonly caller: Caller;
  /** Aborted when the call is cancelled or its deadline passes. */
  readonly signal: AbortSignal;
  /** Writes to the node's log, with this call's details added. */
  readonly log: Log;
  /** The trace context of this run: pass it on to services that you call. */
  readonly trace: Trace;
  /**
   * Returns the cluster's time in milliseconds since the epoch. It never goes backwards within a run.
   * A handler that runs again reads new times.
   */
  readonly now: () => number;
  /**
   * Returns a uniform random number in [0, 1). A handler that runs again gets new numbers. In a
   * test cluster they are determined by the seed.
   */
  readonly random: () => number;
  /**
   * Returns a handle for calling another entity and awaiting the result inside this run. In a
   * handler with state, or under `transaction`, the call takes effect together with this run or not
   * at all, and locks the other entity until then, unless that is `autonomous`. A query can only
   * call queries. A call fails with the target's error, or with `invalid_argument` if it re-enters
   * an entity whose handler waits for it, nests more than 16 deep, or comes from a handler of an
   * autonomous function.
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const product = defineFunction({
   *   state: { price: crdt.register(0) },
   *   queries: { price: (ctx) => ctx.state.price.value },
   * });
   * const shop = defineFunction({
   *   handlers: { quote: (ctx, sku: string) => ctx.get(product, sku).price() },
   * });
   * ```
   */
  readonly get: <F extends AnyFunction>(target: F, key: string) => AskHandle<F>;
  /**
   * Refuses the call by throwing: the caller gets the code, message and data, and the handler's
   * changes and calls are undone, except calls to `autonomous` functions. TypeScript narrows types
   * after it only if `ctx` has a type annotation. Elsewhere, write `return ctx.fail(…)` or
   * `value ?? ctx.fail(…)`.
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const seat = defineFunction({
   *   state: { taken: crdt.flag() },
   *   handlers: {
   *     book(ctx) {
   *       if (ctx.state.taken.value) ctx.fail("already_exists", "this seat is taken");
   *       ctx.state.taken.enable();
   *     },
   *   },
   * });
   * ```
   */
  readonly fail: Fail;
  /** Returns this entity's pending timers, the earliest first. */
  readonly timers: () => readonly TimerView[];
  /** Returns this entity's unfinished tasks, the oldest first. */
  readonly tasks: () => readonly TaskView[];
  /**
   * Runs the default export of a module in a worker thread, and resolves with its result. Use it
   * for work that would block the node for more than a few milliseconds. Input and result are
   * values of at most 1 MiB encoded. Meanwhile a handler keeps its entity locked. If the call is
   * cancelled or its deadline passes, the thread is terminated. Rejects with what the function
   * threw, or with `invalid_argument` if the module has no such function, `deadline_exceeded` after
   * `timeoutMs`, `overloaded` if too many runs wait for a thread, `too_large` if this handler has
   * started that many.
   *
   * @param module URL of the compiled module: `new URL("./price.js", import.meta.url)`
   * @example
   * ```ts
   * import { defineFunction } from "latticework";
   *
   * const primes = new URL("./count-primes.js", import.meta.url);
   * const math = defineFunction({
   *   handlers: { countPrimes: (ctx, below: number) => ctx.compute<number>(primes, below) },
   * });
   * ```
   */
  readonly compute: <R = Value | undefined>(
    module: URL | string,
    input?: Value,
    options?: ComputeOptions,
  ) => Promise<R>;
}

/** The `ctx` of a handler whose function has the state `S`. */
export interface HandlerContext<S> extends Omit<QueryContext<S>, "state">, Claiming {
  /** The state to read and change. All changes of a run take effect together, or none does. */
  readonly state: Live<S>;
  /**
   * Cancels a task and aborts its running steps, without undoing their effects. Returns whether the
   * task was in progress.
   */
  readonly cancelTask: (id: string) => boolean;
  /**
   * An idempotency key that identifies this call to outside services: 32 hexadecimal digits. It
   * stays the same when the handler runs again, and differs between calls. In a handler that another
   * has called, it depends on the input, so do not make that from `Date.now()` or `Math.random()`.
   * It is `undefined` for calls that are not deduplicated, since their retries cannot be recognized.
   * For the same reason, a stateless function gets it only in a transaction, such as a send.
   */
  readonly callId: string | undefined;
  /**
   * Calls another entity after this run has taken effect, and retries until it answers. This is the
   * usual way for functions to talk to each other. A run that throws sends nothing. If the target
   * refuses the call, it is listed by `node.failedSends()`.
   * @throws LatticeError `not_found` for an unknown handler, `invalid_argument` for an invalid key
   *   or input, `too_large` for an oversized input, `overloaded` if this entity's outbox is full
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const counter = defineFunction({
   *   state: { count: crdt.counter() },
   *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
   * });
   * const page = defineFunction({
   *   state: {},
   *   handlers: { visit: (ctx) => ctx.send(counter, "visits").add(1) },
   * });
   * ```
   */
  readonly send: <F extends AnyFunction>(target: F, key: string) => Sender<F>;
  /**
   * Adds another key to this run's transaction, to read and change it: all keys change, or none
   * does. It must have the same `{tag}` as this key, and neither function may be `autonomous`.
   *
   * @throws LatticeError `invalid_argument` if one of these conditions is not met; `aborted` while
   *   that key is busy. The handler then runs again, even if it catches the error
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const stock = defineFunction({
   *   state: { left: crdt.counter() },
   * });
   * const order = defineFunction({
   *   state: { placed: crdt.flag() },
   *   handlers: {
   *     // Call this on a key such as "{shop}order-1".
   *     place(ctx) {
   *       ctx.transact(stock, "{shop}tea").state.left.add(-1);
   *       ctx.state.placed.enable();
   *     },
   *   },
   * });
   * ```
   */
  readonly transact: <F extends AnyFunction>(target: F, key: string) => Transacted<F>;
  /**
   * Runs a handler of this entity later, by its name. The timer is kept with the state and its
   * copies, so it survives crashes, and its handler takes effect once. A run that throws schedules
   * nothing. While no node can run it, the timer waits; one with `every` or `cron` then runs once
   * for all the times that it has missed.
   *
   * @returns the timer's id
   * @throws LatticeError `not_found` for an unknown handler, `invalid_argument` for an invalid time,
   *   calendar or id, `too_large` for an oversized input or beyond 256 timers in one run, `overloaded`
   *   beyond 256 timers of this key
   * @example
   * ```ts
   * import { defineFunction } from "latticework";
   *
   * const reminder = defineFunction({
   *   state: {},
   *   handlers: {
   *     set: (ctx, text: string) => ctx.schedule("ring", { inMs: 60_000 }, text),
   *     ring: (ctx, text: string) => ctx.log.info(text),
   *   },
   * });
   * ```
   */
  readonly schedule: (
    handler: string,
    when: ScheduleOptions | CalendarOptions,
    input?: Value,
  ) => string;
  /**
   * Runs a handler of this entity once, when the client that made this call has disconnected. It
   * sets a timer that waits while the client is connected to any node. The same handler and input
   * for the same client replace the earlier ones.
   *
   * @returns the timer's id
   * @throws LatticeError `failed_precondition` if the call does not say which client made it,
   *   `overloaded` beyond 4,096 such timers
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const room = defineFunction({
   *   state: { online: crdt.set<string>() },
   *   handlers: {
   *     join(ctx, name: string) {
   *       ctx.state.online.add(name);
   *       ctx.whileConnected("leave", name);
   *     },
   *     leave: (ctx, name: string) => ctx.state.online.delete(name),
   *   },
   * });
   * ```
   */
  readonly whileConnected: (handler: string, input?: Value, options?: PresenceOptions) => string;
  /**
   * Subscribes this entity to the events of another, until it unfollows, is deleted or expires.
   * Each event goes to the handler that the function's `follows` option assigns to it with
   * `on(event, "handler")`. Resolves when the source has recorded the subscription, so no later
   * event is missed.
   *
   * @throws LatticeError `unavailable` without a majority, `invalid_argument` if `follows` names no
   *   handler for the source's events
   */
  readonly follow: (source: AnyFunction, key: string) => Promise<void>;
  /**
   * Ends a subscription made with `ctx.follow`: none of its events is handled after this run.
   * Returns whether the subscription existed.
   */
  readonly unfollow: (source: AnyFunction, key: string) => boolean;
  /** Cancels a timer. Returns whether there was one with this id. */
  readonly cancelTimer: (id: string) => boolean;
  /**
   * Deletes this entity: clears its state and removes its timers and tasks. Later changes in the
   * same run recreate it. A delete wins over concurrent changes on the other side of a network
   * partition. Deduplication records are kept, so retrying an earlier call does not restore
   * anything.
   */
  readonly delete: () => void;
  /**
   * Makes this entity expire `ms` milliseconds from now, replacing any earlier expiry. An expired
   * entity starts again with empty state. Later changes keep this expiry, unless `ttlMs` gives the
   * entity more time.
   * @param ms 0 … ten years, or `Infinity` to keep the entity forever
   * @throws LatticeError `invalid_argument` for any other `ms`
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const login = defineFunction({
   *   state: { user: crdt.register("") },
   *   handlers: {
   *     begin(ctx, user: string) {
   *       ctx.state.user.set(user);
   *       ctx.expireIn(30 * 60_000);
   *     },
   *   },
   * });
   * ```
   */
  readonly expireIn: (ms: number) => void;
  /**
   * Resolves after `ms` milliseconds, from 0 to 300,000. Meanwhile the entity stays locked. Keys
   * that the handler has only read are released, and may change, unless it runs under `transaction`.
   * Fails with `invalid_argument` for an invalid duration.
   */
  readonly sleep: (ms: number) => Promise<void>;
  /**
   * Sends a value to the current readers of this key's `broadcasts()`, once the run has taken
   * effect. It is neither stored nor replicated, so each reader gets it at most once. A run that
   * throws sends nothing.
   * @throws LatticeError `too_large` above 64 KiB, or beyond 256 in one run
   * @example
   * ```ts
   * import { defineFunction } from "latticework";
   *
   * const room = defineFunction({
   *   state: {},
   *   handlers: { typing: (ctx, name: string) => ctx.broadcast({ typing: name }) },
   * });
   * ```
   */
  readonly broadcast: (data: Value) => void;
  /**
   * Runs `run` once the change is committed and answered, for side effects. Not retried: it is lost
   * if the node crashes. It cannot use `ctx.state`: read what it needs beforehand.
   * @throws LatticeError `invalid_argument` if `run` is not a function
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const order = defineFunction({
   *   state: { paid: crdt.flag() },
   *   handlers: {
   *     pay(ctx) {
   *       ctx.state.paid.enable();
   *       ctx.afterCommit(() => ctx.log.info("the order is paid"));
   *     },
   *   },
   * });
   * ```
   */
  readonly afterCommit: (run: () => void | Promise<void>) => void;
}

/**
 * Gives a transaction access to one key of the function `F`. Its members work like those of `ctx`.
 */
export interface Transacted<F extends AnyFunction> {
  readonly key: string;
  readonly state: Live<F["state"]>;
  readonly emit: <N extends Exclude<EventOf<F>["type"], "gap">>(
    name: N,
    data: Extract<EventOf<F>, { readonly type: N }>["data"],
  ) => void;
  readonly delete: () => void;
}

/** The `ctx` of queries of a function without state. */
export type StatelessQueryContext = Pick<
  QueryContext<Shape>,
  | "key"
  | "caller"
  | "holderOf"
  | "signal"
  | "log"
  | "trace"
  | "now"
  | "random"
  | "get"
  | "fail"
  | "compute"
  | keyof FunctionSearcher
>;

/**
 * The `ctx` of handlers of a function without state. There is no state to change, and no
 * outbox for `send`.
 */
export type StatelessContext = StatelessQueryContext &
  Pick<HandlerContext<Shape>, "sleep" | "callId">;

/**
 * The type of `ctx.fail`, which ends the run immediately by throwing an error with this code,
 * message and data. The data must be a value, as a result must: its `undefined` properties are dropped.
 */
export type Fail = (code: RefusalCode, message: string, data?: FailData) => never;

/**
 * The data of `ctx.fail`: a `Value` whose properties may be `undefined`, and whose objects may have an
 * interface as their type. The compiler checks the members of a literal, and the run time all others.
 */
// `Fail` cannot be generic and use `NonValues`: in a loop, its arguments' types would depend on themselves.
export type FailData =
  | Value
  | undefined
  | readonly FailData[]
  | { readonly [key: string]: FailData }
  | (object & {
      // These rule out dates, promises, collections, functions and errors.
      readonly [Symbol.toPrimitive]?: never;
      readonly [Symbol.toStringTag]?: never;
      readonly [Symbol.iterator]?: never;
      readonly [Symbol.hasInstance]?: never;
      readonly stack?: never;
    });

/** Who made the call, as far as known. */
export type Caller = (
  | /** `id` is "" for a call that is not protected against running twice. */
    { readonly type: "client"; readonly id: string }
  | {
      readonly type: "function";
      readonly functionName: string;
      readonly key: string;
    }
  /**
   * A call made by one of this entity's timers. `at` is its due time in milliseconds since the
   * epoch; `id` is "" for `onExpire`.
   */
  | { readonly type: "timer"; readonly id: string; readonly at: number }
) & {
  /**
   * The authenticated identity of the client that made this call, directly or through `ctx.get`,
   * `ctx.send` or a timer. Absent without authentication.
   */
  readonly principal?: string;
};

/**
 * The error codes with which handlers and queries can refuse a call. All others are reserved for
 * the system.
 */
export type RefusalCode = (typeof refusalCodes)[number];

/**
 * The span of one handler or query run, as a W3C trace context
 * (https://www.w3.org/TR/trace-context/). Its parent is the caller's span: the one given by
 * `.with({ traceparent })`, or that of the run which called through `ctx.get` or `ctx.send`.
 */
export interface Trace {
  /**
   * The id of the whole trace, as 32 hexadecimal digits. It appears in the log lines of every run
   * in the trace.
   */
  readonly traceId: string;
  /** The id of this run's span, as 16 hexadecimal digits. Each attempt of a call gets a new one. */
  readonly spanId: string;
  /** The trace id, span id and flags, formatted as a `traceparent` header. */
  readonly traceparent: string;
}

/** Writes to the node's log, with function, key, operation, call and trace id added. */
export interface Log {
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}
