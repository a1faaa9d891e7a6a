/** A user's play money, in whole dollars, and tickets. Only the user whom the key names has a grant. */
import { crdt, handler, internal, transaction, type HandlerContext } from "latticework";
import { z } from "zod";
import { username } from "@/lib/username";
import { define } from "@/server/define";

/** A ticket without a code could not be issued, and was refunded. */
type Ticket = { title: string; seats: string[]; total: number; code: string | null };
export type Contents = { balance: number; tickets: Ticket[] };

const gift = z.object({ to: username, amount: z.int().positive("Send at least $1.") });
const state = { isActive: crdt.flag(), balance: crdt.counter(), tickets: crdt.table<Ticket>() };

export const wallet = define({
  state,
  handlers: {
    activate({ state }) {
      if (!state.isActive.value) state.balance.add(100);
      state.isActive.enable();
    },

    /** Both wallets change, or neither, whichever nodes they are on. */
    give: transaction(
      handler(gift, async (ctx, { to, amount }): Promise<void> => {
        if (to === ctx.key) ctx.fail("invalid_argument", "That is your own wallet.");
        charge(ctx, amount);
        await ctx.get(wallet, to).receive(amount);
      }),
    ),

    charge: internal(charge),

    receive: internal((ctx, amount: number) => {
      if (!ctx.state.isActive.value) ctx.fail("not_found", `Nobody here is called ${ctx.key}.`);
      ctx.state.balance.add(amount);
    }),

    settle: internal(({ state }, ticket: Ticket) => {
      if (ticket.code === null) state.balance.add(ticket.total);
      state.tickets.set(state.tickets.size, ticket);
    }),
  },
  queries: {
    contents: ({ state }): Contents => ({
      balance: state.balance.value,
      tickets: [...state.tickets.range({ descending: true, limit: 50 })].map(([, each]) => each),
    }),
  },
});

function charge(ctx: HandlerContext<typeof state>, amount: number): void {
  const { balance } = ctx.state;
  if (balance.value < amount) ctx.fail("failed_precondition", `You have only $${balance.value}.`);
  balance.add(-amount);
}
