/** Pairs of keys for the upgrade tests, with a backlog of sends and events that the test lets through. */
import { crdt, defineFunction, event, on } from "latticework";

const deadlineMs = 200;

export const producer = defineFunction({
  whenSplit: "refuse",
  state: { count: crdt.counter() },
  events: { made: event<number>() },
  handlers: {
    /** Sends the permission, because a client's call could miss the consumer's short deadline. */
    allow(ctx, { keys, count }: { readonly keys: string[]; readonly count: number }): void {
      for (const key of keys) ctx.send(consumer, key).allow(count);
    },
    make(ctx, count: number): void {
      for (let i = 0; i < count; i++) {
        ctx.send(consumer, `${ctx.key} sends`).take(ctx.state.count.value);
        ctx.emit("made", ctx.state.count.value);
        ctx.state.count.add(1);
      }
    },
  },
});

export const consumer = defineFunction({
  whenSplit: "refuse",
  deadlineMs,
  state: { allowed: crdt.counter(), log: crdt.register<readonly number[]>([]) },
  follows: [on(producer.events.made, (_, key) => `${key} events`, "take")],
  handlers: {
    allow: (ctx, count: number) => ctx.state.allowed.add(count),
    /** Misses its deadline until the number is allowed, so that the call stays in its outbox. */
    async take(ctx, number: number) {
      await ctx.sleep(number < ctx.state.allowed.value ? 10 : 100 * deadlineMs);
      ctx.state.log.set([...ctx.state.log.value, number]);
    },
  },
  queries: { log: (ctx) => ctx.state.log.value },
});
