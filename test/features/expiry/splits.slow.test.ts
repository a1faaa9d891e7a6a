/** A node without a majority does not replace an expired state that still has work to end. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal, type TaskEnd } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const lifeMs = 30_000;

const log = defineFunction({
  state: { lines: crdt.register<string[]>([]) },
  handlers: { add: (ctx, line: string) => ctx.state.lines.set([...ctx.state.lines.value, line]) },
  queries: { lines: (ctx) => ctx.state.lines.value },
});

const hold = defineFunction({
  whenSplit: "serve",
  state: { items: crdt.counter() },
  handlers: {
    add: (ctx, count: number) => ctx.state.items.add(count),
    begin: (ctx) => ctx.expireIn(lifeMs),
  },
  queries: { items: (ctx) => ctx.state.items.value },
  onExpire(ctx) {
    ctx.send(log, "all").add(`expired with ${ctx.state.items.value}`);
  },
});

const cart = defineFunction({
  whenSplit: "serve",
  state: { items: crdt.counter() },
  tasks: { checkout: (task) => task.waitFor("packed") },
  handlers: {
    add: (ctx, count: number) => ctx.state.items.add(count),
    begin(ctx, work: string) {
      ctx.expireIn(lifeMs);
      if (work === "task") ctx.start("checkout", null, { id: "order", onEnd: "ended" });
      else if (work === "timer") ctx.schedule("ring", { inMs: lifeMs - 1_000 });
      else ctx.schedule("ring", { every: 2 * lifeMs });
    },
    keep: (ctx) => ctx.expireIn(Infinity),
    pack: (ctx) => ctx.notify("order", "packed"),
    ended: internal((ctx, { status }: TaskEnd) => {
      ctx.send(log, "all").add(`${status} with ${ctx.state.items.value}`);
    }),
    ring: (ctx) => ctx.send(log, "all").add(`rang with ${ctx.state.items.value}`),
  },
  queries: { items: (ctx) => ctx.state.items.value },
});

/** Opens a cluster with a key that holds 2 items, has the given work, and expires after `lifeMs`. */
async function open(work: string) {
  const functions = { log, hold, cart };
  const cluster = await createTestCluster({ functions, nodes: 3, seed: 1, partitions: 1 });
  const name = work === "onExpire" ? "hold" : "cart";
  const ids = cluster.nodes.map(({ id }) => id);
  const alone = cluster.primaryOf(name, "a");
  const node = cluster.node(alone);
  const key = name === "hold" ? node.get("hold", "a") : node.get("cart", "a");
  await key.add(2);
  await (name === "hold" ? node.get("hold", "a").begin() : node.get("cart", "a").begin(work));
  await cluster.advance(1_000);
  return {
    cluster,
    key,
    other: cluster.node(ids.find((id) => id !== alone)!),
    keyOnEachNode: ids.map((id) => cluster.node(id).get(name, "a")),
    cutOff: () =>
      cluster.split(
        [alone],
        ids.filter((id) => id !== alone),
      ),
    splitAll: () => cluster.split(...ids.map((id) => [id])),
    /** A write makes the node notice that it has no majority. */
    notice: () => node.get("cart", "b").with({ timeoutMs: 20_000 }).add(1),
    async heal() {
      cluster.heal();
      await cluster.advance(120_000);
    },
    lines: () => node.get("log", "all").lines(),
    failed: () => cluster.nodes.flatMap(({ id }) => cluster.node(id).failedSends({})).length,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

const refusal = { code: "unavailable", message: /has expired/ };

for (const [work, split, lines, failedCount] of [
  ["onExpire", "splitAll", ["expired with 2"], 0],
  ["onExpire", "cutOff", ["expired with 2"], 0],
  ["task", "splitAll", ["cancelled with 2"], 0],
  ["task", "cutOff", ["cancelled with 2"], 0],
  ["timer", "splitAll", [], 1],
  ["timer", "cutOff", ["rang with 2"], 0],
] as const) {
  const sides = split === "cutOff" ? "with a majority elsewhere" : "without any majority";
  test(`a key's ${work} ends once if the key expires in a split ${sides}`, async () => {
    await using stage = await open(work);
    stage[split]();
    await stage.notice();
    await stage.cluster.advance(lifeMs + 1_000);
    assert.equal(await stage.key.items(), 0);
    // Any of the nodes that are alone may be the next primary.
    const keys = split === "cutOff" ? [stage.key] : stage.keyOnEachNode;
    const calls = keys.map((key) => key.add(7));
    await Promise.allSettled(calls);
    await stage.heal();
    assert.deepEqual([await stage.lines(), stage.failed()], [lines, failedCount]);
    for (const call of calls) await assert.rejects(call, refusal);
    await stage.key.add(5);
    assert.equal(await stage.key.items(), 5);
  });
}

test("a task goes on if the majority keeps a key that has expired for a cut-off node", async () => {
  await using stage = await open("task");
  const kept = stage.other.get("cart", "a");
  stage.cutOff();
  await stage.notice();
  await kept.keep();
  await stage.cluster.advance(lifeMs);
  await Promise.allSettled([stage.key.add(7)]);
  await stage.heal();
  assert.equal(await kept.pack(), true);
  await stage.cluster.advance(1_000);
  assert.deepEqual(await stage.lines(), ["done with 2"]);
});

test("a write to an expired key outlasts the majority's note that the key has expired", async () => {
  await using stage = await open("repeating timer");
  stage.cutOff();
  await stage.notice();
  await stage.cluster.advance(120_000);
  await stage.key.add(7);
  await stage.heal();
  assert.equal(await stage.key.items(), 7);
});

for (const work of ["onExpire", "task", "repeating timer"]) {
  test(`an expired key whose ${work} needs no more attention is served in a split`, async () => {
    await using stage = await open(work);
    if (work !== "repeating timer") await stage.cluster.advance(120_000);
    stage.splitAll();
    await stage.cluster.advance(lifeMs + 1_000);
    await stage.key.add(7);
    await stage.heal();
    assert.equal(await stage.key.items(), 7);
  });
}
