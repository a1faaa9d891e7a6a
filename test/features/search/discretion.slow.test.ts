/** What the searches of functions return is safe to pass on: cursors, left-out keys and errors. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { searcherOf } from "../../../src/client/searcher.ts";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import { KeyRing } from "../../../src/features/search/cursor-keys/key-ring.ts";
import { secretsName } from "../../../src/features/search/cursor-keys/key-store.ts";
import { spanOf } from "../../../src/model/cursor-span.ts";
import { collect } from "../../support/collect.ts";
import { openBank, prod } from "../bucket/bank.ts";

/** Whether the query `read` needs the gate. */
let isBusy = false;

const order = defineFunction({
  state: { cents: crdt.register(0) },
  index: {
    // A debt is a text, which a range of numbers cannot search.
    cents: ({ cents }) => (cents.value < 0 ? String(cents.value) : cents.value) as number,
  },
  handlers: { set: (ctx, cents: number) => ctx.state.cents.set(cents) },
  queries: { read: (ctx): Promise<null> | null => (isBusy ? ctx.get(gate, "g").pass() : null) },
});
const gate = defineFunction({
  state: {},
  handlers: {},
  queries: { pass: () => null },
});

const small = { cents: { lt: 10 } };

type Paging = { readonly cursor?: string | undefined; readonly prefix?: string };
const shop = defineFunction({
  handlers: {},
  queries: {
    page: async (ctx, { cursor, prefix = "" }: Paging) =>
      ctx.find(order, {}, { order: "cents", limit: 1, prefix }).page({ cursor }),
    read: async (ctx, prefix: string) =>
      ctx.find(order, {}, { prefix, timeoutMs: 3_000 }).page({ query: "read" }),
    async leftOut(ctx) {
      const matches = ctx.find(order, small, { partial: true });
      await collect(matches);
      return [
        matches.leftOut,
        (await matches.page()).leftOut,
        (await ctx.total(order, { where: small, partial: true })).leftOut,
      ];
    },
  },
});
const report = defineFunction({
  state: {},
  tasks: {
    run: (task) =>
      task.step("page", async (step) =>
        step.find(order, small, { limit: 1, partial: true }).page(),
      ),
  },
  handlers: { start: (ctx) => ctx.start("run") },
});
const refund = defineFunction({
  state: { cents: crdt.register(0) },
  index: { cents: ({ cents }) => cents.value },
  handlers: { set: (ctx, cents: number) => ctx.state.cents.set(cents) },
});
type Ranking = Paging & { readonly ofRefunds?: boolean; readonly descending?: boolean };
const auction = defineFunction({
  queries: {
    page: async (ctx, { cursor, ofRefunds, descending }: Ranking) =>
      ctx
        .find(ofRefunds ? refund : order, {}, { order: "cents", limit: 1, descending })
        .page({ cursor }),
  },
});
const functions = { order, gate, shop, report, refund, auction };

const three = ["a", "b", "c"];
const keys = ["ann", "bob@example.com", "cy"];
const keysOf = ({ items }: { items: readonly { key: string }[] }) => items.map(({ key }) => key);
const bytesOf = (cursor: string): string =>
  [0, 1, 2, 3].map((at) => Buffer.from(cursor.slice(at), "base64url").toString("latin1")).join();

/** Nodes with three orders. They have a bucket only if asked. */
async function started(
  ids: readonly string[],
  { hasBucket = false, ...options }: Parameters<typeof openBank>[0] & { hasBucket?: boolean } = {},
) {
  const bank = await openBank(options, functions);
  const start = (some: readonly string[], more = {}) =>
    bank.start(some, { ...(!hasBucket && { bucket: undefined }), ...more });
  await start(ids);
  const run = <T>(work: Promise<T>): Promise<T> => bank.time.settled(work);
  const shopAt = (id?: string) => bank.node(id).get<typeof shop>("shop", "s");
  async function fill(prefix = ""): Promise<void> {
    for (const [at, key] of keys.entries())
      await run(
        bank
          .node()
          .get<typeof order>("order", prefix + key)
          .set(4_711 + at),
      );
  }
  return {
    ...bank,
    kill: (some: readonly string[]) => bank.kill(some),
    assertNoDefects: () => bank.assertNoDefects(),
    start,
    run,
    fill,
    shopAt,
    page: (paging: Paging = {}, id?: string) => run(shopAt(id).page(paging)),
    partitionOf: (name: string) => bank.node().parts.partitions.partitionOf(name),
  };
}

