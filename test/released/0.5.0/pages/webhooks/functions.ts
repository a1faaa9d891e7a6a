// functions.ts
import { createHmac, timingSafeEqual } from "node:crypto";
import { crdt, defineFunction, defineWebhook, internal } from "latticework";

export const account = defineFunction({
  whenSplit: "refuse",
  state: { cents: crdt.counter() },
  handlers: { credit: internal((ctx, cents: number) => ctx.state.cents.add(cents)) },
  queries: { cents: (ctx) => ctx.state.cents.value },
});

const secret = process.env["PAYMENTS_SECRET"];
if (!secret) throw new Error("set PAYMENTS_SECRET");

export const payments = defineWebhook({
  verify({ headers, body }) {
    const expected = createHmac("sha256", secret).update(body).digest();
    const given = Buffer.from(headers["x-signature"] ?? "", "hex");
    return given.length === expected.length && timingSafeEqual(given, expected);
  },
  calls: [{ function: account, handlers: ["credit"] }],
  async handle(ctx, { text }) {
    const event = JSON.parse(text) as { id: string; customer: string; cents: number };
    await ctx.get(account, event.customer).with({ idempotencyKey: event.id }).credit(event.cents);
  },
});
