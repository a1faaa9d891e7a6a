/** Orders as a shop would keep them: a few fields, an index, and a unique number. */
import { crdt, defineFunction, words } from "latticework";

const order = defineFunction({
  acks: "durable",
  state: {
    customer: crdt.register(""),
    status: crdt.register(""),
    at: crdt.register(0),
    title: crdt.register(""),
    lines: crdt.register<{ sku: string; quantity: number; note: string }[]>([]),
  },
  index: {
    customer: (state) => state.customer.value,
    status: (state) => state.status.value,
    at: (state) => state.at.value,
    text: words((state) => state.title.value),
  },
  handlers: {
    async place(ctx, number: number) {
      await ctx.claim("number", `2027-${number}`);
      ctx.state.customer.set(`c${Math.floor(number / 10)}`);
      ctx.state.status.set("open");
      ctx.state.at.set(number);
      ctx.state.title.set(textOf(5 * number, 5));
      ctx.state.lines.set(
        [1, 2, 3, 4].map((quantity) => ({
          sku: `sku-${(number + quantity) % 9_000}`,
          quantity,
          note: textOf(number + quantity, 10),
        })),
      );
    },
    pay: (ctx) => ctx.state.status.set("paid"),
  },
});

/** Some of 5,000 words. */
function textOf(first: number, length: number): string {
  return Array.from({ length }, (_, at) => `w${((first + at) * 7_919) % 5_000}`).join(" ");
}

export const functions = { order };
export type Functions = typeof functions;
