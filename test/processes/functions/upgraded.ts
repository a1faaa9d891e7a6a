/** The start file of the upgrade tests, for all releases. Every call leaves a trace by a send and a timer. */
import { crdt, defineFunction } from "latticework";

const total = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

const tally = defineFunction({
  // A cluster of two has no majority while a node restarts, which takes long on a busy machine.
  deadlineMs: 120_000,
  whenSplit: "refuse",
  state: { calls: crdt.counter(), rings: crdt.counter() },
  handlers: {
    add(ctx) {
      ctx.state.calls.add(1);
      ctx.send(total, "sent").add();
      ctx.schedule("ring", { inMs: 500 });
    },
    ring: (ctx) => ctx.state.rings.add(1),
  },
  queries: { counts: ({ state }) => ({ calls: state.calls.value, rings: state.rings.value }) },
});

const note = defineFunction({
  state: { body: crdt.text() },
  documents: { read: true, write: true },
  handlers: { clear: (ctx) => ctx.delete() },
  queries: { body: (ctx) => ctx.state.body.toString() },
});

export const functions = { tally, total, note };
