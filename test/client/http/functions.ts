/** The functions for the tests of the client over HTTP. */
import { crdt, defineFunction, internal, transaction, type Value } from "latticework";

const counter = defineFunction({
  deadlineMs: 120_000,
  state: { count: crdt.counter() },
  index: { count: (state) => state.count.value },
  handlers: {
    add(ctx, by: number) {
      ctx.state.count.add(by);
      return ctx.state.count.value;
    },
    name: (ctx, name: string) => ctx.claim("name", name),
    refuse: (ctx) => ctx.fail("failed_precondition", "sold out", { left: Uint8Array.of(0) }),
    cut: (ctx) => ctx.fail("already_exists", "😀".slice(0, 1)),
    crash() {
      throw new Error("a secret");
    },
    hidden: internal(() => 1),
  },
  queries: {
    count: (ctx) => ctx.state.count.value,
    echo: (_, value: Value | undefined) => value,
    key: (ctx) => ctx.key,
    events: () => "its own",
  },
});

const till = defineFunction({
  handlers: {
    add: (ctx, by: number) => ctx.get(counter, ctx.key).add(by),
    addAll: transaction(async (ctx, keys: string[]) => {
      for (const key of keys) await ctx.get(counter, key).add(1);
    }),
  },
});

export const functions = { counter, till };
