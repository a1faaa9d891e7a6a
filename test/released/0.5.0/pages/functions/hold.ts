// hold.ts
import { crdt, defineFunction } from "latticework";

const show = defineFunction({
  whenSplit: "refuse",
  state: { free: crdt.counter() },
  handlers: { add: (ctx, seats: number) => ctx.state.free.add(seats) },
  queries: { free: (ctx) => ctx.state.free.value },
});

/** Unpaid seats are released after ten minutes. */
const hold = defineFunction({
  whenSplit: "refuse",
  ttlMs: 10 * 60_000,
  state: { seats: crdt.counter() },
  handlers: {
    take(ctx, seats: number) {
      ctx.state.seats.add(seats);
      ctx.send(show, "tonight").add(-seats);
    },
    pay(ctx) {
      ctx.expireIn(Infinity);
    },
  },
  queries: { seats: (ctx) => ctx.state.seats.value },
  onExpire(ctx) {
    ctx.send(show, "tonight").add(ctx.state.seats.value);
  },
});

export const functions = { show, hold };
