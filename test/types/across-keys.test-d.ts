/** The types of searches and events. This file has nothing to run: it passes when it compiles. */
import {
  crdt,
  defineFunction,
  event,
  handler,
  internal,
  on,
  type Functions,
  type IndexedValues,
} from "latticework";
import type { Client } from "latticework/client";
import type { Node } from "latticework/node";
import * as z from "zod";

const order = defineFunction({
  state: { name: crdt.register(""), top: crdt.max() },
  index: { name: (state) => state.name.value, top: (state) => state.top.value },
  events: { paid: z.string().transform(Number), closed: event() },
  handlers: {
    pay: handler(z.string(), (ctx, amount) => ctx.emit("paid", amount)),
    close: internal((ctx) => {
      ctx.emit("closed");
      // @ts-expect-error what the schema takes, not what it makes
      ctx.emit("paid", 1);
      // @ts-expect-error an unknown event
      ctx.emit("gap");
    }),
  },
});

const till = defineFunction({
  state: {},
  follows: [
    on(order.events.paid, (amount) => amount.toFixed(), "add"),
    on(order.events.gap, ({ state }) => state?.name, "ring"),
  ],
  handlers: { add: (_, amount: number) => amount, ring: (ctx) => ctx.key },
});

const handlers = { greet: (_: unknown, name: string) => name };
// @ts-expect-error the handler takes other data
defineFunction({ state: {}, handlers, follows: [on(order.events.paid, "greet")] });
// @ts-expect-error an unknown handler
defineFunction({ state: {}, handlers, follows: [on(order.events.paid, "add")] });

export const functions = { order, till };

export async function read(client: Client<typeof functions>, node: Node<typeof functions>) {
  for await (const { values } of node.find("order", { top: { gt: 1 } })) void values.top?.toFixed();
  for await (const [one] of client.find("order", { top: null }).watch())
    void one?.values.name.trim();
  const { groups } = await client.total("order", { by: "name", sum: "top" });
  void groups[0]?.value.trim();
  for await (const { type, data } of client.get("order", "1").events()) {
    if (type === "paid") void data.toFixed();
    if (type === "gap") void data.state?.name.trim();
  }
  // @ts-expect-error not in the index
  client.find("order", { amount: 1 });
  // @ts-expect-error numbers have no prefix
  client.find("order", { top: { prefix: "1" } });
  // @ts-expect-error numbers contain nothing
  client.find("order", { top: { contains: "1" } });
  // @ts-expect-error the list has another type
  client.find("order", { top: { notIn: ["1"] } });
  const found = client.find("order", { name: { contains: "a" }, top: { notIn: [1, null] } });
  (await found.first())?.values.name satisfies string | undefined;
  (await found.toArray()).leftOut?.count satisfies number | undefined;
  // @ts-expect-error texts have no sum
  await client.total("order", { sum: "name" });
  // @ts-expect-error it has no events
  void client.get("till", "1").events;
}

const post = defineFunction({
  state: { tags: crdt.set<string>() },
  index: { tags: ({ tags }) => [...tags.values()], count: ({ tags }) => tags.size },
  handlers: {},
});

export const report = defineFunction({
  handlers: {
    async tags(ctx) {
      (await ctx.find(post, { tags: { contains: "a" } }).toArray())[0]!.values.count.toFixed();
      (await ctx.total(post, { by: "tags" })).groups[0]!.value satisfies string | null;
    },
  },
});

export async function tags(client: Client<{ post: typeof post }>) {
  const { value } = (await client.total("post", { by: "tags" })).groups[0]!;
  value satisfies string | null;
  // @ts-expect-error an empty array counts as null
  value satisfies string;
}

export async function distinct<
  F extends Functions,
  N extends keyof F & string,
  By extends keyof IndexedValues<F[N]>,
>(client: Client<F>, name: N, by: By): Promise<IndexedValues<F[N]>[By][]> {
  return (await client.total(name, { by })).groups.map(({ value }) => value);
}
