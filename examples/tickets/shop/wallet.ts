/** A user's play money, in whole dollars, and tickets. The key is the user's id. */
import { crdt, handler, internal, type HandlerContext } from "latticework";
import { z } from "zod";
import { define } from "@/server/define";

/** A ticket without a code could not be issued, and was refunded. */
type Ticket = { title: string; seats: string[]; total: number; code: string | null };
export type Contents = { balance: number; tickets: Ticket[] };

const welcomeDollars = 100;
const gift = z.object({ to: z.string(), amount: z.int().positive("Send at least $1.") });
/** `gain` is what the user has received, less what they have spent. */
const state = { gain: crdt.counter(), tickets: crdt.table<Ticket>() };

export const wallet = define({
  state,
  handlers: {
    /** Both wallets change, or neither, whichever nodes they are on. */
    give: handler(gift, async (ctx, { to, amount }): Promise<void> => {
      if (to === ctx.key) ctx.fail("invalid_argument", "That is your own wallet.");
      charge(ctx, amount);
      await ctx.get(wallet, to).receive(amount);
    }),

    charge: internal(charge),

    receive: internal(({ state }, amount: number) => state.gain.add(amount)),

    settle: internal(({ state }, ticket: Ticket) => {
      if (ticket.code === null) state.gain.add(ticket.total);
      state.tickets.set(state.tickets.size, ticket);
    }),
  },
  queries: {
    contents: ({ state }): Contents => ({
      balance: welcomeDollars + state.gain.value,
      tickets: [...state.tickets.range({ descending: true, limit: 50 })].map(([, each]) => each),
    }),
  },
});

function charge(ctx: HandlerContext<typeof state>, amount: number): void {
  const balance = welcomeDollars + ctx.state.gain.value;
  if (balance < amount) ctx.fail("failed_precondition", `You have only $${balance}.`);
  ctx.state.gain.add(-amount);
}
