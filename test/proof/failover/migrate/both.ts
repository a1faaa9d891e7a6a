/** Version 2 of the account, which moves its euros into cents. */
import { crdt, defineFunction } from "latticework";

const account = defineFunction({
  version: 2,
  state: { euros: crdt.counter(), cents: crdt.counter() },
  migrate({ euros, cents }) {
    // A second run would undo the calls since the first.
    cents.add(euros.value * 100 - cents.value);
  },
  handlers: { add: (ctx, euros: number) => ctx.state.cents.add(euros * 100) },
});

export const functions = { account };
