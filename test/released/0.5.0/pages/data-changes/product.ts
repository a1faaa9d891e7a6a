// product.ts
import { crdt, defineFunction, internal } from "latticework";

export const product = defineFunction({
  state: { reviews: crdt.map<string>() },
  handlers: { erase: internal((ctx, customer: string) => ctx.state.reviews.delete(customer)) },
  queries: { reviewers: (ctx) => [...ctx.state.reviews.keys()] },
});
