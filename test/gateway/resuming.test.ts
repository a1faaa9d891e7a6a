/** Libraries for server-sent events resume every kind of stream after a broken connection. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { describe, test } from "node:test";
import { EventSource } from "eventsource";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { crdt, defineFunction, event } from "../../src/entry/main.ts";
import { startNode } from "../../src/entry/node.ts";
import { listen } from "./support/listen.ts";

const require = createRequire(import.meta.url);
// The package has no types.
const { EventSourcePolyfill } = require("event-source-polyfill") as {
  EventSourcePolyfill: typeof EventSource;
};

const tally = defineFunction({
  watchState: true,
  state: { n: crdt.counter() },
  events: { added: event<number>() },
  handlers: {
    add(ctx) {
      ctx.state.n.add(1);
      ctx.emit("added", ctx.state.n.value);
    },
  },
  queries: { times: ({ state }, factor: number) => state.n.value * factor },
});

const streams = [
  { path: "", first: "message", expected: [1, 2, 3] },
  { path: "/times?input=10", first: "message", expected: [10, 20, 30] },
  { path: "/events", first: "message", expected: [1, 2, 3] },
  { path: "/events?after=now", first: "position", expected: [2, 3] },
];

describe("a reader misses nothing and gets nothing twice", { concurrency: true }, () => {
  for (const [library, Source] of Object.entries({ EventSource, EventSourcePolyfill })) {
    for (const { path, first, expected } of streams) {
      test(`${library} on /fn/tally/a${path}`, async (t) => {
        const options = { listen: { port: 0 }, partitions: 16, logger: "silent" } as const;
        const node = await startNode({ ...options, functions: { tally } });
        t.after(() => node.leave());
        const server = createServer();
        node.attach(server);
        using application = await listen(server);
        const add = () => node.get("tally", "a").add();
        await add();

        const source = new Source(`${application.url}/lattice/fn/tally/a${path}`);
        using _ = { [Symbol.dispose]: () => source.close() };
        const next = (type: string) =>
          new Promise((resolve) => source.addEventListener(type, resolve));
        const seen: unknown[] = [];
        source.addEventListener("message", ({ data }) => {
          const value = JSON.parse(data as string) as { n?: number; data?: number };
          seen.push(value.n ?? value.data ?? value);
        });
        await next(first);

        server.closeAllConnections();
        await add();
        await until("the missed change arrives", patienceMs, () => seen.includes(expected.at(-2)));
        server.closeAllConnections();
        await next("open");
        await add();
        await until("the next change arrives", patienceMs, () => seen.includes(expected.at(-1)));
        assert.deepEqual(seen, expected);
      });
    }
  }
});

test("a parser that reads only the data lines finds the shape of an event in a position", async (t) => {
  const options = { listen: { port: 0 }, partitions: 16, logger: "silent" } as const;
  const node = await startNode({ ...options, functions: { tally } });
  t.after(() => node.leave());
  const url = `${node.address.replace("ws:", "http:")}/fn/tally/a/events`;
  const { body } = await fetch(url, { headers: { accept: "text/event-stream" } });
  let text = "";
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (/^data: .*\n/m.test(text)) break;
  }
  const [, cursor, data] = /^id: (.*)\nevent: position\ndata: (.*)/m.exec(text)!;
  const { at, ...rest } = JSON.parse(data!) as { at: unknown };
  assert.deepEqual([typeof at, rest], ["number", { type: "(position)", data: {}, cursor }]);
});
