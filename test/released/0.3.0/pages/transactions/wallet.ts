// wallet.ts
import { crdt, defineFunction } from "latticework";

export const wallet = defineFunction({
  whenSplit: "refuse",
  state: { balance: crdt.counter() },
  handlers: {
    // wallet/{shop}ann pays "{shop}bob"
    pay(ctx, { to, amount }: { to: string; amount: number }): void {
      if (!(amount > 0 && amount <= ctx.state.balance.value))
        ctx.fail("failed_precondition", "too little");
      ctx.state.balance.add(-amount);
      ctx.transact(wallet, to).state.balance.add(amount);
    },
  },
});
