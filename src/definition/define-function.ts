/**
 * `defineFunction` turns state, handlers and queries into a definition, and checks every name and
 * option. Where possible, the types reject the same mistakes at compile time, each with one error.
 */
import { isPlainObject } from "../model/any-realm.ts";
import { LatticeError } from "../model/error.ts";
import { limits } from "../model/limits.ts";
import type {
  HandlerContext,
  QueryContext,
  StatelessContext,
  StatelessQueryContext,
} from "./contexts.ts";
import {
  checkDocuments,
  checkMayListen,
  type DocumentOptions,
  type DocumentRule,
  type DocumentSettings,
  type OnEdit,
} from "./documents.ts";
import {
  gapEvent,
  type Emitter,
  type EventSchemas,
  type EventType,
  type EventTypes,
  type Subscription,
  type SubscriptionOf,
  type TaskOutput,
} from "./events.ts";
import type {
  AnyFunction,
  FunctionDefinition,
  Published,
  Stateless,
} from "./function-definition.ts";
import {
  checkDefaults,
  checkFunctionOptions,
  checkStatelessOptions,
  withDefaults,
  type FunctionDefaults,
  type FunctionOptions,
  type StatefulOption,
} from "./function-options.ts";
import { isStandardSchema } from "./handler.ts";
import type { Shape, View } from "./kinds.ts";
import { quote } from "./checks/known-names.ts";
import { checkMigrate, type Migrate } from "./migration.ts";
import type {
  Fields,
  IndexResult,
  InputChecks,
  Mistake,
  NameChecks,
  ValueChecks,
} from "./mistakes.ts";
import { checkFieldName, checkMemberName } from "./checks/names.ts";
import type { StandardSchema } from "./checks/standard-schema.ts";
import type { AnyIndex, Index, Indexable } from "./search.ts";
import { checkShape } from "./checks/shape.ts";
import {
  checkTasks,
  type KnownTasks,
  type TaskContext,
  type Tasks,
  type TaskStarter,
  type FailedTaskControls,
  type FailedTaskReader,
} from "./tasks.ts";
import type { Untyped } from "./untyped.ts";
import { isTransaction } from "./transaction.ts";

/** The `ctx` of handlers with the state `S`, the events `E` and the tasks `T`. */
export type ContextOf<S, E, T = Nothing> = HandlerContext<S> &
  ([keyof E] extends [never]
    ? unknown
    : Emitter<E> & ([keyof T] extends [never] ? unknown : TaskOutput<E>)) &
  ([keyof T] extends [never] ? unknown : TaskStarter<T> & FailedTaskControls);

/**
 * A function's handlers by name. The input is `never` rather than `any`, so that an untyped input
 * accepts nothing instead of anything.
 */
export type Handlers<S, E = Nothing, T = Nothing> = Readonly<
  Record<string, (ctx: ContextOf<S, E, T>, input: never) => unknown>
>;
export type Queries<S> = Readonly<
  Record<string, (ctx: QueryContextOf<S>, input: never) => unknown>
>;
type QueryContextOf<S> = QueryContext<S> & FailedTaskReader;
export type StatelessHandlers = Readonly<
  Record<string, (ctx: StatelessContext, input: never) => unknown>
>;
export type StatelessQueries = Readonly<
  Record<string, (ctx: StatelessQueryContext, input: never) => unknown>
>;

// eslint-disable-next-line @typescript-eslint/no-generated-empty-object-type -- no members, on purpose
type Nothing = Record<never, never>;
/** Infers the names of an object's members, which are known before their types are. */
// eslint-disable-next-line @typescript-eslint/consistent-indexed-object-style -- `K` is inferred from this form
type Named<K extends string> = { readonly [Name in K]?: unknown };
/**
 * The events `E`, or none if there is nothing to infer them from. Inside `handler(…)` and
 * `internal(…)`, TypeScript then takes `E` for `never`, and would not infer a `ctx` that contains it.
 */
type KnownEvents<E> = [E] extends [never] ? Nothing : E;

/**
 * The return type of `defineFunction`, for the state `S`, the handlers `H` and the queries `Q`. With
 * `queries: undefined` or with any names, it has no known queries.
 */
export type Definition<S, H, Q> = string extends (Q extends undefined ? string : keyof Q)
  ? FunctionDefinition<S, H, Nothing>
  : FunctionDefinition<S, H, Q>;

/** The members that a function definition gains by declaring the events `E` or the index `I`. */
export type PublishedBy<S, E, I> = [keyof E | keyof I] extends [never]
  ? unknown
  : Published<EventTypes<S, E>, I>;

/**
 * The optional parts of a function definition: its events, index, subscriptions, documents and
 * tasks.
 */
