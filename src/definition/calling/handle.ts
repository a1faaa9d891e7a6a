/**
 * A handle: a caller's reference to one function and key. Its members are the function's handlers
 * and queries, as methods that all go through one `call` function, so clients need no generated
 * code.
 *
 *     client.get("cart", "alice") ─▶ handle.add(line) ─▶ source.call({ operation: "add", … })
 *
 * `client.get("cart", "alice").add(line)` makes a handle for every call, so it must cost next to
 * nothing: see `lazy-objects.ts`.
 */
import { LatticeError } from "../../model/error.ts";
import { broadcastsOperation } from "../../model/readings.ts";
import type { Value } from "../../model/value.ts";
import {
  mergeCallOptions,
  noCallOptions,
  type CallOptions,
  type HttpCallOptions,
} from "./call-options.ts";
import type { EventOf, EventsOptions } from "../events.ts";
import type { AnyFunction, FunctionDefinition, IsStateless } from "../function-definition.ts";
import type { InternalMark } from "../internal.ts";
import type { Plain } from "../kinds.ts";
import { didYouMean, quote } from "../checks/known-names.ts";
import { invalid } from "../checks/options.ts";
import { lazyObjects, type LazyMethod } from "./lazy-objects.ts";
import { losesArguments, tooManyArguments } from "./one-input.ts";
import type { Arguments, Result } from "./operation-types.ts";
import type { Reply } from "./reply.ts";
import type { Watch, WatchRequest } from "./watch.ts";
import type { IfUntyped, Untyped } from "../untyped.ts";

/**
 * A typed reference for calling one key of the function `F`. If `D` is true, calls return a full
 * `Reply<T>`. If `I` is true, internal operations are included, as they are for callers in a node's
 * process.
 */
export type Handle<F, D = false, I = false> =
  F extends FunctionDefinition<infer S, infer H, infer Q>
    ? [IfUntyped<F>] extends [never]
      ? HandleCalls<H, D, I> &
          HandleCalls<Q, D, I> &
          HandleMembers<F, D, I> &
          HandleWatching<S, Q> &
          InternalWatching<Q, I extends true ? Exclude<keyof Q, PublicName<Q>> : never> &
          HandleEvents<EventOf<F>> &
          HandleBroadcasts<S, keyof H | keyof Q>
      : UntypedHandle<F, D, I>
    : never;

/** The handle if `F` is `any`. A watch keeps its shape, because the hooks infer from it. */
type UntypedHandle<F, D, I> = Readonly<Record<string, Untyped>> &
  HandleMembers<F, D, I> &
  HandleBroadcasts<unknown, never> & { watch(...request: Untyped[]): Watch<Untyped> };

/** The handle of the function named `N` among the functions `F`. */
export type HandleOf<F, N extends keyof F, I = false> = F[N] extends AnyFunction
  ? Handle<F[N], false, I>
  : never;

type HandleCalls<M, D, I> = {
  readonly [K in keyof M as M[K] extends InternalMark ? (I extends true ? K : never) : K]: (
    ...args: Arguments<M[K]>
  ) => Promise<D extends true ? Reply<Result<M[K]>> : Result<M[K]>>;
};

/** The members for watching a key's state and queries. */
type HandleWatching<S, Q> =
  IsStateless<S> extends true
    ? {
        /**
         * Yields the result of a query, and then a new result whenever the keys and searches that it
         * has read alter it. If the query fails, the iteration throws its error.
         */
        watch<K extends PublicName<Q>>(query: K, ...input: Arguments<Q[K]>): Watch<Result<Q[K]>>;
      }
    : {
        /**
         * Yields the current state and then each new one, as plain values that share unchanged
         * parts. A slow reader gets only the newest. Fails with `permission_denied` unless
         * `watchState` and the client's grants allow it.
         * @example
         * ```ts
         * import { crdt, defineFunction } from "latticework";
         * import { connect } from "latticework/client";
         *
         * const counter = defineFunction({
         *   state: { count: crdt.counter() },
         *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
         * });
         * const client = await connect<{ counter: typeof counter }>({
         *   nodes: ["ws://127.0.0.1:7400"],
         * });
         * for await (const { count } of client.get("counter", "visits").watch()) console.log(count);
         * ```
         */
        watch(): Watch<Plain<S>>;
        /**
         * Yields the result of a query, and then a new result whenever a change to anything that
         * it has read alters it. Only the results
         * cross the network. If the query fails, the iteration throws its error.
         */
        watch<K extends PublicName<Q>>(query: K, ...input: Arguments<Q[K]>): Watch<Result<Q[K]>>;
      };

