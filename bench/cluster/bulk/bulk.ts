// bulk.ts
import { crdt, defineFunction, internal } from "latticework";

type Link = { owner: string; url: string; isBanned: boolean };
/** UPDATE links SET … WHERE owner = …, or DELETE FROM links WHERE owner = … */
export type Statement = { owner: string; change: Partial<Link> | "delete" };
type Batch = { statement: Statement; keys: string[]; cursor?: string | undefined };

export const link = defineFunction({
  state: { row: crdt.record<Link>({ owner: "", url: "", isBanned: false }) },
  index: { owner: ({ row }) => row.get("owner") },
  handlers: {
    save: (ctx, change: Partial<Link>) => ctx.state.row.update(change),
    execute: internal((ctx, { owner, change }: Statement) => {
      // The link may have changed since it was found, so check the condition again.
      if (ctx.state.row.get("owner") !== owner) return false;
      if (change === "delete") ctx.delete();
      else ctx.state.row.update(change);
      return true;
    }),
  },
  queries: { owner: (ctx) => ctx.state.row.get("owner") },
});

export const job = defineFunction({
  state: { progress: crdt.record({ status: "new", changedCount: 0 }) },
  handlers: {
    start(ctx, statement: Statement): void {
      if (ctx.state.progress.get("status") !== "new") return;
      ctx.state.progress.update({ status: "running" });
      ctx.send(job, ctx.key).run({ statement, keys: [], cursor: "" }); // "" is the first page
    },
    /** Changes one batch of links, and sends itself the next. */
    run: internal(async (ctx, { statement, keys, cursor }: Batch): Promise<void> => {
      const { progress } = ctx.state;
      const results = await Promise.all(keys.map((key) => ctx.get(link, key).execute(statement)));
      const changedCount = progress.get("changedCount") + results.filter(Boolean).length;
      progress.update({ changedCount, status: cursor === undefined ? "done" : "running" });
      if (cursor === undefined) return;

      const matches = ctx.find(link, { owner: statement.owner }, { limit: 500 });
      const page = await matches.page({ cursor });
      const next = page.items.map(({ key }) => key);
      ctx.send(job, ctx.key).run({ statement, keys: next, cursor: page.cursor });
    }),
  },
  queries: { progress: (ctx) => ctx.state.progress.value },
});
