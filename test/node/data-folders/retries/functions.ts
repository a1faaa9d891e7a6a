/** What the samples beside it hold. Never edit it, nor the samples. */
import type * as Main from "latticework";

export const nodeOptions = { partitions: 4, listen: { port: 0 }, logger: "silent" } as const;

/** The work that is under way in every sample, each on the key of its name. */
export const killedWork = ["event", "onEnd", "onExpire", "every", "catching"] as const;

export interface World {
  /** The provider answers only "today". Before that, `decline` first throws, and then refuses. */
  readonly stage: "0.8.0" | "0.9.0" | "today";
  /** Receives each `ctx.callId` with the name of its key. */
  readonly see: (name: string, id: string) => void;
}

/** @param main the entry point of the version that runs the functions */
export function functionsOf(main: typeof Main, { stage, see }: World) {
  const { crdt, defineFunction, event, on } = main;
  const define = defineFunction.with({ strict: true });
  const state = { entries: crdt.list<number>() };
  const account = define({
    state,
    handlers: {
      add: (ctx, amount: number): void => ctx.state.entries.push(amount),
      async pay(ctx): Promise<void> {
        see(`account/${ctx.key}`, ctx.callId!);
        if (stage !== "today") await new Promise(() => 0);
        ctx.state.entries.push(0);
      },
    },
    queries: { entries: (ctx) => ctx.state.entries.toArray() },
  });
  async function place(ctx: Pick<Main.HandlerContext<typeof state>, "key" | "callId" | "get">) {
    see(`order/${ctx.key}`, ctx.callId!);
    await ctx.get(account, ctx.key).add(1);
    if (ctx.key === "queued" && stage === "0.8.0") throw new Error("no mail");
    await ctx.get(account, ctx.key).pay();
  }
  const bell = define({
    state,
    events: { rung: event<string>() },
    handlers: { ring: (ctx, to: string): void => ctx.emit("rung", to) },
  });
  const order = define({
    state,
    follows: [on(bell.events.rung, (to) => to, "place")],
    tasks: {
      idle: () => undefined,
      catching: (task) => task.call("place").catch(() => task.call("refund")),
    },
    handlers: {
      place: (ctx): Promise<void> => place(ctx),
      refund: (ctx): Promise<void> => ctx.get(account, ctx.key).add(-1),
      decline(ctx): void {
        see(`order/${ctx.key}`, ctx.callId!);
        if (stage === "0.8.0") throw new Error("no answer");
        if (stage === "0.9.0") ctx.fail("failed_precondition", "declined");
      },
      async block(ctx): Promise<void> {
        see("block", ctx.key);
        await new Promise(() => 0);
      },
      onEnd: (ctx): void => void ctx.start("idle", null, { id: "it", onEnd: "place" }),
      catching: (ctx): void => void ctx.start("catching", null, { id: "it" }),
      every(ctx): void {
        ctx.state.entries.push(ctx.now());
        ctx.schedule("tick", { every: 1_000 });
      },
      /** Acts only in its first firing, and in the retries of that. */
      async tick(ctx): Promise<void> {
        const [setAt = 0] = ctx.state.entries.toArray();
        if (ctx.caller.type !== "timer" || ctx.caller.at < setAt + 1_500) await place(ctx);
      },
      expire(ctx): void {
        ctx.state.entries.push(1);
        ctx.expireIn(1);
      },
      queue: (ctx): void => ctx.send(order, "queued").place(),
      declined: (ctx): void => void ctx.schedule("decline", { inMs: 0 }),
      retry: (ctx, force: boolean): boolean => ctx.retryTask("it", { force }),
    },
    onExpire: (ctx): Promise<void> => place(ctx),
  });
  return { account, bell, order };
}
