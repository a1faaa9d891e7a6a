// issue.ts
import { crdt, defineFunction } from "latticework";

export const issue = defineFunction({
  version: 2,
  state: { prio: crdt.register(0), priority: crdt.register(0) },
  migrate(state, from) {
    if (from < 2) state.priority.set(state.prio.value);
  },
  handlers: {
    rank({ state }, priority: number) {
      state.prio.set(priority);
      state.priority.set(priority);
    },
  },
  queries: { priority: (ctx) => ctx.state.priority.value },
});
