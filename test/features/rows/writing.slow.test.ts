/** Writing rows through a node: failed turns, transactions and migration. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const state = { rows: crdt.table<string>(), list: crdt.list<string>() };

const log = defineFunction({
  state,
  handlers: {
    put: (ctx, key: number) => ctx.state.rows.set(key, "row"),
    push: (ctx) => ctx.state.list.push("x".repeat(1_000_000)),
    putLater: (ctx, key: number): void => void ctx.schedule("put", { inMs: 1 }, key),
    async clearAndFail(ctx) {
      ctx.state.rows.clear();
      await Promise.resolve();
      ctx.state.rows.set(9, "row");
      ctx.fail("not_found", "changed my mind");
    },
  },
  queries: {
    rowKeys: (ctx) => ctx.state.rows.range().map(([key]) => key),
  },
});
const strict = defineFunction({
  state,
  handlers: {},
  queries: { size: (ctx) => ctx.state.rows.size },
});
const writer = defineFunction({
  state: {},
  handlers: {
    send: (ctx, key: number) => ctx.send(log, "k").put(key),
    transact(ctx, lengths: number[]) {
      const { rows } = ctx.transact(strict, "{t}").state;
      for (const length of lengths) rows.set(length, "x".repeat(length));
    },
  },
});

async function begin() {
  const functions = { log, strict, writer };
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    hasDisks: true,
  });
  cluster.start("a", { join: [] });
  await cluster.time.sleep(1_000);
  const node = () => cluster.running()[0]!;
  return {
    cluster,
    node,
    run: <T>(call: Promise<T>) => cluster.time.settled(call),
    key: () => node().get<typeof log>("log", "k"),
    other: node().get<typeof writer>("writer", "{t}"),
    /** Restarts with a version that copies the list into the table. */
    deploy: async (keyOf: (index: number, size: number) => number) => {
      const next = defineFunction({
        version: 2,
        state,
        migrate({ rows, list }) {
          list.toArray().forEach((item, index) => rows.set(keyOf(index, rows.size), item));
        },
        handlers: { touch: (ctx) => ctx.state.rows.size },
        queries: { size: (ctx) => ctx.state.rows.size },
      });
      await cluster.time.sleep(5_000);
      cluster.crash("a");
      cluster.start("a", { join: [], functions: { log: next } });
      await cluster.time.sleep(30_000);
      return node().get<typeof next>("log", "k");
    },
  };
}

test("a turn or transaction that fails leaves the rows as they were", async () => {
  const { run, key, other, node } = await begin();
  await run(key().put(1));
  await assert.rejects(run(key().clearAndFail()), { code: "not_found" });
  assert.deepEqual(await run(key().rowKeys()), [1]);
  await run(other.transact([1, 2]));
  await assert.rejects(run(other.transact([3, 2_000_000])), { code: "too_large" });
  assert.equal(await run(node().get<typeof strict>("strict", "{t}").size()), 2);
});

test("migrate copies a full list into a table", async () => {
  const { run, key, deploy } = await begin();
  for (let count = 0; count < 4; count++) await run(key().push());
  await assert.rejects(run(key().push()), { code: "too_large", message: /crdt\.table\(\)/ });
  const appending = await deploy((_, size) => size);
  await assert.rejects(run(appending.touch()), /same key in every run/);
  const copying = await deploy((index) => index);
  assert.equal(await run(copying.size()), 4);
  assert.equal(await run(copying.touch()), 4);
});
