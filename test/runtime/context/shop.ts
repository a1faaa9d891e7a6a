/** Runs the code of a test as each kind of work, and retries it. */
import type { TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  event,
  internal,
  on,
  transaction,
  type HandlerContext,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const state = { count: crdt.counter() };
export type Context = Pick<HandlerContext<typeof state>, "get" | "now" | "sleep" | "fail">;

/** The `ctx.callId` of every run of the work's own handler, and of the gateway. */
const ids = { own: [] as string[], called: [] as string[] };

/** Calls an outside service. */
export const gateway = defineFunction({
  deadlineMs: 1_000,
  state,
  handlers: {
    charge(ctx, _at: number): void {
      ids.called.push(ctx.callId!);
      ctx.state.count.add(1);
    },
    decline(ctx): void {
      ids.called.push(ctx.callId!);
      ctx.fail("failed_precondition", "declined");
    },
    /** Misses its deadline twice. */
    async hang(ctx, _at: number): Promise<void> {
      if (ids.called.push(ctx.callId!) < 3) await ctx.sleep(2_000);
    },
    pass: (ctx, to: string): Promise<void> => ctx.get(gateway, to).charge(ctx.now()),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

/** @param run counts the runs of the work, from 1 */
type Work = (ctx: Context, run: number) => Promise<void>;
let current: Work;

function work(ctx: Context & { readonly callId: string | undefined }): Promise<void> {
  return current(ctx, ids.own.push(ctx.callId!));
}

const bell = defineFunction({
  state,
  events: { rung: event<string>() },
  handlers: { ring: (ctx, to: string): void => ctx.emit("rung", to) },
});

const clerk = defineFunction({ deadlineMs: 5_000, handlers: { work: (ctx) => work(ctx) } });

const order = defineFunction({
  deadlineMs: 5_000,
  state,
  follows: [on(bell.events.rung, (to) => to, "work")],
  tasks: { call: (task) => task.call("work"), idle: () => undefined },
  handlers: {
    work: (ctx): Promise<void> => work(ctx),
    ended: internal((ctx): Promise<void> => work(ctx)),
    wrapped: transaction((ctx): Promise<void> => work(ctx)),
    timer: (ctx): void => void ctx.schedule("work", { inMs: 0 }),
    send: (ctx): void => ctx.send(order, "other").work(),
    wrappedSend: (ctx): void => ctx.send(order, "other").wrapped(),
    statelessSend: (ctx): void => ctx.send(clerk, "c").work(),
    event: (ctx): void => ctx.send(bell, "door").ring(ctx.key),
    task: (ctx): void => void ctx.start("call", null, { id: "it" }),
    onEnd: (ctx): void => void ctx.start("idle", null, { id: "it", onEnd: "ended" }),
    expiry(ctx): void {
      ctx.state.count.add(1);
      ctx.expireIn(1);
    },
    retry: (ctx): void => void ctx.retryTask("it"),
  },
  onExpire: (ctx): Promise<void> => work(ctx),
});

export const kinds = [
  "idempotency key",
  "send",
  "wrappedSend",
  "statelessSend",
  "event",
  "timer",
  "expiry",
  "task",
  "onEnd",
] as const;
export type Kind = (typeof kinds)[number];

/** Begins the work, and gives it two seconds. */
export async function begin(t: TestContext, kind: Kind, code: Work, nodes = 1) {
  current = code;
  ids.own.length = ids.called.length = 0;
  const functions = { bell, clerk, gateway, order };
  const cluster = await createTestCluster({ functions, nodes, partitions: 4 });
  t.after(() => cluster.close());
  const handle = cluster.client.get("order", "o");
  const call = () =>
    handle
      .with({ idempotencyKey: "k" })
      .work()
      .catch(() => undefined);
  await (kind === "idempotency key" ? call() : handle[kind]());
  await cluster.advance(2_000);
  return {
    cluster,
    /** Returns the ids so far as letters, so that "aab" means that the third run had a new one. */
    ids: () => ({ own: lettersOf(ids.own), called: lettersOf(ids.called) }),
    /** Retries the work after each of its failures, in the way that its kind has. */
    async retry(count: number): Promise<void> {
      for (let done = 0; done < count; done++) {
        if (kind === "idempotency key") await call();
        else if (kind === "task" || kind === "onEnd") await handle.retry();
        for (const node of cluster.nodes)
          for (const { sender, id } of node.failedSends()) await node.redeliver(sender, id);
        await cluster.advance(60_000);
      }
    },
  };
}

function lettersOf(all: readonly (string | undefined)[]): string {
  const distinct = [...new Set(all)];
  return all.map((id) => (id === undefined ? "-" : "abcdefgh"[distinct.indexOf(id)])).join("");
}
