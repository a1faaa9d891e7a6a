/** How calls of a node itself end before their answer: by their time, or by a signal. */
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const listenerCounts: number[] = [];

const bed = defineFunction({
  state: { naps: crdt.counter() },
  handlers: {
    async nap(ctx, ms: number) {
      ctx.state.naps.add(1);
      await ctx.sleep(ms);
    },
    /** Aborts the signal of its own caller. */
    stop(ctx) {
      ctx.state.naps.add(1);
      leaving.abort();
    },
  },
  queries: { naps: (ctx) => ctx.state.naps.value },
});

const guest = defineFunction({
  state: {},
  handlers: {
    ask: (ctx, key: string) => codeOf(ctx.get(bed, key).with(inTime).nap(1_500)),
    async look(ctx, keys: string[]) {
      const naps = keys.map((key) => ctx.get(bed, key).with({ signal: ctx.signal }).nap(1));
      listenerCounts.push(getEventListeners(ctx.signal, "abort").length);
      return (await Promise.all(naps)).length;
    },
  },
});

const functions = { bed, guest };
const inTime = { timeoutMs: 200 };
let leaving = new AbortController();

function errorOf(call: Promise<unknown>): Promise<LatticeError> {
  return call.then(
    () => assert.fail("it was answered"),
    (error: unknown) => error as LatticeError,
  );
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  return (await errorOf(call)).code;
}

test("a call whose time is over says so, whoever made it and wherever it runs", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 3 });
  const primary = cluster.primaryOf("bed", "a");
  for (const { id } of cluster.nodes) {
    const node = cluster.node(id);
    for (const source of [node, node.session()]) {
      const { code, indeterminate } = await errorOf(source.get("bed", "a").with(inTime).nap(1_500));
      assert.equal(code, "deadline_exceeded", id);
      if (id === primary) assert.equal(indeterminate, false, "its own turn was cut off");
    }
  }
  assert.equal(await cluster.client.get("guest", "b").ask("a"), "deadline_exceeded");
  assert.equal(await cluster.client.get("bed", "a").naps(), 0);
});

test("a signal ends a call of a node with `cancelled`, and one that is aborted begins none", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1, seed: 3 });
  const handle = cluster.node("node-1").get("bed", "a");
  leaving = new AbortController();
  const { signal } = leaving;
  const nap = errorOf(handle.with({ signal }).nap(1_500));
  leaving.abort();
  const cutOff = await nap;
  assert.deepEqual([cutOff.code, cutOff.indeterminate], ["cancelled", false]);
  const unsent = await errorOf(handle.with({ signal }).nap(0));
  assert.deepEqual([unsent.code, unsent.indeterminate], ["cancelled", false]);
  assert.equal(await handle.naps(), 0);
});

test("a call that aborts its own signal has taken effect", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1, seed: 3 });
  const handle = cluster.node("node-1").get("bed", "a");
  leaving = new AbortController();
  await handle.with({ signal: leaving.signal }).stop();
  assert.equal(await handle.naps(), 1);
});

test("what a handler asks with one signal shares a listener", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1, seed: 3 });
  const keys = Array.from({ length: 12 }, (_, n) => `bed ${n}`);
  assert.equal(await cluster.client.get("guest", "a").look(keys), 12);
  assert.deepEqual(listenerCounts, [1]);
});
