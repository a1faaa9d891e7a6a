/** Watches of a node's own handles, and of clients, in a test cluster: they are those of real clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";

const score = defineFunction({
  state: { points: crdt.counter() },
  handlers: {
    win(ctx) {
      ctx.state.points.add(1);
    },
  },
});
const functions = { score };
type Cluster = TestCluster<typeof functions>;

/** Wins once for each state that is seen, so often. */
async function follow(watched: AsyncIterable<{ points: number }>, cluster: Cluster, count: number) {
  const seen: number[] = [];
  for await (const { points } of watched) {
    seen.push(points);
    if (seen.length === count) break;
    await cluster.client.get("score", "game").win();
  }
  return seen;
}

test("handles of a node watch, wherever the key is led", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 4, seed: 5 });
  for (const [index, { id }] of cluster.nodes.entries()) {
    const node = cluster.node(id);
    const handle =
      index % 2 === 0 ? node.get("score", "game") : node.session().get("score", "game");
    const first = index * 2;
    assert.deepEqual(await follow(handle.watch(), cluster, 3), [first, first + 1, first + 2]);
  }
});

test("a watch of a node goes on when the primary dies, and ends when its own node leaves", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 4, seed: 5 });
  const primary = cluster.primaryOf("score", "game");
  const id = cluster.nodes.map((node) => node.id).find((other) => other !== primary)!;
  const watched = cluster.node(id).get("score", "game").watch()[Symbol.asyncIterator]();
  assert.deepEqual(await watched.next(), { value: { points: 0 }, done: false });
  cluster.crash(primary);
  await cluster.client.get("score", "game").win();
  assert.deepEqual(await watched.next(), { value: { points: 1 }, done: false });
  await cluster.leave(id);
  assert.deepEqual(await watched.next(), { value: undefined, done: true });
});

test("a watch of a node that is killed ends", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 5 });
  const handle = cluster.node("node-2").get("score", "game");
  const watched = handle.watch()[Symbol.asyncIterator]();
  await watched.next();
  cluster.crash("node-2");
  assert.deepEqual(await watched.next(), { value: undefined, done: true });
});

test("a signal ends a watch with `cancelled`, of a client and of a node", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 2, seed: 5 });
  for (const source of [cluster.client, cluster.node("node-1")]) {
    const leaving = new AbortController();
    const handle = source.get("score", "game").with({ signal: leaving.signal });
    const watch = async (): Promise<void> => {
      for await (const _ of handle.watch()) leaving.abort();
    };
    const isOurs = ({ code, message }: LatticeError): boolean =>
      code === "cancelled" && message === "score/game watch: its signal was aborted";
    await assert.rejects(watch(), isOurs);
    await assert.rejects(watch(), isOurs, "aborted before it began");
  }
});
