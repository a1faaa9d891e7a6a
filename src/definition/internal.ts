/**
 * `internal(run)` marks a handler or query that clients cannot call. It wraps the operation itself,
 * so the restriction stays visible when the code is moved.
 */
import { LatticeError } from "../model/error.ts";

/**
 * A handler or query marked by `internal`, with context `C`, arguments `A` and result `R`. `I` is
 * the input type of its schema, or `never` if it has none.
 */
export interface Internal<C, A extends readonly unknown[], R, I = never> {
  (ctx: C, ...input: A): R;
  readonly "~internal": true;
  readonly "~input"?: I;
}

/** The property that identifies an operation wrapped by `internal`. */
export interface InternalMark {
  readonly "~internal": true;
}

/**
 * Marks a handler or query that only functions and the processes of nodes can call: `ctx.get`,
 * `ctx.send`, timers and `node.get`. For clients it does not exist. With a schema it is
 * `internal(handler(schema, run))`.
 *
 * There is one signature for plain and checked handlers, because the type of `ctx` cannot be
 * inferred through overloads.
 * @throws LatticeError `invalid_argument` for anything but a function
 * @example
 * ```ts
 * import { crdt, defineFunction, internal } from "latticework";
 *
 * const account = defineFunction({
 *   state: { balance: crdt.counter() },
 *   handlers: { credit: internal((ctx, amount: number) => ctx.state.balance.add(amount)) },
 * });
 * ```
 */
export function internal<C, A extends readonly unknown[], R, I = never>(run: {
  (ctx: C, ...input: A): R;
  readonly "~input"?: I;
}): Internal<C, A, R, I> {
  if (typeof run !== "function") {
    throw new LatticeError("invalid_argument", "internal: takes a handler or query");
  }
  // `run` itself stays unmarked, because it may also be used as a public operation.
  const marked = (ctx: C, ...input: A): R => run(ctx, ...input);
  // Copying the properties of `run` keeps the schema of a checked handler.
  return Object.assign(marked, run, { "~internal": true as const, "~wrapped": run });
}

/** Whether an operation was marked by `internal`, of this copy of the package or another. */
export function isMarkedInternal(operation: unknown): boolean {
  return (operation as Partial<InternalMark>)["~internal"] === true;
}

/** Marks a handler that clients can call only if they have the `operate` permission. */
export function forOperators<R extends object>(run: R): R {
  return Object.assign(run, { "~operators": true });
}

export function isForOperators(operation: unknown): boolean {
  return (operation as { readonly "~operators"?: unknown } | undefined)?.["~operators"] === true;
}
