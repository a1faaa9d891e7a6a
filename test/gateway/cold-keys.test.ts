/** What operators are shown of packed and cold keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { slowReadRemarks } from "../../src/gateway/views/cold-reads.ts";
import { nodesOf } from "../../src/gateway/views/nodes.ts";
import { MetricsPage } from "../../src/gateway/metrics.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { storageRows } from "../../src/views/rows.ts";

const note = defineFunction({
  state: { text: crdt.register("") },
  handlers: { write: (ctx, text: string) => ctx.state.text.set(text) },
  queries: { length: (ctx) => ctx.state.text.value.length },
});
const functions = { note };

/** Starts a node with ten idle keys of 10 KiB. */
async function withNotes(coldKeys: boolean) {
  const options = { functions, seed: 1, hasDisks: true, coldKeys, buggify: { evictAlways: true } };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  for (let key = 0; key < 10; key++) {
    await time.settled(client.get("note", `n${key}`).write("x".repeat(10_240)));
  }
  await time.sleep(120_000);
  const node = cluster.running()[0]!;
  const row = async () => storageRows((await time.settled(nodesOf(node))).nodes)[0]!;
  return { time, client, node, row };
}

test("the table and the metrics count cold keys and their reads, and read none", async () => {
  const { time, client, node, row } = await withNotes(true);
  const readCount = node.figures().coldReads!.count;
  const shown = await row();
  const columns = ["awake keys", "packed keys", "cold keys", "cold MiB", "reads"];
  assert.deepEqual(
    columns.map((column) => shown[column]),
    [0, 0, 10, 0.1, readCount],
  );
  const { body } = await new MetricsPage().answer(node);
  assert.ok(typeof body === "string");
  assert.match(body, /^latticework_cold_keys 10$/m);
  assert.match(body, /^latticework_cold_bytes 10\d{4}$/m);
  assert.equal(await time.settled(client.get("note", "n3").length()), 10_240);
  assert.equal((await row())["reads"], readCount + 1);
});

test("without the option, idle keys count as memory, and cold keys have no columns", async () => {
  const shown = await (await withNotes(false)).row();
  assert.equal(shown["packed keys"], 10);
  assert.ok(Number(shown["memory MiB"]) >= 0.1);
  assert.equal(shown["cold keys"], undefined);
});

test("the doctor names only the nodes whose many recent reads were slow", () => {
  const remarks = slowReadRemarks([
    { node: "plain" },
    { node: "new", coldReads: { count: 3, totalMs: 90, recentMs: 30 } },
    { node: "recovered", coldReads: { count: 500, totalMs: 9_000, recentMs: 0.1 } },
    { node: "slow", coldReads: { count: 50_000, totalMs: 9_000, recentMs: 8 } },
  ]);
  assert.equal(remarks.length, 1);
  assert.match(remarks[0]!.what, /^slow takes 8 ms to read a cold key/);
});