/** Lets callers in a node's process watch the internal queries named `N`. */
type InternalWatching<Q, N extends keyof Q> = [N] extends [never]
  ? unknown
  : { watch<K extends N>(query: K, ...input: Arguments<Q[K]>): Watch<Result<Q[K]>> };

/** The members for reading events, which a handle has only if its function declares any. */
type HandleEvents<E> = [E] extends [never]
  ? unknown
  : {
      /**
       * Yields this key's events in order, each once, and then waits for more. It survives lost
       * connections and nodes. Events that are no longer kept are replaced by one `gap` event.
       * Fails with `invalid_argument` for a malformed cursor, and `permission_denied` as `watch()`
       * does.
       */
      events(options?: EventsOptions): AsyncIterable<E>;
    };

/**
 * Adds `broadcasts()` to the handle of a stateful function, unless one of its operations `N` has
 * that name.
 */
type HandleBroadcasts<S, N> =
  IsStateless<S> extends true
    ? unknown
    : "broadcasts" extends N
      ? unknown
      : {
          /**
           * Yields what this key's handlers pass to `ctx.broadcast` from now on, each at most once.
           * It survives lost connections and nodes, but misses what was sent meanwhile. A slow
           * reader misses the oldest. Nothing checks that the values are of the type `T`. With
           * `auth`, it fails with `permission_denied` unless `mayListen` or `watchState` allows it.
           */
          broadcasts<T = Value>(): AsyncIterable<T>;
        };

type PublicName<M> = { [K in keyof M]: M[K] extends InternalMark ? never : K }[keyof M];

/** What every handle has besides its function's operations. */
export interface HandleMembers<F, D, I> {
  /**
   * Returns a handle for the same function and key that adds these options to its calls.
   * @throws LatticeError `invalid_argument` for an unknown option or an invalid value
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   * import { connect } from "latticework/client";
   *
   * const counter = defineFunction({
   *   state: { count: crdt.counter() },
   *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
   * });
   * const client = await connect<{ counter: typeof counter }>({
   *   nodes: ["ws://127.0.0.1:7400"],
   * });
   * const reply = await client.get("counter", "visits").with({ reply: "full" }).add(1);
   * console.log(reply.copies);
   * ```
   */
  with(options: CallOptions & { readonly reply: "full" }): Handle<F, true, I>;
  with(options: CallOptions & { readonly reply: "value" }): Handle<F, false, I>;
  with(options: CallOptions & { readonly reply?: undefined }): Handle<F, D, I>;
  /**
   * Adds call options. If `reply` is not known at compile time, calls return a result or a `Reply`.
   */
  with(options: CallOptions): Handle<F, boolean, I>;
}

/** A handle of `latticework/http`: a `Handle` without watches, events and broadcasts. */
export type HttpHandle<F, D = false> =
  F extends FunctionDefinition<infer _S, infer H, infer Q>
    ? HandleCalls<H, D, false> & HandleCalls<Q, D, false> & HttpHandleMembers<F, D>
    : IfUntyped<F>;

