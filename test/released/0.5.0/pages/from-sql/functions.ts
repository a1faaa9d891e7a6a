// functions.ts
import { crdt, defineFunction } from "latticework";

const define = defineFunction.with({ whenSplit: "refuse" });

const user = define({
  state: { name: crdt.register("") },
  handlers: {
    async rename(ctx, name: string) {
      await ctx.claim("name", name); // UNIQUE
      ctx.state.name.set(name);
    },
  },
  queries: { name: (ctx) => ctx.state.name.value },
});

type Post = { author: string; title: string; tags: string[]; at: number };

const post = define({
  state: { row: crdt.record<Post>({ author: "", title: "", tags: [], at: 0 }) },
  index: { tag: ({ row }) => row.get("tags"), at: ({ row }) => row.get("at") },
  handlers: { save: (ctx, change: Partial<Post>) => ctx.state.row.update(change) },
  queries: { read: (ctx) => ctx.state.row.value },
});

export const functions = { user, post };
