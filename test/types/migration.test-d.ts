/** `migrate` gets its state from the definition, and takes no inference from handlers and queries. */
import { defineFunction } from "../../src/definition/define-function.ts";
import type { HandleOf } from "../../src/definition/calling/handle.ts";
import { crdt } from "../../src/definition/kinds.ts";
import type { Migrate } from "../../src/definition/migration.ts";

const state = { cents: crdt.counter(), currency: crdt.register("") };

export const account = defineFunction({
  version: 2,
  state: { ...state, lines: crdt.map(crdt.counter()) },
  migrate(before, from) {
    const version: number = from;
    before.currency.set(version < 2 ? "EUR" : before.currency.value);
    before.lines.at("a").add(before.cents.value);
    // @ts-expect-error unknown field
    before.total.add(1);
    // @ts-expect-error the kind of the field
    before.cents.set(1);
    // @ts-expect-error fields stay
    delete before.cents;
  },
  handlers: {
    pay: (ctx, cents: number) => {
      ctx.state.cents.add(cents);
      return { left: ctx.state.cents.value };
    },
  },
  queries: { cents: (ctx) => ctx.state.cents.value },
});

declare function get(key: string): HandleOf<{ account: typeof account }, "account">;

export async function callers(): Promise<number> {
  const { left } = await get("alice").pay(5);
  // @ts-expect-error wrong type of input
  await get("alice").pay("5");
  return left + (await get("alice").cents());
}

/** Written apart from its definition. */
const fill: Migrate<typeof state> = ({ currency }) => {
  if (currency.value === "") currency.set("EUR");
};
export const apart = defineFunction({ version: 3, state, migrate: fill, handlers: {} });

export const stateless = defineFunction({
  // @ts-expect-error without state there is nothing to migrate
  migrate: () => undefined,
  handlers: {},
});
