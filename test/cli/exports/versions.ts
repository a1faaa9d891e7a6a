/** The function of `versions.ndjson`, whose keys hold the same price in three versions. Never edit either. */
import { crdt, defineFunction } from "latticework";

export const price = defineFunction({
  version: 3,
  state: {
    euros: crdt.register(0),
    cents: crdt.register(0),
    mills: crdt.register(0),
    history: crdt.table<number>(),
  },
  migrate(state, from) {
    if (from < 2) state.cents.set(state.euros.value * 100);
    if (from < 3) state.mills.set(state.cents.value * 10);
  },
  handlers: { set: (ctx, mills: number) => ctx.state.mills.set(mills) },
  queries: { mills: (ctx) => ctx.state.mills.value },
});
