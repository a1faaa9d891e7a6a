/** What the samples beside it hold. Never edit it, nor the samples. */
import type * as Main from "latticework";
import type * as Connectors from "latticework/connectors";

export const nodeOptions = { partitions: 4, listen: { port: 0 }, logger: "silent" } as const;

/** @param isUp whether the handlers work; otherwise they refuse, throw or hang */
export function functionsOf(main: typeof Main, { defineSource }: typeof Connectors, isUp: boolean) {
  const { crdt, defineFunction, event, internal, on } = main;
  const shop = defineFunction({
    state: {},
    events: { sold: event<string>(), said: event<string>() },
    eventsKept: 0,
    handlers: { tell: (ctx, type: "sold" | "said") => ctx.emit(type, "x".repeat(200_000)) },
  });
  const account = defineFunction({
    state: { balance: crdt.counter() },
    follows: [on(shop.events.sold, () => "ledger", "hear"), on(shop.events.said, "hear")],
    handlers: {
      deposit: (ctx, amount: number) =>
        isUp ? ctx.state.balance.add(amount) : ctx.fail("failed_precondition", "frozen"),
      join: (ctx) => ctx.follow(shop, "room"),
      async hear(ctx, _text: string) {
        if (!isUp) await ctx.sleep(60_000);
        ctx.state.balance.add(1);
      },
    },
    queries: { balance: (ctx) => ctx.state.balance.value },
  });
  const payroll = defineFunction({
    state: { paid: crdt.counter() },
    handlers: {
      pay(ctx, count: number) {
        ctx.state.paid.add(count);
        for (let at = 0; at < count; at++) ctx.send(account, ctx.key).deposit(1);
      },
      close: (ctx) => ctx.delete(),
    },
  });
  const cart = defineFunction({
    ttlMs: 2_000,
    state: { total: crdt.counter() },
    tasks: {
      async checkout(task) {
        if (!isUp) await task.waitFor("packed");
      },
    },
    handlers: {
      buy(ctx) {
        ctx.state.total.add(30);
        ctx.start("checkout", null, { onEnd: "refund" });
        ctx.start("checkout", null);
      },
      refund: internal((ctx) => {
        if (!isUp) throw new Error("a bug");
        ctx.send(account, "refunds").deposit(ctx.state.total.value);
      }),
    },
  });
  const till = defineFunction({
    acks: "majority",
    state: { sum: crdt.counter() },
    handlers: { add: (ctx) => (ctx.state.sum.add(1), ctx.state.sum.value) },
  });
  const rental = defineFunction({
    state: {},
    handlers: {
      begin(ctx) {
        ctx.expireIn(500);
        ctx.schedule("refund", { inMs: 60_000 });
      },
      refund: (ctx) => ctx.send(account, "deposits").deposit(50),
      pay: (ctx): Promise<number> => ctx.get(till, "main").add(),
    },
  });
  // The second message is no value, and so has to be read again.
  const entries = [5, Buffer.from("7")].map((message, at) => {
    const id = String(at + 1);
    return { id, position: id, message };
  });
  const readings = defineSource({
    from: {
      read: ({ after = "0" }) =>
        Promise.resolve({ entries: entries.slice(Number(after)), position: "2", lag: 0 }),
      locate: (id) => Promise.resolve(id),
    },
    to: account,
    handler: "deposit",
    route(message) {
      if (!isUp) throw new Error("a bug");
      return { key: "meter", input: Number(message.toString()) };
    },
  });
  return { shop, account, payroll, cart, till, rental, readings };
}
