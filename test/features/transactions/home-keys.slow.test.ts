/** Transactions across partitions that also call keys of their root's partition. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { limits } from "../../../src/model/limits.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { restoreCut, takeBackup } from "./backups.ts";
import { code, openSeats, seat, type Context, type desk } from "./seats.ts";
import { coordinatorOf, intercept, keysWithIntents, stall } from "./stall.ts";
import { openWallets, outcomeOf } from "./wallets.ts";

async function open(options: Parameters<typeof openSeats>[1] = {}) {
  const seats = await openSeats(3, options);
  const tag = seats.keyOn("a", "{t", "}");
  const [root, home, far] = [`${tag}root`, `${tag}home`, seats.keyOn("b")];
  const branchesOn = (id: string) => coordinatorOf(seats.node(id)).branches;
  const addAll = async (ctx: Context): Promise<void> => {
    for (const key of [home, far, home]) await ctx.get(seat, key).add(1);
  };
  /** Makes the far key take half a second to prepare. */
  const slowDown = (): void => {
    intercept(seats.node("b"), ({ type }, send) =>
      type === "prepared" ? void seats.time.sleep(500).then(send) : send(),
    );
  };
  const begin = (body: (ctx: Context) => unknown) => seats.get(root, "a").atomically(code(body));
  return { ...seats, tag, root, home, far, branchesOn, addAll, slowDown, begin };
}

for (const [step, expected] of [
  ["prepared", [0, 0]],
  ["decided", [2, 1]],
] as const) {
  test(`a home key has no intent, and a transaction that was ${step} is whole after a restore and a power cut`, async () => {
    const seats = await open({ hasDisks: true });
    const { run, cluster, ids, home, far } = seats;
    await run(stall(cluster.running(), step, () => seats.begin(seats.addAll)));
    assert.deepEqual(
      ids.map((id) => keysWithIntents(seats.node(id)).length),
      [0, 1, 0],
    );
    const target = await openSeats(1, { partitionCount: 8 });
    await restoreCut(target, await takeBackup(seats));
    assert.deepEqual(await target.prices([home, far]), expected);
    for (const id of ids) cluster.powerOff(id);
    await seats.start(ids);
    assert.deepEqual(await seats.prices([home, far]), expected);
    seats.assertNoDefects();
  });
}

for (const name of ["seat", "desk"]) {
  test(`queries and searches wait for a home key while a ${name} prepares, unless it cannot matter`, async () => {
    const { run, node, get, searcher, time, tag, root, home, addAll, slowDown } = await open();
    slowDown();
    const added = node("a").get<typeof desk>(name, root).atomically(code(addAll));
    await time.sleep(100);
    const countAt = async (price: number, timeoutMs = 5_000) =>
      (await searcher("a").total("seat", { prefix: tag, where: { price }, timeoutMs })).count;
    const found = [get(home).price(), countAt(2), countAt(7, 200)];
    assert.deepEqual(await run(Promise.all(found)), [2, 1, 0]);
    await run(added);
  });
}

test("a home key that was only read answers queries, and stays locked until the decision", async () => {
  const { run, get, time, root, home, far, begin, slowDown } = await open();
  slowDown();
  const copied = begin(async (ctx) =>
    ctx.get(seat, far).add(1 + (await ctx.get(seat, home).price())),
  );
  await time.sleep(100);
  const soon = get(home).with({ timeoutMs: 100 });
  assert.equal(await run(soon.price()), 0);
  assert.equal(await run(outcomeOf(soon.add(1))), "overloaded");
  await run(Promise.all([copied, get(home).add(1), get(root).add(1)]));
});

test("a transaction that fails while it prepares frees its home keys unchanged", async () => {
  const { run, get, searcher, root, home, addAll, slowDown } = await open();
  slowDown();
  const late = get(root).with({ timeoutMs: 300 }).atomically(code(addAll));
  assert.equal(await run(outcomeOf(late)), "deadline_exceeded");
  await run(get(home).add(5));
  assert.equal((await run(searcher().total("seat", { sum: "price" }))).sum, 5);
});

test("the afterCommit of a home key runs once", async () => {
  const { run, time, home, begin, addAll } = await open();
  let count = 0;
  const note = code((ctx) => ctx.afterCommit(() => void (count += 1)));
  await run(begin((ctx) => addAll(ctx).then(() => ctx.get(seat, home).plainly(note))));
  await time.sleep(1_000);
  assert.equal(count, 1);
});

test("the bytes of home keys count once toward the limit", async () => {
  const { run, keyOn, tag, far, begin } = await open();
  for (const other of [far, keyOn("a")]) {
    const fill = (length: number) =>
      begin(async (ctx) => {
        for (const key of [other, ...Array.from({ length }, (_, at) => `${tag}${at}`)])
          await ctx.get(seat, key).give(String(length).repeat(1_000_000));
      });
    assert.equal(await run(outcomeOf(fill(8))), "too_large");
    await run(fill(7));
  }
});

slowTest("home keys count toward the limit of called keys", async () => {
  const { run, tag, far, begin } = await open();
  const keys = Array.from({ length: limits.calledKeysMax }, (_, at) => `${tag}${at}`);
  const read = (all: string[]) => begin((ctx) => ctx.queryMany(seat, all, "price"));
  assert.equal(await run(outcomeOf(read([far, ...keys]))), "too_large");
  await run(read([far, ...keys.slice(1)]));
});

test("the decision waits for the acks of a home key's function", async () => {
  const options = { state: { count: crdt.counter() } } as const;
  const strict = defineFunction({
    ...options,
    acks: "all",
    handlers: { add: (ctx) => ctx.state.count.add(1) },
  });
  const lax = defineFunction({
    ...options,
    handlers: {
      addAll: transaction(async (ctx) => {
        for (const key of ["{t}", "a", "b", "c", "d"]) await ctx.get(strict, key).add();
      }),
    },
  });
  await using cluster = await createTestCluster({ functions: { strict, lax }, partitions: 8 });
  const { copies } = await cluster.client.get("lax", "{t}").with({ reply: "full" }).addAll();
  assert.equal(copies, 3);
});

test("a session reads a home key from any copy", async () => {
  const { cluster, spread } = await openWallets({ nodes: 3 });
  const session = await cluster.connect({ session: true });
  const calls = ["{t}home", ...spread].map((key) => ({ key, add: 1 }));
  for (let count = 1; count <= 10; count++) {
    await session.get("wallet", "{t}root").atomically({ key: "", calls });
    assert.equal(await session.get("wallet", "{t}home").with({ readFrom: "any" }).balance(), count);
  }
});