/** What every `HttpHandle` has besides its function's operations. */
export interface HttpHandleMembers<F, D> {
  /**
   * Returns a handle for the same function and key that adds these options to its calls.
   * @throws LatticeError `invalid_argument` for an unknown option or an invalid value
   */
  with(options: HttpCallOptions & { readonly reply: "full" }): HttpHandle<F, true>;
  with(options: HttpCallOptions & { readonly reply: "value" }): HttpHandle<F>;
  with(options: HttpCallOptions & { readonly reply?: undefined }): HttpHandle<F, D>;
  with(options: HttpCallOptions): HttpHandle<F, boolean>;
}

/** The client or node that performs the calls and watches of handles. */
export interface HandleCallee {
  /**
   * Performs a call. Resolves with its result, or with a `Reply` when `options.reply` is "full".
   */
  readonly call: (call: HandleCall) => Promise<unknown>;
  readonly watch: (watch: HandleWatch) => Watch<unknown>;
  /** Whether calls take the option `ordered`. */
  readonly takesOrdered?: true;
  /**
   * The function's handler and query names, if known. Other names are refused without asking a
   * node.
   */
  readonly operations?: OperationNames | undefined;
  /** Whether a function has no handler or query of this name. @default a lookup in `operations` */
  readonly lacks?: (functionName: string, operation: string) => boolean;
}

/** A `HandleCallee` together with the function and key of one handle. */
export interface HandleSource extends HandleCallee {
  readonly functionName: string;
  readonly key: string;
}

export interface HandleCall {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The caller's input, not yet validated; `undefined` if there is none. */
  readonly input: unknown;
  readonly options: CallOptions;
  /**
   * For a chain of calls made with `pipe`, the function names of all calls after the first. Set
   * only on the first call.
   */
  readonly laterStages?: readonly string[];
  /** The user whose request a route serves with this call, as in `CallMetadata`. */
  readonly user?: string | undefined;
}

export interface HandleWatch extends WatchRequest {
  /**
   * The id of the authenticated user or service on whose behalf a node runs this watch.
   * @default none
   */
  readonly principal?: string | undefined;
  /** Whether each item is `{ value, degraded }` rather than the value alone. */
  readonly saysDegraded?: boolean;
}

/** The special `query` name that makes a watch yield every event instead of the latest value. */
export const eventStream = "(event stream)";

/**
 * The handle methods `events` and `broadcasts` are implemented as watches of special query names.
 * Returns that name for `method`, or `undefined` for any other method.
 */
function streamOf(method: string): string | undefined {
  if (method === "events") return eventStream;
  return method === "broadcasts" ? broadcastsOperation : undefined;
}

export interface OperationNames {
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
}

/**
 * Creates a handle that makes its calls through `source`. It is not thenable, and printing,
 * comparing or serialising it makes no call. If `source` lists its operations, calling any other
 * throws `not_found`.
 */
export function createHandle<F>(source: HandleSource): Handle<F> {
  return handleOf(source, source.functionName, source.key) as Handle<F>;
}

/**
 * Creates a handle for a function and key. Its calls go through `source`, which many handles can
 * share.
 */
export function handleOf(source: HandleCallee, functionName: string, key: string): object {
  return makeHandle({ source, functionName, key, options: noCallOptions });
}

/**
 * One call in a chain built by `pipe`: a handle's target and options, and the name of the handler
 * to call.
 */
export interface HandleStage extends HandleState {
  readonly operation: string;
}

/**
 * A sentinel input, used by `pipe`. When a handle's method receives it, the method returns a
 * description of its call instead of making the call.
 */
const asStage = Symbol.for("latticework.asStage");
/**
 * Marks the methods of handles. Only marked functions may be called with the sentinel input
 * `asStage`, since any other function would run normally. Both symbols are registered, because
 * `pipe` and the handle may come from different copies of this package.
 */
const isMethod = Symbol.for("latticework.isMethod");

type Method = LazyMethod & { [isMethod]?: true };

function asMethod(run: Method): LazyMethod {
  run[isMethod] = true;
  return run;
}

