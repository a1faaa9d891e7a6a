/**
 * Functions whose watched queries read other keys:
 *
 *     overview ──ctx.get──▶ shelf ──ctx.get──▶ the cards that are pinned to it
 *        └──ctx.find, ctx.total, ctx.queryMany──▶ cards
 */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";

/** These cards never expire and are never deleted, so their counts only grow. */
export const lastingKeys = ["a", "b", "c"];
export const passingKeys = ["x", "y"];
export const cardKeys = [...lastingKeys, ...passingKeys];
export const lanes = ["open", "done"];

/** What a query shows of a card. */
export type Face = {
  readonly key: string;
  /** How often the card was moved. */
  readonly count: number;
  /** The principal for whom the card's own query ran, if it did. */
  readonly reader?: string;
  readonly edition?: number;
};

export type WatchedFunctions = ReturnType<typeof watchedFunctions>;

/** @param edition is part of the results, so that a deploy changes them */
export function watchedFunctions(edition: number, deadlineMs: number) {
  const card = defineFunction({
    whenSplit: "serve",
    state: { lane: crdt.register(""), count: crdt.counter() },
    index: { lane: ({ lane }) => lane.value, count: ({ count }) => count.value },
    handlers: {
      move({ state }, lane: string): number {
        state.lane.set(lane);
        state.count.add(1);
        return state.count.value;
      },
      fade: (ctx, inMs: number) => ctx.expireIn(inMs),
      discard: (ctx) => ctx.delete(),
    },
    queries: {
      face: ({ key, state, caller }): Face => {
        return { key, count: state.count.value, reader: caller.principal ?? "", edition };
      },
    },
  });

  const shelf = defineFunction({
    whenSplit: "serve",
    state: { pinned: crdt.register<readonly string[]>(["a", "x"]) },
    deadlineMs,
    handlers: { pin: ({ state }, keys: readonly string[]) => state.pinned.set(keys) },
    queries: {
      pinned: async (ctx) =>
        Promise.all(ctx.state.pinned.value.map((key) => ctx.get(card, key).face())),
    },
  });

  const overview = defineFunction({
    deadlineMs,
    handlers: {},
    queries: {
      shelf: async (ctx) => ctx.get(shelf, ctx.key).pinned(),
      all: async (ctx) => ctx.queryMany(card, cardKeys, "face"),
      /** Hides why a read has failed. */
      wrapped: (ctx) =>
        ctx
          .get(shelf, ctx.key)
          .with({ timeoutMs: 500 })
          .pinned()
          .catch(() => Promise.reject(new Error("no shelf"))),
      /** Leaves out the cards that it cannot read. */
      async readable(ctx) {
        const reads = cardKeys.map((key) => ctx.get(card, key).with({ timeoutMs: 800 }).face());
        const ends = await Promise.allSettled(reads);
        return ends.flatMap((end) => (end.status === "fulfilled" ? [end.value] : []));
      },
      /** The first two cards of the lane that the key names. */
      async page(ctx) {
        const found = ctx.find(card, { lane: ctx.key }, { order: "count", limit: 2 });
        const { items } = await found.page({ query: "face" });
        return items.map(({ result }) => result);
      },
      /** Reads no key, so only its search can make it run again. */
      async matches(ctx) {
        const { items } = await ctx.find(card, { lane: ctx.key }).page();
        return items.map(({ key, values }) => ({ key, count: values.count, edition }));
      },
      async total(ctx) {
        const { sum } = await ctx.total(card, { where: { lane: ctx.key }, sum: "count" });
        return [{ key: ctx.key, count: sum }];
      },
    },
  });

  return { card, shelf, overview };
}
