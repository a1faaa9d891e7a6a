// lock.ts
import { crdt, defineFunction } from "latticework";

const lock = defineFunction({
  whenSplit: "refuse", // or both sides of a split grant the lock
  state: { holder: crdt.register("") },
  handlers: {
    take(ctx, who: string) {
      const holder = ctx.state.holder.value;
      if (holder !== "" && holder !== who) ctx.fail("failed_precondition", `${holder} has it`);
      ctx.state.holder.set(who);
      ctx.schedule("release", { inMs: 60_000, id: "lease" }); // taking it again extends the lease
    },
    release(ctx) {
      ctx.cancelTimer("lease");
      ctx.state.holder.set("");
    },
  },
  queries: { holder: (ctx) => ctx.state.holder.value },
});

export const functions = { lock };
