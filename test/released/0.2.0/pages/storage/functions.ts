// functions.ts
import { crdt, defineFunction } from "latticework";

export const account = defineFunction({
  acks: "durable",
  state: { cents: crdt.counter() },
  handlers: {
    deposit(ctx, cents: number) {
      ctx.state.cents.add(cents);
      return ctx.state.cents.value;
    },
  },
});
