// member.ts
import { crdt, defineFunction, internal } from "latticework";

const state = { name: crdt.register(""), points: crdt.counter() };

export const member = defineFunction({
  whenSplit: "refuse",
  state,
  handlers: {
    earn: (ctx, points: number) => ctx.state.points.add(points),
    merge: internal((ctx, old: { name: string; points: number }) => {
      if (ctx.state.name.value === "") ctx.state.name.set(old.name);
      ctx.state.points.add(old.points);
    }),
  },
  queries: { profile: (ctx) => ({ name: ctx.state.name.value, points: ctx.state.points.value }) },
});

export const user = defineFunction({
  whenSplit: "refuse",
  state,
  handlers: {
    // For callers that still use the old name.
    earn: (ctx, points: number) => ctx.send(member, ctx.key).earn(points),
    move: internal((ctx) => {
      const { name, points } = ctx.state;
      ctx.send(member, ctx.key).merge({ name: name.value, points: points.value });
      ctx.delete();
    }),
  },
});
