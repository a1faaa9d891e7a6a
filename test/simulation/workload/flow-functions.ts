/**
 * Busy pairs of keys. Producers number their items, and pass them on in bursts:
 *
 *     producer ──sends──▶ consumer/main, forkingConsumer/main
 *        └─────events───▶ consumer/main, consumer/stuck
 */
import { defineFunction } from "../../../src/definition/define-function.ts";
import { event, on } from "../../../src/definition/events.ts";
import { crdt } from "../../../src/definition/kinds.ts";

export const producerKeys = ["a", "b"] as const;

type Burst = {
  readonly way: "send" | "event";
  readonly count: number;
  /** How long the handler of `consumer/stuck` hangs on these items. */
  readonly stuckMs: number;
};

type Item = {
  /** The producer's key and the way. Items of one stream are numbered from 1. */
  readonly stream: string;
  readonly number: number;
  readonly stuckUntil: number;
};

/** So short that a batch would have time to go on after a call has missed it. */
const deadlineMs = 60;

const producer = defineFunction({
  state: { send: crdt.counter(), event: crdt.counter() },
  eventsKept: 0,
  events: { made: event<Item>() },
  handlers: {
    burst(ctx, { way, count, stuckMs }: Burst): void {
      const stuckUntil = stuckMs > 0 ? ctx.now() + stuckMs : 0;
      for (let i = 0; i < count; i++) {
        ctx.state[way].add(1);
        const item = { stream: `${ctx.key} ${way}`, number: ctx.state[way].value, stuckUntil };
        if (way === "event") ctx.emit("made", item);
        else for (const target of [consumer, forkingConsumer]) ctx.send(target, "main").take(item);
      }
    },
  },
});

const consumer = defineConsumer("refuse");
const forkingConsumer = defineConsumer("serve");

export const flowFunctions = { producer, consumer, forkingConsumer };

function defineConsumer(whenSplit: "refuse" | "serve") {
  return defineFunction({
    whenSplit,
    deadlineMs,
    state: { taken: crdt.map(crdt.counter()), last: crdt.map<number>(), late: crdt.set<string>() },
    follows:
      whenSplit === "refuse" ? [on(producer.events.made, () => ["main", "stuck"], "take")] : [],
    handlers: {
      /** Every attempt draws its own outcome, so a refused call that runs again is noticed. */
      take(ctx, { stream, number, stuckUntil }: Item): Promise<void> | undefined {
        const { taken, last, late } = ctx.state;
        const previous = last.get(stream) ?? 0;
        if (number <= previous) late.add(`${stream} ${number} after ${previous}`);
        last.set(stream, number);
        taken.at(stream).add(1);
        const draw = ctx.random();
        const hangs = draw < 0.02 || (ctx.key === "stuck" && ctx.now() < stuckUntil);
        // A missed deadline is not final: the changes are undone, and the call is made again.
        if (hangs) return ctx.sleep(2 * deadlineMs);
        if (draw < 0.04) ctx.fail("failed_precondition", "declined");
        if (draw < 0.06) throw new Error("broken");
        return draw < 0.16 ? ctx.sleep(ctx.random() * deadlineMs) : undefined;
      },
    },
  });
}
