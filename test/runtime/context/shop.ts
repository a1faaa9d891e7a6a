/** Handlers whose code a test supplies, and the keys that they call. */
import type { TestContext } from "node:test";
import { crdt, defineFunction, transaction, type HandlerContext } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const state = { results: crdt.list<string>() };
export type Context = HandlerContext<typeof state>;

/** The `ctx.callId` of every run of `account.add` and of the gateway, as an outside service would see them. */
export const callIds: string[] = [];

const rules = defineFunction({ handlers: { allows: (_, isClosed: boolean) => !isClosed } });

export const account = defineFunction({
  state: { entries: crdt.list<number>(), isClosed: crdt.register(false) },
  handlers: {
    add(ctx, amount: number) {
      callIds.push(ctx.callId!);
      if (ctx.state.isClosed.value) ctx.fail("failed_precondition", "closed", { key: ctx.key });
      ctx.state.entries.push(amount);
    },
    /** Says no instead of refusing. */
    take(ctx) {
      if (!ctx.state.isClosed.value) ctx.state.entries.push(1);
      return !ctx.state.isClosed.value;
    },
    /** Charges a fee, and then passes the amount on. */
    async relay(ctx, to: string): Promise<void> {
      await ctx.get(account, "fees").add(1);
      await ctx.get(account, to).add(1);
    },
    consult: (ctx): Promise<boolean> => ctx.get(rules, "r").allows(ctx.state.isClosed.value),
    close: (ctx, isClosed: boolean) => ctx.state.isClosed.set(isClosed),
  },
  queries: { entries: (ctx) => ctx.state.entries.toArray() },
});

/** Calls an outside service, and changes no state. */
export const gateway = defineFunction({
  deadlineMs: 1_000,
  state,
  handlers: {
    charge: (ctx, _at: number): void => void callIds.push(ctx.callId!),
    /** Misses its deadline twice. */
    async hang(ctx, _at: number): Promise<void> {
      if (callIds.push(ctx.callId!) < 3) await ctx.sleep(2_000);
    },
    pass: (ctx, to: string): Promise<void> => ctx.get(gateway, to).charge(ctx.now()),
  },
});

/** Misses its deadline every time. */
export const sloth = defineFunction({
  deadlineMs: 200,
  state,
  handlers: { nap: (ctx) => ctx.sleep(1_000) },
});

export const till = defineFunction({
  handlers: { take: transaction((ctx, key: string) => ctx.get(account, key).take()) },
});

type Work = (ctx: Context, input: number) => Promise<unknown>;
let current: Work = () => Promise.resolve();

const order = defineFunction({
  deadlineMs: 5_000,
  state,
  tasks: { call: (task) => task.call("work", "work", 0), idle: () => undefined },
  handlers: {
    async work(ctx, input: number): Promise<void> {
      ctx.state.results.push(JSON.stringify((await current(ctx, input)) ?? null));
    },
    async ended(ctx): Promise<void> {
      ctx.state.results.push(JSON.stringify((await current(ctx, 0)) ?? null));
    },
    timer: (ctx): void => void ctx.schedule("work", { inMs: 0, id: "it" }, 0),
    send: (ctx, input: number): void => ctx.send(order, ctx.key).work(input),
    task: (ctx): void => void ctx.start("call", null, { id: "it" }),
    onEnd: (ctx): void => void ctx.start("idle", null, { id: "it", onEnd: "ended" }),
    retry: (ctx): void => void ctx.retryTask("it", { force: true }),
  },
  queries: { results: (ctx) => ctx.state.results.toArray() },
});

export const callers = ["idempotency key", "send", "timer", "task", "onEnd"] as const;
export type Caller = (typeof callers)[number];

export async function openShop(t: TestContext, work: Work, nodes = 1) {
  current = work;
  callIds.length = 0;
  const functions = { account, gateway, order, rules, sloth, till };
  const cluster = await createTestCluster({ functions, nodes, partitions: 4 });
  t.after(() => cluster.close());
  const handle = cluster.client.get("order", "o");
  const begin = async (caller: Caller): Promise<void> => {
    if (caller === "send") await handle.send(0);
    else if (caller !== "idempotency key") await handle[caller]();
    else
      await handle
        .with({ idempotencyKey: "k" })
        .work(0)
        .catch(() => undefined);
  };
  const failedSends = () => cluster.nodes.flatMap((node) => node.failedSends());
  return {
    cluster,
    handle,
    failedSends,
    entries: (key: string) => cluster.client.get("account", key).entries(),
    close: (key: string, isClosed = true) => cluster.client.get("account", key).close(isClosed),
    results: async () => (await handle.results()).map((text): unknown => JSON.parse(text)),
    /** Begins the work, and waits until it has ended. */
    async run(caller: Caller): Promise<void> {
      await begin(caller);
      await cluster.advance(2_000);
    },
    /** Retries the work after a failure, in the way that its caller has. */
    async retry(caller: Caller): Promise<void> {
      if (caller === "idempotency key") await begin(caller);
      else if (caller === "task" || caller === "onEnd") await handle.retry();
      else
        for (const { sender, id } of failedSends()) await cluster.nodes[0]!.redeliver(sender, id);
      await cluster.advance(5_000);
    },
  };
}
