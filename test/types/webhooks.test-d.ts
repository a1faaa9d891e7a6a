/** A webhook's `ctx.get` has what it declares, with the types of the handlers. */
import {
  crdt,
  defineFunction,
  defineWebhook,
  internal,
  type ReceivedWebhookRequest,
} from "../../src/entry/main.ts";

const order = defineFunction({
  state: { cents: crdt.counter() },
  handlers: { paid: internal((_, cents: number) => cents), cancel: () => undefined },
  queries: { total: () => 1 },
});
const user = defineFunction({ state: {}, handlers: { cancel: () => "done" } });
const other = defineFunction({ state: {}, handlers: { ping: () => undefined } });

defineWebhook({
  verify: ({ headers }) => headers["x"] === "y",
  calls: [
    { function: order, handlers: ["paid", "total"] },
    { function: user, handlers: ["cancel"] },
  ],
  async handle(ctx) {
    const handle = ctx.get(order, "1").with({ idempotencyKey: "a" });
    (await handle.paid(await handle.total())) satisfies number;
    (await ctx.get(user, "ann").cancel()) satisfies string;
    // @ts-expect-error -- its input is a number
    await handle.paid("5");
    // @ts-expect-error -- it is declared only for the other function
    void handle.cancel;
    // @ts-expect-error -- the function is not declared
    ctx.get(other, "1");
    if (ctx.now() > 0) return new Response("", { status: 202 });
    return undefined;
  },
});

defineWebhook({
  verify: () => true,
  // @ts-expect-error -- there is no such handler
  calls: [{ function: order, handlers: ["piad"] }],
  handle: () => undefined,
});

// @ts-expect-error -- a status needs a Response
defineWebhook({ verify: () => true, calls: [], handle: () => ({ status: 400 }) });

declare function record(request: ReceivedWebhookRequest): void;
defineWebhook({
  verify: ({ method }) => method === "OPTIONS",
  calls: [],
  handle(_, request) {
    record(request);
    return new Response({ GET: "ready", POST: "taken" }[request.method]);
  },
});
