/** A client asks for a customer's ten newest orders, among few and among many. */
import assert from "node:assert/strict";
import { crdt, defineFunction } from "latticework";
import { connect, type Client } from "latticework/client";
import { startNode } from "../../lib/start-node.ts";
import type { Caller, Subject } from "../../lib/subject.ts";
import { each, orderCounts, searchName, times } from "./data.ts";

const limit = 10;
const queriedKeyCount = 1_000;

const defineOrder = () =>
  defineFunction({
    state: { customer: crdt.register(""), at: crdt.register(0) },
    index: { customer: (state) => state.customer.value, at: (state) => state.at.value },
    handlers: {
      place(ctx, customer: string) {
        ctx.state.customer.set(customer);
        ctx.state.at.set(ctx.now());
      },
    },
    queries: { at: (ctx) => ctx.state.at.value },
  });
const functions = { few: defineOrder(), many: defineOrder() };
const names = ["few", "many"] as const;
const customerOf = (order: number) => `customer-${Math.ceil(order / limit)}`;
const anyUpTo = (count: number) => 1 + Math.floor(Math.random() * count);

export const orders: Subject = {
  async serve() {
    const node = await start();
    for (const name of names)
      await each(times(orderCounts[name], Number), (n) =>
        node.get(name, `order-${n}`).place(customerOf(n)),
      );
    return node.address;
  },
  async connect(nodes) {
    const client = await connect<typeof functions>({ nodes });
    const query = () => client.get("few", `order-${anyUpTo(queriedKeyCount)}`).at();
    const search = (name: keyof typeof functions) => findNewest(client, name, orderCounts[name]);
    const of = (operation: string): Caller => {
      const name = names.find((one) => searchName(orderCounts[one]) === operation);
      return { call: name === undefined ? query : () => search(name) };
    };
    return { call: () => search("few"), of };
  },
};

/** Starts empty, and each call places an order. The check is a search, so it builds the index. */
export const newOrders: Subject = {
  serve: async () => (await start()).address,
  async connect(nodes) {
    const client = await connect<typeof functions>({ nodes });
    let count = 0;
    return {
      call: () => client.get("many", `order-${++count}`).place(customerOf(count)),
      check: () => findNewest(client, "many", count),
    };
  },
};

function start() {
  return startNode({ functions, listen: { port: 0 }, logger: "error" });
}

async function findNewest(
  client: Client<typeof functions>,
  name: keyof typeof functions,
  orderCount: number,
): Promise<void> {
  const where = { customer: customerOf(anyUpTo(orderCount)) };
  const newest = client.find(name, where, { order: "at", descending: true, limit });
  assert.equal((await newest.page()).items.length, limit);
}
