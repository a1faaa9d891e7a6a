/** Version 1 of an account, which counts euros. */
import { crdt, defineFunction } from "latticework";

const account = defineFunction({
  state: { euros: crdt.counter() },
  handlers: { add: (ctx, euros: number) => ctx.state.euros.add(euros) },
});

export const functions = { account };