test("functions and tasks learn how many keys are left out, and clients which of theirs", async () => {
  const grants = [{ may: "list", keys: "ann/" }] as const;
  await using cluster = await createTestCluster({ functions, auth: () => ({ id: "ann", grants }) });
  const { client } = cluster;
  const orders = { "ann/1": 1, "ann/2": 2, "ann/3": -1, "bob/1": -1 };
  for (const [key, cents] of Object.entries(orders)) await client.get("order", key).set(cents);
  const counted = { count: 2, examples: [] };
  assert.deepEqual(await client.get("shop", "s").leftOut(), [counted, counted, counted]);
  const id = await client.get("report", "r").start();
  const { result } = await cluster.taskEnd<{ leftOut: unknown; cursor: string }>("report", "r", id);
  assert.deepEqual(result!.leftOut, counted);
  assert.doesNotMatch(bytesOf(result!.cursor), /ann/);
  for (const operator of [client, cluster.node("node-1")])
    assert.equal(
      (await operator.total("order", { where: small, partial: true })).leftOut?.examples.length,
      2,
    );
  const ann = await cluster.connect({ auth: "ann" });
  const options = { prefix: "ann/", partial: true };
  const own = { count: 1, examples: [{ key: "ann/3", reason: "type", name: "cents" }] };
  assert.deepEqual((await ann.total("order", { where: small, ...options })).leftOut, own);
  assert.deepEqual((await ann.find("order", small, options).page()).leftOut, own);
});

test("cursors show neither key, value nor length, and are equal on all nodes", async () => {
  const { fill, page, run, shopAt, assertNoDefects } = await started(three);
  await fill();
  const firsts = await run(Promise.all(three.map((id) => shopAt(id).page({}))));
  assert.equal(new Set(firsts.map(({ cursor }) => cursor)).size, 1);
  const first = firsts[0]!.cursor!;
  const second = await page({ cursor: first }, "b");
  assert.deepEqual(keysOf(second), [keys[1]]);
  assert.match(second.cursor!, /^[\w-]+$/);
  assert.doesNotMatch(bytesOf(second.cursor!), /bob|example|471|cents/);
  assert.equal(second.cursor!.length, first.length);
  const span = await page({ cursor: spanOf(first, second.cursor!) }, "c");
  assert.deepEqual([keysOf(span), span.cursor], [[keys[1]], undefined]);
  // A span that has outgrown its room is split where a plain page ends.
  assert.equal((await page({ cursor: spanOf("", "") }, "c")).cursor, first);
  assertNoDefects();
});

test("a function takes only encrypted cursors of the same function and order", async () => {
  const { fill, run, node, page: otherPage } = await started(three);
  await fill();
  for (const key of ["x", "y"]) await run(node().get<typeof refund>("refund", key).set(1));
  const page = (ranking: Ranking, id?: string) =>
    run(node(id).get<typeof auction>("auction", "lot").page(ranking));
  const first = (await page({})).cursor!;
  const second = await page({ cursor: first }, "b");
  assert.deepEqual(keysOf(second), [keys[1]]);
  assert.deepEqual(keysOf(await page({ cursor: spanOf(first, second.cursor!) }, "c")), [keys[1]]);
  assert.deepEqual(keysOf(await otherPage({ cursor: first })), [keys[1]]);
  const forged = Buffer.from('["cents",false,"",4712,"order"]').toString("base64url");
  const ofRefunds = (await page({ ofRefunds: true })).cursor;
  const ofOtherOrder = (await page({ descending: true })).cursor;
  for (const cursor of [forged, spanOf(first, forged), spanOf(forged, ""), ofRefunds, ofOtherOrder])
    await assert.rejects(page({ cursor }), { code: "invalid_argument", message: /earlier page/ });
});

test("a node takes plain and encrypted cursors, and a function also those that 0.8.0 has encrypted", async (t) => {
  const { fill, page, run, node } = await started(["a"]);
  await fill();
  const own = searcherOf<typeof functions>(node().searches);
  const found = own.find("order", {}, { order: "cents", limit: 1 });
  const ofRelease = Buffer.from('["cents",false,"ann",4711]').toString("base64url");
  assert.equal((await run(found.page().then())).cursor, ofRelease);
  const { mock } = t.mock.method(KeyRing.prototype, "seal");
  await page();
  const nameless = await run((mock.calls[0]!.this as KeyRing).seal(ofRelease));
  const second = await page({ cursor: nameless });
  assert.deepEqual(keysOf(second), [keys[1]]);
  assert.deepEqual(keysOf(await run(found.page({ cursor: second.cursor }).then())), [keys[2]]);
  assert.deepEqual(keysOf(await page({ cursor: spanOf(nameless, second.cursor!) })), [keys[1]]);
});

