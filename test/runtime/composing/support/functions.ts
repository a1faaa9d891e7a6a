/**
 * One handler, `work`, and every way to begin it. It has four effects, each of which records its stamp:
 *
 *   worker ──get──▶ account
 *          ──get──▶ shop, which is busy ──get──▶ ledger
 *          ──send─▶ receipt, which commits with the worker
 *
 * Each order has a ledger of its own. The holder of a shop could otherwise wait for a lock, and run again.
 */
import {
  crdt,
  defineFunction,
  defineWebhook,
  event,
  internal,
  on,
  type HandlerContext,
  type QueryContext,
} from "latticework";
import { defineSource } from "latticework/connectors";
import type { Orders, Place } from "./orders.ts";

interface Effect {
  readonly key: string;
  readonly stamp: string;
}

export interface Setting {
  readonly deadlineMs: number;
  /** Whether a handler that was held up then runs into a circle of calls. */
  readonly hasCircles: boolean;
}

type Context = Pick<HandlerContext<never>, "key" | "get" | "send" | "sleep" | "now" | "random">;

const pollMs = 500;

export function functionsOf(orders: Orders, { deadlineMs, hasCircles }: Setting, version = 1) {
  async function work(ctx: Context): Promise<void> {
    const { key } = ctx;
    const order = orders.get(key);
    order.runs.push(version);
    const stamp = order.isStamped ? `${ctx.now()} ${ctx.random()}` : "plain";
    await ctx.get(account, key).charge({ key, stamp });
    await reach(ctx, "between the calls");
    await ctx.get(shop, order.shop).sell({ key, stamp });
    await reach(ctx, "after the calls");
    ctx.send(receipt, key).note({ key, stamp });
  }

  /** Holds up the first run that reaches the place of its order. */
  async function reach(ctx: Context, place: Place): Promise<void> {
    const order = orders.get(ctx.key);
    if (order.place !== place) return;
    if (order.runCountAtPlace === undefined) {
      order.runCountAtPlace = order.runs.length;
      while (!orders.isReleased) await ctx.sleep(pollMs);
    }
    if (hasCircles) await ctx.get(left, ctx.key).cross();
  }

  const state = { effects: crdt.list<Effect>() };
  const queries = {
    effects: (ctx: QueryContext<typeof state>) => ctx.state.effects.toArray(),
  };
  const book = () =>
    defineFunction({
      deadlineMs,
      state,
      queries,
      handlers: { note: (ctx, effect: Effect) => ctx.state.effects.push(effect) },
    });
  const [ledger, receipt] = [book(), book()];
  const account = defineFunction({
    deadlineMs,
    state,
    queries,
    handlers: {
      async charge(ctx, effect: Effect) {
        ctx.state.effects.push(effect);
        await reach(ctx, "within the charge");
      },
    },
  });
  const shop = defineFunction({
    deadlineMs,
    state,
    queries,
    handlers: {
      async sell(ctx, effect: Effect) {
        await ctx.get(ledger, effect.key).note(effect);
        ctx.state.effects.push(effect);
      },
    },
  });

  // `left` and `right` call each other. The test calls `right` first, so the worker's call is the younger.
  const left = defineFunction({
    deadlineMs,
    state: {},
    handlers: {
      touch: () => undefined,
      cross: (ctx): Promise<void> => ctx.get(right, ctx.key).touch(),
    },
  });
  const right = defineFunction({
    deadlineMs,
    state: {},
    handlers: {
      touch: () => undefined,
      async cross(ctx): Promise<void> {
        // A call gets its age no later than with its first nested call, whose lock the sleeps release.
        await ctx.get(left, ctx.key).touch();
        while (!orders.isReleased) await ctx.sleep(pollMs);
        await ctx.sleep(2 * pollMs);
        await ctx.get(left, ctx.key).touch();
      },
    },
  });

  const desk = defineFunction({
    state: {},
    events: { ordered: event<string>() },
    handlers: {
      send: (ctx, key: string): void => ctx.send(worker, key).work(),
      emit: (ctx, key: string) => ctx.emit("ordered", key),
    },
  });
  const worker = defineFunction({
    deadlineMs,
    state: { exists: crdt.register(false) },
    follows: [on(desk.events.ordered, (key) => key, "work")],
    tasks: {
      call: (task) => task.call("work"),
      nothing: () => Promise.resolve(),
    },
    handlers: {
      work: (ctx): Promise<void> => work(ctx),
      create: (ctx) => ctx.state.exists.set(true),
      guarded: internal((ctx): Promise<void> => work(ctx)),
      schedule: (ctx) => ctx.schedule("work", { inMs: 100 }),
      expire(ctx) {
        ctx.state.exists.set(true);
        ctx.expireIn(100);
      },
      attend: (ctx) => ctx.whileConnected("work", undefined, { graceMs: 100 }),
      startCall: (ctx) => ctx.start("call"),
      startNothing: (ctx) => ctx.start("nothing", undefined, { onEnd: "guarded" }),
    },
    onExpire: (ctx): Promise<void> => work(ctx),
  });
  const hook = defineWebhook({
    deadlineMs,
    verify: () => true,
    calls: [{ function: worker, handlers: ["guarded"] }],
    handle: (ctx, { text }) => ctx.get(worker, text).with({ idempotencyKey: text }).guarded(),
  });
  const source = defineSource({
    from: {
      read({ after = "0", limit }) {
        const first = Number(after);
        const entries = orders.messages.slice(first, first + limit).map((message, index) => {
          const position = String(first + index + 1);
          return { id: position, position, message };
        });
        return Promise.resolve({ entries, position: entries.at(-1)?.position ?? after, lag: 0 });
      },
      locate: (id) => Promise.resolve(id),
    },
    to: worker,
    handler: "work",
    route: (key: string) => ({ key, input: undefined }),
  });
  return { worker, account, shop, ledger, receipt, left, right, desk, hook, source };
}

export type Shop = ReturnType<typeof functionsOf>;
