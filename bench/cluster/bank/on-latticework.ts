/** A bank in which each account is a key without a tag. */
import { crdt, defineFunction } from "latticework";
import { connect } from "latticework/client";
import { eachIndex } from "../../lib/each-index.ts";
import { keyOf } from "../../lib/load.ts";
import type { Subject } from "../../lib/subject.ts";
import { openingBalance } from "../../lib/transfers.ts";
import { durableNodes } from "../durable-nodes.ts";
import { accountCountOf, customersOf, type Transfer } from "./customers.ts";

const account = defineFunction({
  state: { balance: crdt.counter() },
  handlers: {
    deposit: (ctx, amount: number) => ctx.state.balance.add(amount),
    async transfer(ctx, { to, amount }: { to: string; amount: number }): Promise<void> {
      if (ctx.state.balance.value < amount) ctx.fail("failed_precondition", "too little");
      ctx.state.balance.add(-amount);
      await ctx.get(account, to).deposit(amount);
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
const functions = { account };
const bulkConcurrency = 512;

export function onLatticework(nodeCount: number, smoke: boolean, partitions?: 1): Subject {
  const count = accountCountOf(smoke);
  return {
    ...durableNodes(functions, nodeCount, partitions),
    async connect(nodes) {
      const client = await connect<typeof functions>({ nodes });
      const at = (id: number) => client.get("account", keyOf(id));
      await eachIndex(0, count, (id) => at(id).deposit(openingBalance), bulkConcurrency);
      const transfer: Transfer = (from, to, amount) => at(from).transfer({ to: keyOf(to), amount });
      const deposit: Transfer = (_from, to, amount) => at(to).deposit(amount);
      const balances = async (): Promise<number[]> => {
        const all: number[] = [];
        await eachIndex(
          0,
          count,
          async (id) => (all[id] = await at(id).balance()),
          bulkConcurrency,
        );
        return all;
      };
      const operations = { uniform: transfer, zipf: transfer, "plain call": deposit };
      return customersOf({ operations, balances }, count);
    },
  };
}
