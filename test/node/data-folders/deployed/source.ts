/**
 * The code that the samples of 0.8.0 hold in two releases. It is text, because it names options
 * that only 0.8.0 knows. Never edit it.
 */
export function sourceOf(word: string): string {
  return `
import { crdt, defineFunction } from "latticework";

const lenient = defineFunction.with({ strict: true }).with({ strict: false, watchReads: false });
export const cart = defineFunction({
  watchReads: false,
  strictAcks: false,
  state: { items: crdt.map(crdt.counter()), paid: crdt.register("") },
  tasks: { pay: async (task) => task.call("paid", { input: await task.waitFor<string>("card") }) },
  handlers: {
    add(ctx, item: string) {
      ctx.state.items.at(item).add(1);
      ctx.send(stock, item).take();
      ctx.schedule("paid", { inMs: 9 * 365 * 86_400_000, id: "late" }, "never");
    },
    checkOut: (ctx) => ctx.start("pay", null, { id: "payment" }),
    enter: (ctx, card: string) => ctx.notify("payment", "card", card),
    paid: (ctx, card: string) => ctx.state.paid.set(card),
  },
  queries: {
    read: (ctx) => [Object.fromEntries(ctx.state.items.entries()), ctx.state.paid.value],
    timers: (ctx) => ctx.timers().map(({ id }) => id),
    word: () => "${word}",
  },
});
export const stock = lenient({
  whenSplit: "serve",
  state: { taken: crdt.counter() },
  handlers: { take: (ctx) => ctx.state.taken.add(1) },
  queries: { taken: (ctx) => ctx.state.taken.value },
});
`;
}

/** The same code without those options, which the later samples hold. */
export function currentSourceOf(word: string): string {
  return sourceOf(word)
    .replaceAll(/.*(watchReads|strictAcks).*\n/g, "")
    .replace("lenient", "defineFunction");
}

/** The source of an `auth` that admits only one token, as an operator. */
export const authAdmitting = (token: string): string => `
const grants = [{ may: ["call", "query", "observe", "operate", "deploy"] }];
export const auth = ({ token }) => (token === "${token}" ? { id: "ops", grants } : null);
`;

/** The file with which nodes start, before they find the deployed code. */
export const startFile = `
import { defineFunction } from "latticework";
export const ping = defineFunction({ handlers: { ping() {} } });
`;

export const secret = "the-secret-of-the-samples-of-deployed-code-00";
export const flags = ["--accept-deploys", "--partitions", "16"];
