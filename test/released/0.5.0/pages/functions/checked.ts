// checked.ts
import { crdt, defineFunction, handler, type StandardSchema } from "latticework";

/** @param amount such as `z.coerce.number()` */
export function tillFor(amount: StandardSchema<string, number>) {
  return defineFunction({
    state: { total: crdt.counter() },
    handlers: { take: handler(amount, (ctx, money) => ctx.state.total.add(money)) },
  });
}