export type Connections = Partial<Published<Readonly<Record<string, EventType>>, AnyIndex>> & {
  readonly follows?: readonly Subscription[];
  readonly documents?: DocumentSettings | undefined;
  readonly mayListen?: DocumentRule<Shape> | undefined;
  readonly tasks?: Tasks;
};

export type FunctionParts<S, H, Q, I = Nothing, E = Nothing> = OtherParts<S, H, Q, I, E> & {
  readonly handlers: H;
};

/** The argument of `defineFunction` for a function with state, apart from its handlers `H`. */
export type OtherParts<S, H, Q, I = Nothing, E = Nothing> = FunctionOptions & {
  /** The fields of the state, by name; there may be none. */
  readonly state: S;
  /** Operations that only read the state. */
  readonly queries?: (Q & Queries<S>) | undefined;
  /**
   * Runs once when an entity expires, before any call can recreate it. It sees the state, may send
   * calls, and keeps the entity if it calls `ctx.expireIn`; other changes of the state are lost.
   */
  readonly onExpire?: ((ctx: ContextOf<NoInfer<S>, NoInfer<E>>) => unknown) | undefined;
  /**
   * Upgrades state written by an older `version`. It runs before the next call of each key, and
   * again whenever older code has written since, so it must only add data and must be idempotent.
   */
  readonly migrate?: Migrate<NoInfer<S>> | undefined;
  /**
   * Up to 32 named values computed from each key's state, which `client.find` searches and
   * `client.total` aggregates.
   */
  readonly index?: (I & Index<NoInfer<S>, Indexable>) | undefined;
  /** The events of other functions that this function subscribes to: a list of `on(…)`. */
  readonly follows?:
    readonly NoInfer<[keyof H] extends [never] ? Subscription : SubscriptionOf<H>>[] | undefined;
  /**
   * Lets clients open the state's texts, lists and documents with `client.open` or `y-websocket`.
   */
  readonly documents?: DocumentOptions<NoInfer<S>> | undefined;
  /** Inspects each client edit of a document before it takes effect, and can refuse it. */
  readonly onEdit?: OnEdit<NoInfer<S>> | undefined;
  /**
   * Which clients may hear a key's broadcasts, if the nodes have `auth`. It is checked when a client
   * begins to listen, and before each broadcast.
   * @default all if `watchState` is true, and otherwise none
   */
  readonly mayListen?: DocumentRule<NoInfer<S>> | undefined;
};

/** The argument of `defineFunction` for a stateless function. */
export type StatelessParts<H, Q> = Omit<FunctionOptions, StatefulOption> & {
  readonly state?: undefined;
  readonly handlers: H;
  /** Operations that can safely be repeated. */
  readonly queries?: (Q & StatelessQueries) | undefined;
};

/** The constraint of events. If `E` does not meet it, the compiler goes on with the same names. */
type Schemas<E> = { readonly [N in keyof E]: StandardSchema<Untyped> };

/** The parts that an editor suggests while a definition has a mistake. */
type Suggested<S> = FunctionParts<S, Handlers<S>, Nothing> & {
  events?: EventSchemas;
  tasks?: Tasks;
};
type NeedsState = Exclude<keyof Suggested<never>, keyof StatelessParts<never, never>>;

/**
 * The argument of `defineFunction` for any function. `P` are the names of the parts that are given,
 * which tell whether there is a state even if `S` is generic.
 */
type AnyParts<
  S,
  E,
  H,
  Q,
  I,
  T,
  HandlerName extends string,
  QueryName extends string,
  IndexName extends string,
  TaskName extends string,
  P extends string,
> = Omit<OtherParts<S, H, Q, I, E>, "state" | "queries" | "index"> & {
  /** The fields of the state, by name; there may be none. Leave it out for a stateless function. */
  readonly state?: (NoInfer<ValueChecks<S, E, H, Q, T>["state"]> & S) | undefined;
  /**
   * The events that handlers may `ctx.emit`, by name. Each is a synchronous Standard Schema or
   * `event<Data>()`.
   */
  readonly events?: NoInfer<ValueChecks<S, E, H, Q, T>["events"]> & E;
  /**
   * Long-running work that handlers may `ctx.start`. Declare it above `handlers`, so that its
   * inputs are typed.
   */
  readonly tasks?: NoInfer<InputChecks<T> & ValueChecks<S, E, H, Q, T>["tasks"]> &
    T &
    Each<TaskName, Run<NoInfer<TaskContext<E, HandlerName | QueryName>>>>;
  /** Operations that can change the state. They run one at a time per key. */
  readonly handlers?: NoInfer<
    NameChecks<H> & InputChecks<H> & ValueChecks<S, E, H, Q, T>["handlers"]
  > &
    H &
    Each<
      HandlerName,
      Run<
        "state" extends P ? ContextOf<S, KnownEvents<E>, KnownTasks<TaskName, T>> : StatelessContext
      >
    >;
  /** Operations that only read. */
  readonly queries?:
    | (NoInfer<NameChecks<Q, H> & InputChecks<Q> & ValueChecks<S, E, H, Q, T>["queries"]> &
        Q &
        Each<QueryName, Run<"state" extends P ? QueryContextOf<S> : StatelessQueryContext>>)
    | undefined;
  /**
   * Up to 32 named values computed from each key's state, which `client.find` searches and
   * `client.total` aggregates.
   */
  readonly index?:
    | (I & Each<IndexName, (state: View<NoInfer<S>>) => NoInfer<IndexResult<S>> | undefined>)
    | undefined;
} & NamesOnly<P> &
  NoInfer<"state" extends P ? unknown : WithoutState>;

