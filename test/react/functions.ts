/** The application that the hooks are tested with. */
import { crdt, defineFunction } from "../../src/entry/main.ts";

export type Line = { text: string; delayMs?: number; lingerMs?: number; fails?: boolean };

const log = defineFunction({
  state: { text: crdt.register(""), isLocked: crdt.register(false) },
  handlers: {
    append: ({ state }, text: string) => state.text.set(state.text.value + text),
    lock: ({ state }, isLocked: boolean) => state.isLocked.set(isLocked),
  },
  queries: {
    read(ctx, _input?: { a: number; b: number }) {
      if (ctx.state.isLocked.value) ctx.fail("permission_denied", "locked");
      return ctx.state.text.value;
    },
  },
});

/** Appends to the log of the same key. It has no state, so a slow call holds up no other. */
const writer = defineFunction({
  handlers: {
    async write(ctx, { text, delayMs, lingerMs, fails }: Line) {
      if (delayMs) await ctx.sleep(delayMs);
      if (fails) ctx.fail("invalid_argument", "refused");
      await ctx.get(log, ctx.key).append(text);
      if (lingerMs) await ctx.sleep(lingerMs);
    },
  },
});

const card = defineFunction({
  state: { rank: crdt.register<number | null>(null) },
  index: { rank: (state) => state.rank.value, isOpen: (state) => state.rank.value !== null },
  handlers: { place: ({ state }, rank: number | null) => state.rank.set(rank) },
  queries: { rank: ({ state }) => state.rank.value },
});

export type Paging = { cursor?: string | undefined; limit: number; descending?: boolean };

const board = defineFunction({
  state: { ranks: crdt.table<number, string>(), rows: crdt.table<string, [number, string]>() },
  handlers: {
    place({ state }, cards: [id: string, rank: number | null][]) {
      for (const [id, rank] of cards) {
        state.rows.delete([state.ranks.get(id) ?? 0, id]);
        if (rank === null) continue;
        state.ranks.set(id, rank);
        state.rows.set([rank, id], id);
      }
    },
  },
  queries: {
    twins: () => ({ items: [{ key: "a" }, { key: "a" }] }),
    cards({ state }, paging: Paging) {
      const page = state.rows.page(paging);
      return { ...page, items: page.items.map(({ value }) => ({ key: value })) };
    },
  },
});

/** Shows the lists unless the log "door" is locked. */
const guard = defineFunction({
  handlers: {},
  queries: {
    async search(ctx, { cursor, limit }: Paging) {
      await ctx.get(log, "door").read();
      const found = ctx.find(card, { isOpen: true }, { order: "rank", limit });
      return found.page({ cursor, query: "rank" });
    },
    async turning(ctx, paging: Paging) {
      const descending = (await ctx.get(log, "door").read()) === "down";
      const found = ctx.find(card, {}, { order: "rank", descending, limit: paging.limit });
      return found.page({ cursor: paging.cursor });
    },
    async table(ctx, paging: Paging) {
      await ctx.get(log, "door").read();
      return ctx.get(board, "b").cards(paging);
    },
  },
});

export const functions = { log, writer, card, board, guard };
export type Functions = typeof functions;
