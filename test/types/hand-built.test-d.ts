/** Users build these values by hand in their tests, so a new field must not be required. */
import type { ZodError } from "zod";
import type { RedisMessage } from "../../src/entry/connectors.ts";
import {
  crdt,
  defineFunction,
  defineWebhook,
  event,
  internal,
  type ContextOf,
  type Emitter,
  type Fail,
  type FailedTaskControls,
  type Handle,
  type HandlerContext,
  type Matches,
  type Queries,
  type QueryContext,
  type ScheduleOptions,
  type Task,
  type TaskStarter,
  type Value,
  type WebhookParts,
  type WebhookRequest,
} from "../../src/entry/main.ts";
import type { UsageEvent, UsageOptions } from "../../src/entry/node.ts";

const request: WebhookRequest = {
  method: "POST",
  headers: {},
  query: new URLSearchParams(),
  body: new Uint8Array(),
  text: "",
};
declare const parts: WebhookParts<[]>;
void parts.verify(request);
defineWebhook(parts);

export const message: RedisMessage = { id: "1-0", stream: "orders", fields: {} };

declare const usage: Omit<UsageEvent["data"], "byteHours">;
export const data: UsageEvent["data"] = usage;

declare const withoutSubject: Omit<UsageEvent, "subject">;
export const usageEvent: UsageEvent = withoutSubject;
usageEvent.subject satisfies string;
declare function ingest(events: readonly { subject: string }[]): void;
declare function store(events: readonly UsageEvent[]): void;
export const receivers: UsageOptions[] = [{ to: ingest }, { to: store }];

const state = { cents: crdt.counter() };
const events = { paid: event<number>() };
const tasks = { pay: (task: Task<typeof events>) => task.id };
type OrderContext = ContextOf<typeof state, typeof events, typeof tasks>;
const retryAll = (ctx: FailedTaskControls) => ctx.failedTasks().map(({ id }) => ctx.retryTask(id));
const outputOf = (ctx: OrderContext) => ctx.taskOutput("a").map(({ type }) => type);

const cart = defineFunction({
  state,
  handlers: {},
  queries: { total: (ctx) => ctx.state.cents.value, failed: (ctx) => ctx.failedTasks().length },
});
const order = defineFunction({
  state,
  events,
  tasks,
  handlers: {
    place: (ctx) => ctx.start("pay"),
    repair: internal((ctx) => [retryAll(ctx), outputOf(ctx), ctx.discardTask("a")]),
    // @ts-expect-error -- the methods that may be left out still have their types
    wrong: (ctx) => ctx.retryTask(1),
  },
  queries: { total: (ctx) => ctx.state.cents.value },
});

declare const queryContext: QueryContext<typeof state>;
declare const queries: Queries<typeof state>;
cart.queries.total(queryContext) satisfies number;
order.queries.total(queryContext);
queries["any"]?.(queryContext, null as never);

declare const ctx: HandlerContext<typeof state> &
  Emitter<typeof events> &
  TaskStarter<typeof tasks>;
order.handlers.place(ctx);
order.handlers.repair(ctx);
cart.queries.total(ctx);
export const named: OrderContext = { ...ctx };
export const derived: Parameters<typeof order.handlers.place>[0] = {
  ...ctx,
  retryTask: () => true,
};

declare function states(): AsyncGenerator<never>;
export const watched: Pick<Handle<typeof cart>, "watch"> = { watch: states };
watched.watch().sync() satisfies Promise<boolean>;
watched.watch().request.key satisfies string;

export const matches: Matches<{ cents: number }> = {
  [Symbol.asyncIterator]: states,
  watch: states,
};

export const refusals: (Value | undefined)[] = [];
export const fail: Fail = (code, _message, data) => {
  refusals.push(data);
  throw new Error(code);
};
fail satisfies (code: "not_found", message: string, data?: Value) => never;
export const failWith = ({ issues }: ZodError) => fail("invalid_argument", "wrong", { issues });

export const cancel = (ctx: HandlerContext<typeof state>): boolean => ctx.cancelTask("a");
declare const withoutCancel: Omit<HandlerContext<typeof state>, "cancelTask">;
cancel(withoutCancel);

declare const orderContext: OrderContext;
orderContext satisfies { cancelTask: (id: string) => boolean };

/** A stand-in for `schedule` need not know calendars. */
declare const schedule: (handler: string, when: ScheduleOptions) => string;
orderContext.schedule("pay", { cron: "0 9 * * *", timeZone: "Europe/Berlin", id: "daily" });
cancel({ ...withoutCancel, schedule });
cancel({ ...withoutCancel, schedule: orderContext.schedule.bind(orderContext) });
declare const when: Parameters<OrderContext["schedule"]>[1];
when satisfies ScheduleOptions;
// @ts-expect-error -- a timer repeats in one way only
orderContext.schedule("pay", { cron: "0 9 * * *", every: 1_000 });
// @ts-expect-error -- only a calendar has a time zone
orderContext.schedule("pay", { every: 1_000, timeZone: "UTC" });