/** Infers the names `K` as `Named` does, but does not make a misspelled one a known property. */
type NamesOnly<K extends string> = keyof K extends never ? Named<K> : unknown;

type WithoutState = {
  readonly [Name in NeedsState]?:
    Mistake<`${Name} is about state: leave it out, or declare state`> | undefined;
};

/**
 * An object whose members are all of the type `M`. Their names `K` are inferred before their types.
 * Without the names, the compiler would report a wrong member at the whole object.
 */
// eslint-disable-next-line @typescript-eslint/consistent-indexed-object-style -- `K` is inferred from this form
type Each<K extends string, M> = { readonly [Name in K]?: M } & Readonly<Record<string, M>>;

/** A handler, query or task. If it takes too many inputs, its `ctx` still has the type `C`. */
type Run<C> = (ctx: C, input: never, ...tooMany: never[]) => unknown;

export const operationsMax = 256;

/** The type of `defineFunction`. */
export interface DefineFunction {
  /**
   * Returns a `defineFunction` that has other defaults for its options. A function can still set its
   * own, and one without state ignores those that are about state.
   * @throws LatticeError `invalid_argument` for an unknown or invalid option
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const define = defineFunction.with({ acks: "durable" });
   * const seat = define({ state: { taken: crdt.flag() } });
   * const views = define({ acks: 1, state: { count: crdt.counter() } });
   * ```
   */
  with(defaults: FunctionDefaults): DefineFunction;
  /**
   * Not for calls. A definition with a mistake gets the result of the first signature, and this
   * result causes no further errors.
   */
  <const S extends Shape>(parts: Suggested<S>, neverGiven: never): Untyped;
  /**
   * Defines a function: its state, the handlers that change it and the queries that read it. Without
   * a state, any node that receives a call runs it at once, concurrently with others. A definition
   * does not compile if its state, events, inputs or results contain something that is not a value,
   * such as a `Date` or a `Map`.
   * @throws LatticeError `invalid_argument` that names what cannot be used and why.
   * @example
   * ```ts
   * import { crdt, defineFunction } from "latticework";
   *
   * const counter = defineFunction({
   *   whenSplit: "serve", // additions merge, so both sides of a split network can take them
   *   state: { count: crdt.counter() },
   *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
   *   queries: { count: (ctx) => ctx.state.count.value },
   * });
   * ```
   */
  <
    const S extends Fields<S> = Stateless,
    E extends Schemas<E> = Nothing,
    H = Nothing,
    Q = Nothing,
    I = Nothing,
    T = Tasks<E, never>,
    HandlerName extends string = string,
    QueryName extends string = never,
    IndexName extends string = never,
    TaskName extends string = never,
    P extends string = never,
  >(
    parts: AnyParts<S, E, H, Q, I, T, HandlerName, QueryName, IndexName, TaskName, P>,
  ): Definition<NoInfer<NonNullable<S>>, NoInfer<H>, NoInfer<Q>> &
    PublishedBy<NoInfer<S>, NoInfer<E>, NoInfer<I>>;
}

/** Defines a function: its state, the handlers that change it and the queries that read it. */
export const defineFunction = /* @__PURE__ */ definerWith({});

