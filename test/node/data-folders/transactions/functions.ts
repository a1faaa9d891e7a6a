/** What the data folders beside it hold: transactions, and the keys of a source and a sink. */
import { crdt, defineFunction } from "latticework";
import { defineSink, defineSource } from "latticework/connectors";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";

/**
 * @param isOpen whether the broker has a third message, and the sink's other side can be reached
 * @param published gets what the sink publishes
 */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }, published: unknown[] = []) {
  const log = isOpen ? [1, 20, 300] : [1, 20];
  const out = defineSink<number>({
    to: {
      publish: ({ data }) =>
        isOpen ? Promise.resolve(void published.push(data)) : Promise.reject(new Error("away")),
    },
  });
  const till = defineFunction({
    whenSplit: "refuse",
    state: { balance: crdt.counter() },
    handlers: {
      pay(ctx, amount: number): void {
        ctx.state.balance.add(-amount);
        ctx.transact(till, "{shop}bob").state.balance.add(amount);
        ctx.send(out, "all").put(amount);
      },
    },
    queries: { balance: (ctx) => ctx.state.balance.value },
  });
  const orders = defineSource({
    from: {
      read({ after = "0" }) {
        const entries = log.map((message, at) => ({ id: `${at}`, position: `${at + 1}`, message }));
        return Promise.resolve({
          entries: entries.slice(Number(after)),
          position: `${log.length}`,
          lag: 0,
        });
      },
      locate: (id) => Promise.resolve(id),
    },
    to: till,
    handler: "pay",
    route: (amount: number) => ({ key: "{shop}ann", input: amount }),
  });
  return { till, orders, out };
}

export type Known = ReturnType<typeof functionsThat>;

export async function fill([node]: readonly LatticeNode[]): Promise<void> {
  await node!.get<Known["orders"]>("orders", "0").start();
  for await (const { lag } of node!.get<Known["out"]>("out", "all").watch("status"))
    if (lag === 2) return;
}
