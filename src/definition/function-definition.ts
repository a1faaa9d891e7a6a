/**
 * What `defineFunction` returns: plain frozen data. One process may load two copies of this package
 * (`npx`, a linked checkout), so definitions are recognised by a marker, never by `instanceof`.
 */
import type { FunctionSettings } from "./function-options.ts";
import type { Shape } from "./kinds.ts";
import type { AnyMigrate } from "./migration.ts";

/**
 * A marker type used as the state shape of a stateless function. Its only member never exists at
 * run time, and distinguishes it from a state without fields. The member must not be optional:
 * without `exactOptionalPropertyTypes` it could then be `undefined`, which is not a valid state
 * field.
 */
export type Stateless = Readonly<Record<"~stateless", never>>;

/**
 * Whether the state shape `S` is `Stateless`. False for the generic `Shape`, whose fields are
 * unknown.
 */
export type IsStateless<S> = string extends keyof S
  ? false
  : "~stateless" extends keyof S
    ? true
    : false;

/**
 * The result of `defineFunction`. `S` is the shape of the state, `H` its handlers and `Q` its
 * queries, by name.
 */
export interface FunctionDefinition<S, H, Q> {
  readonly "~latticework": "function";
  /** Whether the function has no state, so that any node can run its calls. */
  readonly isStateless: boolean;
  readonly state: S;
  readonly handlers: H;
  readonly queries: Q;
  /** The callback that runs when an entity expires, if any. */
  readonly onExpire?: Operation | undefined;
  readonly settings: FunctionSettings;
  readonly migrate?: AnyMigrate | undefined;
}

/** The members that a definition gains from its event types `T` and its index `I`. */
export interface Published<T, I> {
  /** The function's event types by name, to be passed to `on`. */
  readonly events: T;
  readonly index: I;
}

/** A handler or a query, whatever its context and input. */
export type Operation = (ctx: never, input: never) => unknown;

export type Operations = Readonly<Record<string, Operation>>;

/** Any function definition. */
export type AnyFunction = FunctionDefinition<Shape, Operations, Operations>;

/** The functions of a node by name, as given to `startNode`. */
export type Functions = Readonly<Record<string, AnyFunction>>;

/** Whether `value` was made by `defineFunction`, of this copy of the package or another. */
export function isFunctionDefinition(value: unknown): value is AnyFunction {
  return (
    typeof value === "object" &&
    value !== null &&
    (value as { readonly "~latticework"?: unknown })["~latticework"] === "function"
  );
}
