import { crdt, defineFunction } from "latticework";

const log = defineFunction({
  state: { entries: crdt.list<string>(), body: crdt.text() },
  documents: { read: true, write: true, compactAfterMs: 1 },
  handlers: {
    add({ state: { entries }, fail }, entry: string) {
      if (entry === "bad") fail("invalid_argument", "not that", { entry });
      entries.push(entry);
      return entries.length;
    },
    sign({ state: { entries }, caller }, entry: string) {
      entries.push(`${entry} as ${caller.principal}`);
    },
    join: (ctx) => ctx.whileConnected("churn"),
    churn({ state: { body } }) {
      for (let n = 0; n < 3_000; n++) body.insert(0, "x");
      body.delete(0, 3_000);
    },
  },
  queries: {
    entries: ({ state }) => state.entries.toArray().join(),
    body: ({ state }) => state.body.toString(),
  },
});

export const functions = { log };
export type Functions = typeof functions;
