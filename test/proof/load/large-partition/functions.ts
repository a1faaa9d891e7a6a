/** A bank. Each node also prints when its event loop was blocked, and for how long. */
import { crdt, defineFunction, transaction } from "latticework";

const account = defineFunction({
  state: { balance: crdt.counter() },
  index: { balance: ({ balance }) => balance.value },
  handlers: {
    deposit: (ctx, amount: number) => ctx.state.balance.add(amount),
    pay: transaction(async (ctx, to: string): Promise<void> => {
      ctx.state.balance.add(-1);
      await ctx.get(account, to).deposit(1);
    }),
  },
});

export const functions = { account };

const [lookMs, blockMsMin] = [10, 100];
let lookedAt = Infinity;
setInterval(() => {
  const blockMs = Date.now() - lookedAt - lookMs;
  if (blockMs >= blockMsMin) console.error(`blocked at ${lookedAt} for ${blockMs} ms`);
  lookedAt = Date.now();
}, lookMs).unref();