function define(
  parts: FunctionOptions & {
    readonly state?: unknown;
    readonly handlers?: object;
    queries?: object;
    readonly onExpire?: unknown;
    readonly migrate?: unknown;
    readonly index?: unknown;
    readonly events?: unknown;
    readonly follows?: unknown;
    readonly documents?: unknown;
    readonly onEdit?: unknown;
    readonly mayListen?: unknown;
    readonly tasks?: unknown;
  },
): unknown {
  const given: unknown = parts;
  if (!isPlainObject(given)) {
    throw invalid("the definition must be an object like { state: { … }, handlers: { … } }");
  }
  const settings = checkFunctionOptions(parts);
  const { onExpire, handlers = {} } = parts;
  if (onExpire !== undefined && typeof onExpire !== "function") {
    throw invalid("onExpire must be a function, like a handler without input");
  }
  const isStateless = parts.state === undefined;
  if (isStateless) checkStatelessOptions(parts);
  const state = parts.state ?? {};
  const queries: object = parts.queries ?? {};
  checkShape(state);
  checkOperations("handler", handlers);
  checkOperations("query", queries);
  for (const name of Object.keys(queries)) {
    if (!Object.hasOwn(handlers, name)) continue;
    throw invalid(`${quote(name)} is both a handler and a query: give one of them another name`);
  }
  if (settings.autonomous) checkUnwrapped({ ...handlers, ...queries, onExpire });
  const migrate = checkMigrate(parts.migrate, { version: settings.version, isStateless });
  const definition: object = {
    "~latticework": "function" as const,
    isStateless,
    state: Object.freeze({ ...state }),
    handlers: Object.freeze({ ...handlers }),
    queries: Object.freeze({ ...queries }),
    onExpire,
    migrate,
    index: checkIndex(parts.index),
    events: checkEvents({ ...parts, handlers }, (): AnyFunction => definition as AnyFunction),
    follows: checkFollows(handlers, parts.follows),
    documents: checkDocuments(state as Shape, parts),
    mayListen: checkMayListen(parts.mayListen),
    tasks: checkTasks(parts.tasks),
    // A function without state has no owners, so a split never keeps it from running.
    settings: Object.freeze(isStateless ? { ...settings, whenSplit: "serve" } : settings),
  };
  return Object.freeze(definition);
}

function definerWith(defaults: FunctionOptions): DefineFunction {
  const definer = (parts: unknown): unknown => {
    const all = isPlainObject(parts)
      ? withDefaults(parts, defaults, parts["state"] !== undefined)
      : parts;
    return define(all as never);
  };
  definer.with = (more: FunctionDefaults) =>
    definerWith(withDefaults(checkDefaults(more), defaults, true));
  return definer as DefineFunction;
}

function checkOperations(what: "handler" | "query", operations: unknown): void {
  const group = what === "handler" ? "handlers" : "queries";
  if (!isPlainObject(operations)) {
    throw invalid(`${group} must be a plain object of functions by name`);
  }
  const names = Object.keys(operations);
  if (names.length > operationsMax) {
    throw invalid(`at most ${operationsMax} ${group}, got ${names.length}`);
  }
  for (const name of names) {
    checkMemberName(what, name);
    if (typeof operations[name] !== "function") throw invalid(`${what} ${name} is not a function`);
  }
}

function checkUnwrapped(operations: object): void {
  for (const [name, run] of Object.entries(operations)) {
    if (run === undefined || !isTransaction(run as object)) continue;
    throw invalid(`an autonomous function takes part in no transaction: unwrap ${name}`);
  }
}

function checkIndex(index: unknown = {}): AnyIndex {
  if (!isPlainObject(index) || Object.keys(index).length > limits.indexValuesMax) {
    const most = String(limits.indexValuesMax);
    throw invalid(`index must be a plain object of up to ${most} functions of the state, by name`);
  }
  for (const [name, compute] of Object.entries(index)) {
    checkFieldName(name, "value of the index");
    if (typeof compute !== "function") throw invalid(`index.${name} is not a function`);
  }
  return Object.freeze({ ...index }) as AnyIndex;
}

function checkEvents(
  { events = {}, handlers, queries }: { events?: unknown; handlers: object; queries?: object },
  source: EventType["source"],
): Connections["events"] {
  if (!isPlainObject(events)) throw invalid("events must be a plain object of schemas by name");
  const types = Object.entries(events).map(([name, schema]): EventType => {
    checkFieldName(name, "kind of event");
    if (name === gapEvent) throw invalid("the event gap stands for missed ones: use another name");
    if (isStandardSchema(schema)) return { name, source, schema };
    throw invalid(`events.${name} must be a Standard Schema, or event<Data>()`);
  });
  if (types.length === 0) return Object.freeze({});
  if ("events" in { ...handlers, ...queries }) {
    throw invalid("handle.events() reads its events: give the handler or query another name");
  }
  types.push({ name: gapEvent, source });
  return Object.freeze(Object.fromEntries(types.map((type) => [type.name, Object.freeze(type)])));
}

function checkFollows(handlers: object, follows: unknown = []): readonly Subscription[] {
  if (!Array.isArray(follows) || !follows.every((one) => isPlainObject(one) && "event" in one)) {
    throw invalid("follows must be a list of what on(…) returns");
  }
  const subscriptions = follows as unknown as readonly Subscription[];
  for (const { handler } of subscriptions) {
    if (!Object.hasOwn(handlers, handler)) {
      throw invalid(`follows names ${quote(handler)}, which is none of its handlers`);
    }
  }
  return Object.freeze([...subscriptions]);
}

function invalid(what: string): LatticeError {
  return new LatticeError("invalid_argument", `defineFunction: ${what}`);
}
