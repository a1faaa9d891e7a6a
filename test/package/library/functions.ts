/** Exports functions, and helpers around their contexts, without naming a type. */
import {
  crdt,
  defineFunction,
  defineWebhook,
  event,
  handler,
  internal,
  on,
  type AnyFunction,
  type ContextOf,
  type HandlerContext,
  type QueryContext,
  type StatelessContext,
  type Step,
} from "latticework";
import * as z from "zod";

export const state = {
  cents: crdt.counter(),
  tags: crdt.set<string>(),
  lines: crdt.map(crdt.counter()),
  log: crdt.table<string, number>(),
  note: crdt.text(),
};
export const events = { paid: event<number>() };

export const order = defineFunction({
  state,
  events,
  index: { cents: ({ cents }) => cents.value, tags: ({ tags }) => [...tags.values()] },
  tasks: { ship: (task, to: string) => task.step("send", () => to.length) },
  handlers: {
    pay: handler(z.number(), (ctx, cents) => ctx.emit("paid", cents)),
    ship: (ctx, to: string) => ctx.start("ship", to),
    rename: (ctx, name: string) => ctx.claim("name", name),
    repair: internal((ctx) => ctx.failedTasks().length),
  },
  queries: {
    cents: (ctx) => ctx.state.cents.value,
    log: (ctx, cursor?: string) => ctx.state.log.page({ cursor }),
  },
});

export const till = defineFunction({
  state: { taken: crdt.counter() },
  follows: [on(order.events.paid, "take")],
  handlers: { take: (ctx, cents: number) => ctx.state.taken.add(cents) },
});

export const report = defineFunction({
  handlers: {},
  queries: {
    page: async (ctx) => await ctx.find(order, {}).page({ query: "cents" }),
    total: async (ctx) => await ctx.total(order, { by: "tags" }),
  },
});

export const hook = defineWebhook({ verify: () => true, calls: [], handle: () => undefined });
export const functions = { order, till, report, hook };

export const timed = (ctx: HandlerContext<typeof state>) => ({ ...ctx, begunAt: ctx.now() });
export const timedQuery = (ctx: QueryContext<typeof state>) => ({ ...ctx, begunAt: ctx.now() });
export const whole = (ctx: ContextOf<typeof state, typeof events>) => ({ ...ctx });
export const stateless = (ctx: StatelessContext) => ({ ...ctx });
export const step = (given: Step) => ({ ...given });
export const rows = (ctx: QueryContext<typeof state>) => ({ ...ctx.state.log });
export const asked = (ctx: StatelessContext) => ctx.get(order, "1");
export const counted = <F extends AnyFunction>(ctx: StatelessContext, target: F) =>
  ctx.total(target);

export const durable = defineFunction.with({ acks: "durable" });
export const box = <T>(initial: T) =>
  durable({
    state: { content: crdt.register<T>(initial) },
    handlers: { put: (ctx, content: T) => ctx.state.content.set(content) },
    queries: { content: (ctx) => ctx.state.content.value },
  });
export const names = box([""]);
export const greeter = durable({ queries: { greet: (ctx) => ctx.key } });
