/** `ctx.whileConnected` in whole clusters. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";

const room = defineFunction({
  state: { left: crdt.map(crdt.counter()) },
  handlers: {
    join: (ctx, name: string) => ctx.whileConnected("leave", name, { graceMs: 4_000 }),
    crowd(ctx, count: number) {
      for (let name = 0; name < count; name++) ctx.whileConnected("leave", String(name));
      ctx.schedule("leave", { inMs: 60_000 }, "host");
    },
    cancel: (ctx, id: string) => ctx.cancelTimer(id),
    leave: ({ state }, name: string) => state.left.at(name).add(1),
  },
  queries: { left: ({ state }) => Object.fromEntries(state.left.entries()) },
});
const porter = defineFunction({
  state: { outcome: crdt.register("") },
  handlers: {
    async admit(ctx) {
      const joining = ctx.get(room, "r").join("ann");
      const outcome = await joining.then(
        () => "joined",
        (error: unknown) => (error as LatticeError).code,
      );
      ctx.state.outcome.set(outcome);
    },
    admitSoon: (ctx) => ctx.schedule("admit", { inMs: 100 }),
  },
  queries: { outcome: ({ state }) => state.outcome.value },
});
const functions = { room, porter };

async function leftAfter(cluster: TestCluster<typeof functions>, ms: number): Promise<object> {
  await cluster.advance(ms);
  return cluster.client.get("room", "r").left();
}

describe("ctx.whileConnected", () => {
  it("runs its handler once, the time of grace after the client has gone, unless cancelled", async () => {
    await using cluster = await createTestCluster({ functions });
    const client = await cluster.connect();
    const handle = client.get("room", "r");
    assert.equal(await handle.join("ann"), await handle.join("ann"));
    await handle.cancel(await handle.join("bob"));
    await cluster.client.get("room", "r").join("cy");
    await cluster.settled();
    assert.deepEqual(await leftAfter(cluster, 60_000), {});
    await client.close();
    assert.deepEqual(await leftAfter(cluster, 3_900), {});
    assert.deepEqual(await leftAfter(cluster, 3_000), { ann: 1 });
    assert.deepEqual(await leftAfter(cluster, 30_000), { ann: 1 });
  });

  it("outlasts the primary, and the node of the client", async () => {
    await using cluster = await createTestCluster({ functions });
    const client = await cluster.connect({ direct: false });
    await client.get("room", "r").join("ann");
    for (const { id } of cluster.nodes) {
      cluster.crash(id);
      assert.deepEqual(await leftAfter(cluster, 15_000), {});
      await cluster.restart(id);
      await cluster.settled();
    }
    await client.close();
    cluster.crash(cluster.primaryOf("room", "r"));
    assert.deepEqual(await leftAfter(cluster, 15_000), { ann: 1 });
  });

  it("notices a connection that has died without a word, but takes no pause of its own for that", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    await (await cluster.connect()).get("room", "r").join("ann");
    cluster.pause("node-1");
    await cluster.advance(8_000);
    cluster.resume("node-1");
    assert.deepEqual(await leftAfter(cluster, 10_000), {});
    cluster.network.split(["node-1"], ["client-2"]);
    assert.deepEqual(await leftAfter(cluster, 7_000), { ann: 1 });
  });

  it("takes a node that calls for connected while it runs", async () => {
    await using cluster = await createTestCluster({ functions });
    const id = cluster.ownersOf("room", "r")[1]!;
    await cluster.node(id).get("room", "r").join("server");
    assert.deepEqual(await leftAfter(cluster, 15_000), {});
    cluster.crash(id);
    assert.deepEqual(await leftAfter(cluster, 15_000), { server: 1 });
  });

  it("is refused behind ctx.get, too, if a timer or an unprotected call asks", async () => {
    await using cluster = await createTestCluster({ functions });
    const porterOf = (key: string) => cluster.client.get("porter", key);
    await porterOf("client").admit();
    await porterOf("timer").admitSoon();
    await (await cluster.connect({ protection: false })).get("porter", "unprotected").admit();
    await cluster.advance(1_000);
    assert.equal(await porterOf("client").outcome(), "joined");
    assert.equal(await porterOf("timer").outcome(), "failed_precondition");
    assert.equal(await porterOf("unprotected").outcome(), "failed_precondition");
  });

  it("holds 4,096 clients beside the timers, and refuses a call that names none", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const handle = cluster.client.get("room", "r");
    await handle.crowd(4_096);
    await assert.rejects(handle.with({ timeoutMs: 200 }).join("ann"), { code: "overloaded" });
    const keyed = handle.with({ idempotencyKey: "k" });
    await assert.rejects(keyed.join("ann"), {
      code: "failed_precondition",
      message: /`offline`.*\.with\(\{ timeoutMs \}\)/,
    });
  });
});
