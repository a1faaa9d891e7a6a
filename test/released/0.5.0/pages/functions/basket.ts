// basket.ts
import { crdt, defineFunction } from "latticework";

export const basket = defineFunction({
  version: 2,
  state: { lines: crdt.map(crdt.counter()), count: crdt.counter() },
  migrate(state) {
    const count = [...state.lines.values()].reduce((sum, quantity) => sum + quantity, 0);
    state.count.add(count - state.count.value); // only what is missing
  },
  handlers: {
    add(ctx, sku: string) {
      ctx.state.lines.at(sku).add(1);
      ctx.state.count.add(1);
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});