/**
 * Describes the call that a handle's method would make, so that `pipe` can chain it. The call is
 * not made. Returns `undefined` for any other function, without running it.
 * @throws LatticeError `not_found` if the method's operation is known not to exist
 */
export function stageOf(method: (...args: never) => unknown): HandleStage | undefined {
  const { [isMethod]: isAskable } = method as Method;
  return isAskable === true ? ((method as Method)(asStage) as HandleStage) : undefined;
}

interface HandleState {
  readonly source: HandleCallee;
  readonly functionName: string;
  readonly key: string;
  readonly options: CallOptions;
}

const makeHandle = lazyObjects<HandleState>({
  label: ({ functionName, key }) => `${functionName}/${key}`,
  own: {
    with:
      ({ source, functionName, key, options }) =>
      (added: CallOptions) => {
        const merged: HttpCallOptions = mergeCallOptions(options, added);
        if (merged.ordered === true && source.takesOrdered !== true)
          throw invalid(
            ".with",
            "ordered is only for httpClient: leave it out, or await each call",
          );
        return makeHandle({ source, functionName, key, options: merged });
      },
    watch:
      ({ source, functionName, key, options }) =>
      (query?: string, input?: unknown, ...extra: unknown[]) => {
        if (losesArguments(input, extra)) throw tooManyArguments(`${functionName}/${key} watch`);
        return source.watch({ functionName, key, query, input, options });
      },
  },
  method: (handle, operation) => {
    const { operations, lacks } = handle.source;
    const isUnknown = operations !== undefined && !knows(operations, operation);
    const query = streamOf(operation);
    if (query !== undefined && (lacks?.(handle.functionName, operation) ?? isUnknown)) {
      const { source, ...watch } = handle;
      return (input) => source.watch({ ...watch, query, input });
    }
    if (isUnknown) return asMethod(refusal(handle.functionName, operation, operations));
    // The closure holds only the handle and the name, because almost every call makes one.
    return asMethod((input, ...extra) => {
      const { source, functionName, key, options } = handle;
      if (input === asStage) return { ...handle, operation } satisfies HandleStage;
      if (extra.length > 0 && losesArguments(input, extra))
        return refuseArguments({ ...handle, operation });
      return source.call({ functionName, key, operation, input, options });
    });
  },
});

/** Returns the rejected promise for a call that was given too many arguments. */
export function refuseArguments({ functionName, key, operation }: HandleStage): Promise<never> {
  // eslint-disable-next-line no-restricted-globals -- the result of a call; nothing waits here
  return Promise.reject(tooManyArguments(`${functionName}/${key} ${operation}`));
}

function refusal(functionName: string, operation: string, names: OperationNames): () => never {
  return () => {
    throw operationNotFound(functionName, operation, names);
  };
}

/** Whether a call can change state: it runs a handler, or begins a `pipe`. */
export function mayWrite(call: HandleCall, names: OperationNames | undefined): boolean {
  return call.laterStages !== undefined || names?.handlers.includes(call.operation) === true;
}

function knows(names: OperationNames, operation: string): boolean {
  return names.handlers.includes(operation) || names.queries.includes(operation);
}

/**
 * Builds the `not_found` error for an unknown operation. It lists the existing names and suggests
 * the most similar one.
 * @param forWhom text to add to the message: " for clients" if `names` omits internal operations,
 *   which clients cannot call
 */
export function operationNotFound(
  functionName: string,
  operation: string,
  names: OperationNames,
  forWhom: "" | " for clients" = "",
): LatticeError {
  const all = [...names.handlers, ...names.queries];
  const exist = all.length === 0 ? "it has none" : `it has ${all.join(", ")}`;
  return new LatticeError(
    "not_found",
    `${functionName} has no handler or query ${quote(operation)}${forWhom}${didYouMean(operation, all)}; ` +
      exist,
    { function: functionName },
  );
}
