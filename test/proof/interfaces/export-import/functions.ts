/** The function of the proof `export-import`: what each key holds follows from its number, until it is called again. */
import { crdt, defineFunction } from "latticework";

const dayMs = 86_400_000;

/** Every so many keys have a timer, and each one after them expires. */
const timerEvery = 100;

export function hasTimer(number: number): boolean {
  return number % timerEvery === 0;
}

export function expires(number: number): boolean {
  return number % timerEvery === 1;
}

export interface Stock {
  readonly sold: number;
  /** What `sold` was after the last change: together they show a half one. */
  readonly seen: number;
  readonly tags: readonly string[];
  /** When its timer is due, or when it expires, as it was noted when that was set; 0 without both. */
  readonly due: number;
  readonly timers: readonly number[];
}

export const stock = defineFunction({
  state: {
    sold: crdt.counter(),
    seen: crdt.register(0),
    tags: crdt.set<string>(),
    due: crdt.register(0),
  },
  handlers: {
    begin(ctx, number: number) {
      const { sold, seen, tags, due } = ctx.state;
      sold.add(soldAtFirst(number));
      seen.set(sold.value);
      tags.add(`shelf-${number % 7}`);
      if (hasTimer(number)) {
        ctx.schedule("sell", { inMs: dayMs, id: "restock" });
        due.set(ctx.timers()[0]!.at);
      } else if (expires(number)) {
        ctx.expireIn(dayMs);
        due.set(ctx.now() + dayMs);
      }
    },
    sell(ctx) {
      ctx.state.sold.add(1);
      ctx.state.seen.set(ctx.state.sold.value);
    },
  },
  queries: {
    read: (ctx): Stock => ({
      sold: ctx.state.sold.value,
      seen: ctx.state.seen.value,
      due: ctx.state.due.value,
      tags: [...ctx.state.tags.values()],
      timers: ctx.timers().map(({ at }) => at),
    }),
  },
});

export function soldAtFirst(number: number): number {
  return 1 + (number % 9);
}

export const functions = { stock };
export type Functions = typeof functions;
