/** The functions that the benches call, written as users write them. */
import { crdt, defineFunction } from "../../src/entry/main.ts";

export type Profile = Readonly<Record<string, string>>;

/** 1 KiB as JSON. */
export const profile: Profile = Object.fromEntries(
  Array.from({ length: 10 }, (_, index) => [`field${index}`, "x".repeat(89)]),
);

/** Some 50 µs of a processor, which no caller spends. */
const priceSteps = 5_000;

/** @param acks what has a change when it is answered: so many owners, or a majority of the disks */
export function functionsWith(acks: number | "majority" | "durable") {
  const state = { count: crdt.counter() };
  /** What the counter calls from inside its handlers. */
  const ledger = defineFunction({
    acks,
    state,
    handlers: {
      increment(ctx): number {
        ctx.state.count.add(1);
        return ctx.state.count.value;
      },
    },
  });
  const counter = defineFunction({
    acks,
    state,
    handlers: {
      increment(ctx): number {
        ctx.state.count.add(1);
        return ctx.state.count.value;
      },
      async compose(ctx): Promise<number> {
        const entries = await ctx.get(ledger, ctx.key).increment();
        ctx.state.count.add(1);
        return entries;
      },
      send(ctx): number {
        ctx.send(ledger, ctx.key).increment();
        ctx.state.count.add(1);
        return ctx.state.count.value;
      },
      price(ctx): number {
        let price = 1;
        for (let step = 0; step < priceSteps; step++) price = Math.sqrt(price + step);
        ctx.state.count.add(1);
        return price;
      },
    },
    queries: { value: (ctx) => ctx.state.count.value },
  });
  const profiles = defineFunction({
    acks,
    state: { profile: crdt.register<Profile>({}) },
    handlers: {
      save(ctx, value: Profile) {
        ctx.state.profile.set(value);
      },
    },
    queries: { read: (ctx) => ctx.state.profile.value },
  });
  return { counter, ledger, profiles };
}

export type Functions = ReturnType<typeof functionsWith>;
