/**
 * The functions of the backup `busy-pairs`, which 0.2.0 took of three nodes under load. Its outboxes
 * hold calls that were waiting, and calls that their targets had already taken. Never edit
 * this file, nor the backup.
 */
import { crdt, defineFunction, event, on } from "latticework";

const writer = defineFunction({
  state: { count: crdt.counter() },
  eventsKept: 0,
  events: { wrote: event<number>() },
  handlers: {
    write(ctx, count: number): void {
      for (let i = 0; i < count; i++) {
        ctx.state.count.add(1);
        ctx.send(reader, `${ctx.key} sends`).read(ctx.state.count.value);
        ctx.emit("wrote", ctx.state.count.value);
      }
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

const reader = defineFunction({
  state: { log: crdt.register<readonly number[]>([]) },
  follows: [on(writer.events.wrote, (_, key) => `${key} events`, "read")],
  handlers: {
    read(ctx, number: number) {
      if (number % 3 === 0) ctx.fail("failed_precondition", "every third is refused");
      ctx.state.log.set([...ctx.state.log.value, number]);
    },
  },
  queries: { log: (ctx) => ctx.state.log.value },
});

export const functions = { writer, reader };
