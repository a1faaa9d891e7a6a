/** What the proof `console` looks at, and who looks: a token is its owner's name. */
import { z } from "zod";
import { crdt, defineFunction, handler } from "../../../../src/entry/main.ts";
import type { Authenticate, Grant } from "../../../../src/entry/node.ts";

const line = z.object({
  sku: z.string(),
  quantity: z.number().int().min(1),
  gift: z.boolean().optional(),
});

const cart = defineFunction({
  watchState: true,
  state: { items: crdt.map(crdt.counter()), last: crdt.register(""), count: crdt.counter() },
  index: { last: (state) => state.last.value, count: (state) => state.count.value },
  handlers: {
    add: handler(line, (ctx, { sku, quantity }) => {
      ctx.state.items.at(sku).add(quantity);
      ctx.state.last.set(sku);
      ctx.state.count.add(quantity);
      return { count: ctx.state.count.value };
    }),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

/** Only those who may export it see its state. */
const wallet = defineFunction({
  state: { card: crdt.register("") },
  handlers: {
    keep(ctx, card: string) {
      if (card === "") ctx.fail("invalid_argument", "that is no card");
      ctx.state.card.set(card);
    },
  },
});

export const functions = { cart, wallet };

const everything: readonly Grant[] = [
  { may: ["call", "query", "watch", "list", "observe", "operate"] },
];
const grantsOf = new Map<string, readonly Grant[]>([
  ["operator", everything],
  ["observer", [{ may: "observe" }]],
  ["alice", [{ may: ["call", "watch", "list"], functions: "cart", keys: { prefix: "alice" } }]],
]);

export const auth: Authenticate = ({ token = "" }) => {
  const grants = grantsOf.get(token);
  return (
    grants && { id: token, grants: process.env["SHOP_GRANTS"] === "all" ? everything : grants }
  );
};
