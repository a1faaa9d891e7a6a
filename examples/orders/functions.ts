/** Orders that can be paid, found and added up, and customers who earn points for them. */
import { crdt, defineFunction, defineWebhook, event, internal, on } from "latticework";
import { charge, isSigned, type Settlement } from "./payment-service.ts";

const threeDaysMs = 3 * 24 * 3_600_000;

export interface Purchase {
  readonly customer: string;
  readonly product: string;
  readonly cents: number;
}

export const order = defineFunction({
  state: {
    purchase: crdt.register<Purchase | null>(null),
    shipped: crdt.flag(),
    payment: crdt.register<"none" | "pending" | "paid" | "declined" | "unknown">("none"),
  },
  events: { placed: event<Purchase>(), shipped: event() },
  index: {
    product: ({ purchase }) => purchase.value?.product,
    cents: ({ purchase }) => purchase.value?.cents,
    open: ({ shipped }) => !shipped.value,
  },
  tasks: {
    async collect(task, cents: number) {
      await task.step("charge", (step) => charge({ order: task.key, cents }, step));
      await task.waitFor("settled", { timeoutMs: threeDaysMs });
    },
  },
  handlers: {
    place({ state, emit, fail }, purchase: Purchase) {
      if (state.purchase.value !== null) fail("already_exists", "this order was placed before");
      state.purchase.set(purchase);
      emit("placed", purchase);
    },
    pay({ state, start, fail }) {
      const purchase = state.purchase.value ?? fail("not_found", "there is no such order");
      if (state.payment.value !== "none") return;
      state.payment.set("pending");
      start("collect", purchase.cents, { id: "payment", onEnd: "collected" });
    },
    settled: internal(({ state, notify }, isPaid: boolean) => {
      state.payment.set(isPaid ? "paid" : "declined");
      notify("payment", "settled");
    }),
    /** The service could not be reached, or never reported back: somebody has to look. */
    collected: internal(({ state }) => {
      if (state.payment.value === "pending") state.payment.set("unknown");
    }),
    ship({ state, emit, fail }) {
      if (state.purchase.value === null) fail("not_found", "there is no such order");
      if (state.shipped.value) return;
      state.shipped.enable();
      emit("shipped");
    },
  },
});

export const customer = defineFunction({
  state: { points: crdt.counter() },
  follows: [on(order.events.placed, (purchase) => purchase.customer, "reward")],
  handlers: {
    reward: internal(({ state }, { cents }: Purchase) => {
      state.points.add(Math.floor(cents / 100));
    }),
  },
  queries: { points: ({ state }) => state.points.value },
});

export const payments = defineWebhook({
  verify: ({ body, headers }) => isSigned(body, headers["x-signature"]),
  calls: [{ function: order, handlers: ["settled"] }],
  async handle(ctx, { text }) {
    const { id, order: key, isPaid } = JSON.parse(text) as Settlement;
    await ctx.get(order, key).with({ idempotencyKey: id }).settled(isPaid);
  },
});

export const functions = { order, customer, payments };
export type Functions = typeof functions;
