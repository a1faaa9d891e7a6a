/** Two versions of a shop. The second also keeps each order's total in cents, and migrates to that. */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt, type Live } from "../../../src/definition/kinds.ts";

export type Sale = Readonly<{ order: string; euros: number; delayMs: number }>;

interface Total {
  readonly euros: { add(amount: number): void };
  readonly cents?: { add(amount: number): void };
}

export const orderState = { euros: crdt.counter(), cents: crdt.counter() };

/** @param began is called whenever `stall` or `sell` begins */
export function shopFunctions(version: 1 | 2, began?: () => void) {
  const charge = (total: Total, euros: number): void => {
    total.euros.add(euros);
    if (version === 2) total.cents!.add(100 * euros);
  };
  const order = defineFunction({
    version,
    state: (version === 1 ? { euros: orderState.euros } : orderState) as typeof orderState,
    ...(version === 2 && {
      migrate: ({ euros, cents }: Live<typeof orderState>) =>
        cents.add(100 * euros.value - cents.value),
    }),
    handlers: {
      async charge(ctx, { euros, delayMs }: Sale) {
        await ctx.sleep(delayMs);
        charge(ctx.state, euros);
      },
    },
  });
  const shop = defineFunction({
    state: { sold: crdt.counter() },
    tasks: {
      async fulfil(task, sale: Sale): Promise<void> {
        await task.sleep("wait", sale.delayMs);
        await task.call("sell", "sell", sale);
      },
    },
    handlers: {
      /** Holds the key, so that all other ways to sell have to wait. */
      stall(ctx, { delayMs }: Sale) {
        began?.();
        return ctx.sleep(2 * delayMs);
      },
      sell(ctx, sale: Sale): void {
        began?.();
        ctx.state.sold.add(1);
        charge(ctx.transact(order, sale.order).state, sale.euros);
      },
      sendToSelf: (ctx, sale: Sale): void => ctx.send(shop, ctx.key).sell(sale),
      sendToOrder: (ctx, sale: Sale): void => ctx.send(order, sale.order).charge(sale),
      schedule: (ctx, sale: Sale): void => void ctx.schedule("sell", { inMs: sale.delayMs }, sale),
      start: (ctx, sale: Sale): void => void ctx.start("fulfil", sale),
    },
  });
  return { shop, order };
}
