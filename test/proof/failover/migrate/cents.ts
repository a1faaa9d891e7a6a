/** Version 2 without the old field and `migrate`, so that only stored migrations count. */
import { crdt, defineFunction } from "latticework";

const account = defineFunction({
  version: 2,
  state: { cents: crdt.counter() },
  index: { cents: (state) => state.cents.value },
  handlers: { add: (ctx, euros: number) => ctx.state.cents.add(euros * 100) },
});

export const functions = { account };