test("a cursor of another cluster, or a damaged one, is refused as the caller's mistake", async () => {
  const options = { exposeErrors: false };
  const [own, twin, other] = [
    await started(three, options),
    await started(three, options),
    await started(["a"], { seed: 2 }),
  ];
  for (const { fill } of [own, twin, other]) await fill();
  const foreign = (await other.page()).cursor!;
  const refusal = { code: "invalid_argument", message: /of this cluster.*damaged or from another/ };
  for (const site of [own, twin]) await assert.rejects(site.page({ cursor: foreign }), refusal);
  const cursor = (await own.page()).cursor!;
  assert.equal((await twin.page()).cursor, cursor, "the same seed gives the same key");
  const flipped = cursor.slice(0, 40) + (cursor[40] === "A" ? "B" : "A") + cursor.slice(41);
  for (const bad of [foreign, flipped, cursor.slice(0, -8), "e", spanOf(cursor, foreign)])
    await assert.rejects(own.page({ cursor: bad }), refusal);
});

test("cursors outlast a power cut, a new cluster on the bucket, and a restore", async () => {
  const site = await started(three, { hasDisks: true, hasBucket: true, partitionCount: 1 });
  const { page, run, node, cluster } = site;
  await site.fill();
  await site.time.sleep(1_000);
  const { cursor } = await page();
  const check = async (where = site): Promise<void> => {
    assert.deepEqual(keysOf(await where.page({ cursor })), [keys[1]]);
    assert.equal((await where.page()).cursor, cursor);
  };
  for (const id of three) cluster.powerOff(id);
  await site.start(three);
  await check();
  await site.stop(three);
  await site.start(["d"], { from: prod });
  await check();

  const { id } = await run(node().backups.takeCut());
  const wanted = { functions: undefined, after: "", form: "images", cut: id } as const;
  const target = await started(["a"], { seed: 2 });
  for (const entry of (await run(collect(node().readPartition(0, wanted)))).flat())
    await target.run(
      target.node().restoreKey(entry as ImageEntry, { step: "reserve", backup: id }),
    );
  await check(target);
});

test("the key shows in no count, listing or export", async () => {
  const { fill, page, run, node, time } = await started(three);
  await fill();
  const seen = async () => {
    await time.sleep(1_000);
    const all = three.map(async (id) => {
      const { entities, undefinedFunctions } = node(id).status();
      return [entities, undefinedFunctions, await collect(node(id).exportState())];
    });
    return run(Promise.all(all));
  };
  const before = await seen();
  await page();
  assert.deepEqual(await seen(), before);
});

/** Five nodes, and orders with a tag whose partition outlasts two owners of the key `name`. */
async function withLosablePartition(name: string) {
  const ids = [...three, "d", "e"];
  const site = await started(ids, { hasDisks: true, partitionCount: 32 });
  await site.time.sleep(30_000);
  const ownersOf = (entity: string) => site.node().parts.routes.ownersOf(site.partitionOf(entity));
  const lost = ownersOf(name).slice(0, 2);
  const prefix = Array.from({ length: 99 }, (_, at) => `{t${at}}`).find((tag) =>
    ownersOf(`order/${tag}`).every((id, at) => at === 2 || !lost.includes(id)),
  )!;
  await site.fill(prefix);
  const others = ids.filter((id) => !lost.includes(id));
  return { ...site, prefix, others, lost };
}

test("pages go on while the key's partition has no majority, and their cursors stay valid", async () => {
  const { page, prefix, others, lost, kill, start, time, cluster, assertNoDefects } =
    await withLosablePartition(secretsName);
  kill(lost);
  const { cursor } = await page({ prefix }, others[0]);
  assert.doesNotMatch(bytesOf(cursor!), /ann/);
  assert.deepEqual(keysOf(await page({ prefix, cursor }, others[1])), [prefix + keys[1]!]);
  assert.equal((await page({ prefix }, others[2])).cursor, cursor);
  await start(lost, { join: others, createWith: undefined });
  await time.sleep(30_000);
  const all = [...lost, ...others];
  for (const id of all) cluster.powerOff(id);
  await start(all);
  assert.deepEqual(keysOf(await page({ prefix, cursor })), [prefix + keys[1]!]);
  assertNoDefects();
});

test("an error that passes through a function names no match", async (t) => {
  const { run, shopAt, prefix, others, lost, kill } = await withLosablePartition("gate/g");
  kill(lost);
  isBusy = true;
  t.after(() => (isBusy = false));
  const read = shopAt(others[0]).with({ timeoutMs: 10_000 }).read(prefix);
  await assert.rejects(run(read), ({ code, message, key }: LatticeError) => {
    assert.equal(code, "unavailable", message);
    assert.doesNotMatch(`${message} ${key}`, /order\/|\}ann/);
    return true;
  });
});
