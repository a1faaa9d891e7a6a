// seat.ts
import { crdt, defineFunction } from "latticework";

export const seat = defineFunction({
  whenSplit: "refuse",
  state: { guest: crdt.register("") },
  handlers: {
    // seat/{LH400}12A swaps with "{LH400}14C"
    swap(ctx, key: string): void {
      const other = ctx.transact(seat, key).state.guest;
      const guest = other.value;
      other.set(ctx.state.guest.value);
      ctx.state.guest.set(guest);
    },
  },
});
