// functions.ts
import { crdt, defineFunction } from "latticework";

const user = defineFunction({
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

const post = defineFunction({
  state: { row: crdt.register<Post>({ author: "", title: "", tags: [], at: 0 }) },
  index: { tag: ({ row }) => row.value.tags, at: ({ row }) => row.value.at },
  handlers: { save: (ctx, row: Post) => ctx.state.row.set(row) },
  queries: { read: (ctx) => ctx.state.row.value },
});

export const functions = { user, post };
