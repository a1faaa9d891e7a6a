/** A show and its seats. A key runs one handler at a time, so only one buyer gets each seat. */
import {
  crdt,
  handler,
  internal,
  transaction,
  words,
  type QueryContext,
  type TaskEnd,
} from "latticework";
import { z } from "zod";
import { define } from "@/server/define";
import { holdMinutes, holdsMax, seatNames } from "@/shop/hall";
import { wallet } from "@/shop/wallet";

type Seat = { user: string; status: "held" | "paid" | "sold"; until: number };
type Order = { user: string; seats: string[]; total: number };
export type About = typeof blank;
/** A seat as one visitor sees it. Nobody learns who has the other seats. */
export type SeatView = { status: Seat["status"] | "taken"; until?: number };

const seatName = z.enum(seatNames);
const blank = { title: "", venue: "", at: 0, price: 0, hue: 0 };
const state = { about: crdt.record(blank), seats: crdt.map<Seat>(), orders: crdt.map<Order>() };

export const show = define({
  state,
  index: {
    text: words(({ about }) => [about.get("title"), about.get("venue")]),
    at: ({ about }) => about.get("at"),
  },
  tasks: {
    /** The slow part of a checkout. It survives crashes, and the show serves others meanwhile. */
    async checkout(task) {
      await task.sleep("pretend to be slow", 1_500);
      // Ask the venue's system here, and pass it `step.idempotencyKey`. A step that throws is retried.
      return task.step("get entry code", () => crypto.randomUUID().slice(0, 8).toUpperCase());
    },
  },
  handlers: {
    announce: internal((ctx, about: About) => ctx.state.about.update(about)),

    hold: handler(seatName, (ctx, seat) => {
      const { about, seats } = ctx.state;
      if (about.get("title") === "") ctx.fail("not_found", "There is no such show.");
      if (seats.has(seat)) ctx.fail("already_exists", `Seat ${seat} is taken.`);
      if (heldSeats(ctx).length >= holdsMax)
        ctx.fail("failed_precondition", `You can hold ${holdsMax} seats at a time.`);
      const until = ctx.now() + holdMinutes * 60_000;
      seats.set(seat, { user: userOf(ctx), status: "held", until });
      ctx.schedule("expire", { at: until, id: seat }, seat); // replaces the timer of an earlier hold
    }),

    release: handler(seatName, (ctx, seat) => {
      checkHeld(ctx, seat);
      ctx.state.seats.delete(seat);
    }),

    expire: internal((ctx, seat: string) => {
      if (ctx.state.seats.get(seat)?.status === "held") ctx.state.seats.delete(seat);
    }),

    /**
     * The seats, the buyer's wallet and the start of the task commit together, or not at all.
     * `transaction` passes the wallet's refusal on to the buyer.
     */
    buy: transaction(
      handler(z.array(seatName).min(1), async (ctx, seats) => {
        const user = userOf(ctx);
        for (const seat of seats) {
          checkHeld(ctx, seat);
          ctx.state.seats.set(seat, { user, status: "paid", until: 0 });
        }
        const total = seats.length * ctx.state.about.get("price");
        await ctx.get(wallet, user).charge(total);
        const id = ctx.start("checkout", undefined, { onEnd: "finish" });
        ctx.state.orders.set(id, { user, seats, total });
      }),
    ),

    /** Delivers the ticket. If the task has failed, this returns the money and frees the seats. */
    finish: internal((ctx, { id, result: code = null }: TaskEnd<string | null>) => {
      const order = ctx.state.orders.get(id);
      if (!order) return; // an operator has retried a task whose order was refunded
      const { user, seats, total } = order;
      ctx.state.orders.delete(id);
      for (const seat of seats) {
        if (code === null) ctx.state.seats.delete(seat);
        else ctx.state.seats.set(seat, { user, status: "sold", until: 0 });
      }
      ctx.send(wallet, user).settle({ title: ctx.state.about.get("title"), seats, total, code });
    }),
  },
  queries: {
    summary: ({ state }) => ({
      ...state.about.value,
      freeCount: seatNames.length - state.seats.size,
    }),

    seats(ctx) {
      const seats: Record<string, SeatView> = {};
      for (const [seat, { user, ...own }] of ctx.state.seats.entries())
        seats[seat] = user === ctx.caller.principal ? own : { status: "taken" };
      return seats;
    },
  },
});

type Context = QueryContext<typeof state>;

function userOf(ctx: Context): string {
  return ctx.caller.principal ?? ctx.fail("unauthenticated", "Sign in first.");
}

function heldSeats(ctx: Context): string[] {
  return [...ctx.state.seats.entries()]
    .filter(([, { user, status }]) => user === userOf(ctx) && status === "held")
    .map(([seat]) => seat);
}

function checkHeld(ctx: Context, seat: string): void {
  if (!heldSeats(ctx).includes(seat))
    ctx.fail("failed_precondition", `Seat ${seat} is not held for you.`);
}
