/** The editions of a function with an index, which `search-calls.ts` deploys in any order. */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt, type View } from "../../../src/definition/kinds.ts";
import { transaction } from "../../../src/definition/transaction.ts";

export const stockKeys = Array.from({ length: 24 }, (_, at) => `s${String(at).padStart(2, "0")}`);
export const binCount = 3;

/**
 * How an edition's index differs from the plain one, with which nodes start: in the amounts of two
 * keys, in the values of all keys, or by another column.
 */
export const editions = ["plain", "first two", "last two", "all", "wider"] as const;
export type Edition = (typeof editions)[number];

/** The state of a key: its place in `stockKeys`, and a number that no other write has. */
export type Lot = { readonly place: number; readonly stamp: number };
export type StockValues = {
  readonly bin: number;
  readonly amount: number;
  readonly stamp?: number;
};
export type StockFunctions = ReturnType<typeof stockFunctions>;

export const stockState = { lot: crdt.register<Lot>({ place: 0, stamp: 0 }) };

export function valuesOf(edition: Edition, { place, stamp }: Lot): StockValues {
  const isRaised =
    edition === "all" ||
    (edition === "first two" && place < 2) ||
    (edition === "last two" && place >= stockKeys.length - 2);
  return {
    bin: (stamp + Number(edition === "all")) % binCount,
    amount: ((stamp * 37) % 101) + (isRaised ? 50 : 0),
    ...(edition === "wider" && { stamp }),
  };
}

export function stockFunctions(edition: Edition) {
  const column = (name: keyof StockValues) => (state: View<typeof stockState>) =>
    valuesOf(edition, state.lot.value)[name]!;
  const stock = defineFunction({
    state: stockState,
    index: {
      bin: column("bin"),
      amount: column("amount"),
      ...(edition === "wider" && { stamp: column("stamp") }),
    },
    handlers: {
      put: ({ state }, lot: Lot): void => state.lot.set(lot),
      fade(ctx, inMs: number): void {
        if (ctx.state.lot.value.stamp > 0) ctx.expireIn(inMs);
      },
      discard: (ctx): void => ctx.delete(),
    },
  });
  const delivery = defineFunction({
    handlers: {
      putAll: transaction(async (ctx, lots: readonly Lot[]): Promise<void> => {
        for (const lot of lots) await ctx.get(stock, stockKeys[lot.place]!).put(lot);
      }),
    },
  });
  return { stock, delivery };
}
