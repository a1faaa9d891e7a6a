/** New watches while one node is cut off from the others, and clients reach all nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { nodeInRole, roles } from "./node-in-role.ts";

const score = defineFunction({
  state: { points: crdt.counter() },
  handlers: { win: (ctx) => ctx.state.points.add(1) },
  queries: { points: (ctx) => ctx.state.points.value },
});

for (const role of roles) {
  test(`a new watch of a query finds the majority if the cut-off node was ${role}`, async () => {
    const nodes = role === "no owner" ? 4 : 3;
    await using cluster = await createTestCluster({ functions: { score }, nodes, partitions: 4 });
    await cluster.client.get("score", "a").win();
    await cluster.settled();
    const { alone, others } = nodeInRole(cluster, role);
    cluster.split([alone], others);
    await cluster.node(others[0]!).get("score", "a").win();
    await cluster.advance(30_000);
    // The call makes the node notice that it has no majority.
    await assert.rejects(cluster.node(alone).get("score", "a").with({ timeoutMs: 5_000 }).points());
    const firsts: unknown[] = [];
    // Each new client begins at a random node.
    for (let count = 0; count < 16; count++) {
      const client = count === 0 ? cluster.client : await cluster.connect();
      const values = client.get("score", "a").watch("points")[Symbol.asyncIterator]();
      void values.next().then(({ value }) => firsts.push(value));
    }
    await cluster.advance(5_000);
    assert.deepEqual(firsts, Array(16).fill(2));
  });
}
