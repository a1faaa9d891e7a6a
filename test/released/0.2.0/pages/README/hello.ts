// hello.ts
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";

const cart = defineFunction({
  state: { items: crdt.map(crdt.counter()) },
  handlers: {
    add(ctx, item: string) {
      ctx.state.items.at(item).add(1);
    },
  },
  queries: { items: (ctx) => Object.fromEntries(ctx.state.items.entries()) },
});

const node = await startNode({ functions: { cart }, listen: { port: 0 }, logger: "silent" });
const alice = node.get("cart", "alice"); // Alice's cart; every key has its own
await alice.add("tea");
await alice.add("tea");
console.log(await alice.items()); // { tea: 2 }
await node.leave();
