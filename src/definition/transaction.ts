/** `transaction(run)` makes a handler or query, with all that it calls, one atomic step. */
import { LatticeError } from "../model/error.ts";
import { isMarkedInternal } from "./internal.ts";

/**
 * A handler or query wrapped by `transaction`, with context `C`, arguments `A` and result `R`. `I`
 * is the input type of its schema, or `never` if it has none.
 */
export interface Transactional<C, A extends readonly unknown[], R, I = never> {
  (ctx: C, ...input: A): R;
  readonly "~input"?: I;
}

/**
 * Makes a handler of a function without state take effect together with all that it calls, or not
 * at all, as a handler with state always does. Around a query, it reads several keys at one moment.
 *
 * It also makes any handler stricter, with all that it calls: the answer waits for a majority and
 * its disks, locks last across `ctx.sleep`, only refusals can be caught, an uncaught refusal is
 * passed on, and a call of a handler that is not awaited fails with `invalid_argument`. An
 * `autonomous` function cannot use it. The full order of wrappers is
 * `internal(transaction(handler(schema, run)))`.
 * @throws LatticeError `invalid_argument` for anything but a function
 * @example
 * ```ts
 * import { crdt, defineFunction, internal, transaction } from "latticework";
 *
 * const wallet = defineFunction({
 *   state: { balance: crdt.counter() },
 *   handlers: { add: internal((ctx, amount: number) => ctx.state.balance.add(amount)) },
 * });
 * const bank = defineFunction({
 *   handlers: {
 *     tip: transaction(async (ctx, to: string) => {
 *       await ctx.get(wallet, ctx.key).add(-1);
 *       await ctx.get(wallet, to).add(1);
 *     }),
 *   },
 * });
 * ```
 */
export function transaction<C, A extends readonly unknown[], R, I = never>(run: {
  (ctx: C, ...input: A): R;
  readonly "~input"?: I;
}): Transactional<C, A, R, I> {
  if (typeof run !== "function")
    throw new LatticeError("invalid_argument", "transaction: takes a handler or query");
  if (isMarkedInternal(run)) {
    const message = "transaction: write internal(transaction(run)), which clients' types leave out";
    throw new LatticeError("invalid_argument", message);
  }
  const marked = (ctx: C, ...input: A): R => {
    if (Reflect.get(Object(ctx) as object, inTransaction) === false) throw misplaced();
    return run(ctx, ...input);
  };
  // `await transaction(run)`, as other libraries have it, would otherwise run nothing and succeed.
  Object.defineProperty(marked, "then", {
    value: () => {
      throw misplaced();
    },
  });
  return Object.assign(marked, run, { "~transaction": true, "~wrapped": run });
}

/** The key under which a `ctx` says whether its handler runs within a transaction. */
export const inTransaction: unique symbol = Symbol.for("latticework.inTransaction");

export function misplaced(): LatticeError {
  const example = "handlers: { pay: transaction(async (ctx, input) => …) }";
  const what = "transaction must wrap a whole handler or query, outside any wrapper of your own";
  return new LatticeError("invalid_argument", `${what}: write ${example}`);
}

/** Whether one of an operation's wrappers is `transaction`, of this copy of the package or another. */
export function isTransaction(operation: object): boolean {
  if ("~transaction" in operation) return true;
  return "~wrapped" in operation && isTransaction(operation["~wrapped"] as object);
}
