/** A function with one handler for each everyday operation. */
import { crdt, defineFunction, transaction } from "../../src/entry/main.ts";

export const item = defineFunction({
  state: { count: crdt.counter() },
  tasks: {
    async work(task) {
      await task.step("outside", () => 1);
      await task.call("add");
    },
  },
  queries: { value: (ctx) => ctx.state.count.value },
  handlers: {
    add: (ctx): void => ctx.state.count.add(1),
    tell: (ctx, to: string): void => ctx.send(item, to).add(),
    pay: transaction(async (ctx, to: string): Promise<void> => {
      await ctx.get(item, to).add();
      ctx.state.count.add(-1);
    }),
    later: (ctx): void => void ctx.schedule("add", { inMs: 500 }),
    begin: (ctx): void => void ctx.start("work"),
  },
});
