/** The sample of the secret that encrypts cursors. */
import { crdt, defineFunction } from "latticework";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

const order = defineFunction({
  state: { cents: crdt.register(0) },
  index: { cents: ({ cents }) => cents.value },
  handlers: { set: (ctx, cents: number) => ctx.state.cents.set(cents) },
});
const shop = defineFunction({
  handlers: {},
  queries: {
    page: async (ctx, cursor?: string) =>
      ctx.find(order, {}, { order: "cents", limit: 1 }).page({ cursor }),
  },
});

export const functionsThat = () => ({ order, shop });

export const shopOf = (nodes: readonly LatticeNode[]) => nodes[0]!.get<typeof shop>("shop", "s");

/** Prints the first page's cursor, which belongs into the test of the sample. */
export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  await nodes[0]!.get<typeof order>("order", "first").set(1);
  await nodes[0]!.get<typeof order>("order", "second").set(2);
  console.log((await shopOf(nodes).page()).cursor);
}
