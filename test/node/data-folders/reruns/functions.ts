/** What the samples beside it hold. Never edit it, nor the samples. */
import type * as Main from "latticework";

export const nodeOptions = { partitions: 4, listen: { port: 0 }, logger: "silent" } as const;

/** The work that is under way in every sample, each on the order of its name. */
export const killedWork = ["timer", "send", "task", "key"] as const;

export interface World {
  /** Whether the provider answers, and the account "to" is open. */
  readonly isUp: boolean;
  /** Receives each `ctx.callId` that is passed to the provider. */
  readonly charge: (order: string, id: string) => void;
}

/** @param main the entry point of the version that runs the functions */
export function functionsOf({ crdt, defineFunction }: typeof Main, { isUp, charge }: World) {
  const define = defineFunction.with({ strict: true });
  const account = define({
    state: { entries: crdt.list<number>() },
    handlers: {
      add(ctx, amount: number): void {
        if (ctx.key === "to" && !isUp) ctx.fail("failed_precondition", "closed");
        ctx.state.entries.push(amount);
      },
      async pay(ctx): Promise<void> {
        charge(ctx.key, ctx.callId!);
        if (!isUp) await new Promise(() => 0);
        ctx.state.entries.push(0);
      },
    },
    queries: { entries: (ctx) => ctx.state.entries.toArray() },
  });
  const order = define({
    state: { placedAt: crdt.list<number>() },
    tasks: { place: (task) => task.call("place") },
    handlers: {
      async place(ctx): Promise<void> {
        const at = ctx.now() + ctx.random();
        await ctx.get(account, ctx.key).add(at);
        await ctx.get(account, ctx.key).pay();
        ctx.state.placedAt.push(at);
      },
      async transfer(ctx): Promise<void> {
        await ctx.get(account, "fee").add(ctx.now());
        await ctx.get(account, "from").add(-10);
        try {
          await ctx.get(account, "to").add(10);
        } catch (error) {
          await ctx.get(account, "from").add(10);
          throw error;
        }
      },
      timer: (ctx): void => void ctx.schedule("place", { inMs: 0 }),
      send: (ctx): void => ctx.send(order, ctx.key).place(),
      task: (ctx): void => void ctx.start("place", null),
      fail: (ctx): void => ctx.send(order, ctx.key).transfer(),
    },
    queries: { placedAt: (ctx) => ctx.state.placedAt.toArray() },
  });
  return { account, order };
}
