/** What the upgrade tests deploy: the start file's functions, a queue, orders, a table, and a bank. */
import { crdt, defineFunction, internal, type TaskEnd } from "latticework";
import { journal } from "./upgraded-journal.ts";
import { order } from "./upgraded-orders.ts";
import { consumer, producer } from "./upgraded-queue.ts";
import { functions } from "./upgraded.ts";

/** @param edition tells one deploy from another */
export function functionsOf(edition: string) {
  const account = defineFunction({
    // Calls wait out a slow restart, as those of `tally` do.
    deadlineMs: 120_000,
    whenSplit: "refuse",
    state: { balance: crdt.counter(), booked: crdt.counter() },
    index: { booked: (state) => state.booked.value },
    tasks: {
      async settle(task, waits: boolean) {
        const amount = await task.step("price", () => 1);
        await (waits ? task.waitFor("go") : task.sleep("a moment", 500));
        return amount;
      },
    },
    handlers: {
      /** Moves 1 to the key's savings in a transaction, and books it at the end of a task. */
      save(ctx): void {
        ctx.state.balance.add(-1);
        ctx.transact(account, `${ctx.key}savings`).state.balance.add(1);
        ctx.start("settle", false, { onEnd: "book" });
      },
      hold: (ctx) => ctx.start("settle", true, { id: "held", onEnd: "book" }),
      proceed: (ctx) => ctx.notify("held", "go", true),
      book: internal((ctx, { result = 0 }: TaskEnd<number>) => ctx.state.booked.add(result)),
    },
    queries: {
      balance: (ctx) => ctx.state.balance.value,
      booked: (ctx) => ctx.state.booked.value,
      edition: () => edition,
    },
  });
  return { ...functions, account, journal, order, producer, consumer };
}

export type Functions = ReturnType<typeof functionsOf>;
