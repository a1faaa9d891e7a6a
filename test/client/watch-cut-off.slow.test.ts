/** All that a client can watch, while one node is cut off from the others, and clients reach all nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/entry/client.ts";
import { crdt, defineFunction, event } from "../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../src/entry/testing.ts";
import { nodeInRole, roles } from "./node-in-role.ts";

const score = defineFunction({
  state: { points: crdt.counter(), marks: crdt.text(), wins: crdt.table<number>() },
  index: { points: (state) => state.points.value },
  events: { won: event<number>() },
  documents: { read: true, write: true },
  handlers: {
    win({ state, emit }) {
      state.points.add(1);
      state.marks.insert(0, "x");
      state.wins.set(state.points.value, 1);
      emit("won", state.points.value);
    },
  },
  queries: { rows: ({ state }) => state.wins.size },
});
const board = defineFunction({
  queries: { rows: (ctx): Promise<number> => ctx.get(score, "a").rows() },
});
const functions = { score, board };
type Functions = typeof functions;

async function first<T>(values: AsyncIterable<T>): Promise<T> {
  for await (const value of values) return value;
  throw new Error("the watch has ended");
}

/** Each resolves with the number of wins that a new watch shows. */
const readers: Record<string, (client: Client<Functions>) => Promise<unknown>> = {
  state: async (client) => (await first(client.get("score", "a").watch())).points,
  rows: (client) => first(client.get("score", "a").watch("rows")),
  stateless: (client) => first(client.get("board", "a").watch("rows")),
  search: async (client) => (await first(client.find("score", {}).watch()))[0]?.values.points,
  document: async (client) => (await client.open("score", "a")).state.marks.length,
  async events(client) {
    for await (const { data } of client.get("score", "a").events()) if (data === 2) return data;
    return undefined;
  },
};

/** Wins once, and returns the node with a role, and a function that cuts it off and wins again. */
async function prepare(cluster: TestCluster<Functions>, role: (typeof roles)[number]) {
  await cluster.client.get("score", "a").win();
  await cluster.settled();
  const { alone, others } = nodeInRole(cluster, role);
  const cutOff = async (): Promise<void> => {
    cluster.split([alone], others);
    await cluster.node(others[0]!).get("score", "a").with({ timeoutMs: 30_000 }).win();
  };
  return { alone, cutOff };
}

const start = (role: string) =>
  createTestCluster({ functions, nodes: role === "no owner" ? 4 : 3, partitions: 4 });

/** Each client begins at a random node. */
async function connectMany(cluster: TestCluster<Functions>, direct: boolean) {
  const clients: Client<Functions>[] = [];
  while (clients.length < 10) clients.push(await cluster.connect({ direct }));
  return clients;
}

for (const role of roles) {
  for (const direct of [true, false]) {
    const where = `the cut-off node was ${role}, with direct: ${direct}`;

    for (const afterMs of [0, 30_000]) {
      test(`new watches are current ${afterMs} ms after a change if ${where}`, async () => {
        await using cluster = await start(role);
        const { alone, cutOff } = await prepare(cluster, role);
        const early = await connectMany(cluster, direct);
        await cutOff();
        if (afterMs > 0) {
          await cluster.advance(afterMs);
          // The call makes the node notice that it has no majority.
          const there = cluster.node(alone).get("score", "a");
          await assert.rejects(there.with({ timeoutMs: 5_000 }).rows());
        }
        const clients = afterMs > 0 ? await connectMany(cluster, direct) : early;
        const seen = Object.entries(readers).map(([name, read]) => {
          const values: unknown[] = clients.map(() => "nothing");
          for (const [at, client] of clients.entries())
            void read(client).then(
              (value) => (values[at] = value),
              (error: unknown) => (values[at] = String(error)),
            );
          return [name, values] as const;
        });
        await cluster.advance(90_000);
        const wrong = seen.flatMap(([name, values]) =>
          [...new Set(values)].filter((value) => value !== 2).map((value) => [name, value]),
        );
        assert.equal(JSON.stringify(wrong), "[]");
      });
    }

    test(`running watches of a state move to the majority if ${where}`, async () => {
      await using cluster = await start(role);
      const { cutOff } = await prepare(cluster, role);
      const seen: number[] = [];
      for (const [at, client] of (await connectMany(cluster, direct)).entries())
        void (async () => {
          for await (const { points } of client.get("score", "a").watch()) seen[at] = points;
        })();
      await cluster.advance(100);
      await cutOff();
      await cluster.advance(30_000);
      assert.deepEqual(seen, Array(10).fill(2));
    });
  }
}

test('a cut-off node shows its state to a watch with readFrom: "any"', async () => {
  await using cluster = await start("the primary");
  const { alone, cutOff } = await prepare(cluster, "the primary");
  await cutOff();
  await cluster.advance(30_000);
  const there = cluster.node(alone).get("score", "a");
  let points: number | undefined;
  void first(there.with({ readFrom: "any" }).watch()).then((state) => (points = state.points));
  await cluster.advance(5_000);
  assert.equal(points, 1);
});
