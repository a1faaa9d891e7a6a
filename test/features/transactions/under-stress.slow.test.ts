/** Transactions under overload, at their deadlines, through power cuts and with a broken link. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { takeBackup } from "./backups.ts";
import { code, openSeats, seat } from "./seats.ts";
import { openWallets, outcomeOf, payment } from "./wallets.ts";

type Buy = (
  seats: Awaited<ReturnType<typeof openSeats>>,
  cart: string,
  sell: number,
) => Promise<unknown>;

const soon = { timeoutMs: 3_000 };
const ways: Record<string, Buy> = {
  "is called": ({ get }, cart, sell) =>
    get(cart)
      .with(soon)
      .atomically(code((ctx) => ctx.get(seat, "hot").plainly(sell))),
  "is read and then called": ({ get }, cart, sell) => {
    const buy = code((ctx) =>
      ctx
        .get(seat, "hot")
        .price()
        .then(() => ctx.get(seat, "hot").plainly(sell)),
    );
    return get(cart).with(soon).atomically(buy);
  },
  "is the root": ({ get }, cart, sell) =>
    get("hot")
      .with(soon)
      .atomically(code((ctx) => ctx.get(seat, cart).plainly(sell))),
};

for (const [way, buy] of Object.entries(ways)) {
  for (const [nodeCount, holdMs] of [
    [1, 100],
    [3, 100],
    [3, 600],
  ] as const) {
    test(`a key that ${way} for ${holdMs} ms serves at five times its capacity, on ${nodeCount} node(s)`, async () => {
      const seats = await openSeats(nodeCount);
      const { time, run } = seats;
      const sell = code((ctx) => ctx.sleep(holdMs).then(() => ctx.state.price.add(1)));
      const ends: Promise<[outcome: string, ms: number]>[] = [];
      for (let buyer = 0; buyer < 600; buyer++) {
        const beganAt = time.now;
        ends.push(
          outcomeOf(buy(seats, `cart${buyer}`, sell)).then((end) => [end, time.now - beganAt]),
        );
        await time.sleep(holdMs / 5);
      }
      const late = (await run(Promise.all(ends))).slice(400);
      const soldCount = late.filter(([end]) => end === "ok").length;
      const earlyCount = late.filter(([end, ms]) => end === "overloaded" && ms < 300).length;
      assert.ok(soldCount >= 30, `${soldCount} of 40 were sold`);
      assert.ok(earlyCount >= 0.8 * (200 - soldCount), `${earlyCount} were refused early`);
    });
  }
}

test("a burst that fits its timeouts is served whole, also behind slow transactions", async () => {
  const { run, atDesk, prices } = await openSeats(3);
  const hold = (ms: number) =>
    atDesk((ctx) =>
      ctx
        .get(seat, "hot")
        .add(1)
        .then(() => ctx.sleep(ms)),
    );
  await run(Promise.all(Array.from({ length: 204 }, (_, at) => hold(at < 4 ? 5_000 : 0))));
  assert.deepEqual(await prices(["hot"]), [204]);
});

const places: Record<string, (sell: number) => number> = {
  called: (sell) => code((ctx) => ctx.get(seat, "hot").plainly(sell)),
  "the root": (sell) => sell,
};
for (const [place, bodyOf] of Object.entries(places)) {
  for (const impatientCount of [1, 10]) {
    test(`${impatientCount} impatient buyer(s) get no patient one refused by a key that is ${place}`, async () => {
      const seats = await openSeats(1);
      const ends: Promise<string>[] = [];
      const buy = (holdMs: number, timeoutMs: number): void => {
        const key = place === "the root" ? "hot" : `cart${ends.length}`;
        const sell = code((ctx) => ctx.sleep(holdMs).then(() => ctx.state.price.add(1)));
        const body = bodyOf(sell);
        ends.push(outcomeOf(seats.get(key).with({ timeoutMs }).atomically(body)));
      };
      for (let slow = 0; slow < 3; slow++) buy(2_000, 30_000);
      for (let buyer = 0; buyer < 60; buyer++) {
        if (buyer < impatientCount) buy(0, 1_000);
        buy(0, 30_000);
        await seats.time.sleep(100);
      }
      const refused = (await seats.run(Promise.all(ends))).filter((end) => end !== "ok");
      assert.equal(refused.length, impatientCount);
      assert.deepEqual(await seats.prices(["hot"]), [63]);
    });
  }
}

test("a transaction that hangs is known to have had no effect", async () => {
  const { cluster, get } = await openWallets();
  for (const key of "abcdef") {
    for (const options of [{ timeoutMs: 1_000 }, {}]) {
      const hung = get(key)
        .with(options)
        .atomically(payment(key, "z", { lingerMs: 99_000 }));
      await assert.rejects(hung, { code: "deadline_exceeded", indeterminate: false });
    }
  }
  await cluster.settled();
});

for (const nodeCount of [1, 3]) {
  test(`every answered transaction survives a power cut, on ${nodeCount} node(s)`, async () => {
    const { get, run, cluster, start, ids, prices } = await openSeats(nodeCount, {
      hasDisks: true,
    });
    const bodies = [
      code((ctx) => ctx.state.price.add(1)),
      code(async (ctx) => ctx.state.price.add(1 + (await ctx.get(seat, "far").price()))),
      code((ctx) => ctx.get(seat, "{t}near").add(1)),
    ];
    for (const [at, body] of bodies.entries()) {
      await run(get("{t}root").atomically(body));
      for (const id of ids) cluster.powerOff(id);
      await start(ids);
      const [own, near] = await prices(["{t}root", "{t}near"]);
      assert.equal(own! + near!, at + 1);
    }
  });
}

test("a retry waits for the strictest acks of the keys in its commit", async () => {
  const state = { count: crdt.counter() };
  const strict = defineFunction({ acks: "all", state, handlers: {} });
  const lax = defineFunction({
    state,
    handlers: {
      alone: (ctx) => ctx.state.count.add(1),
      both: (ctx) => ctx.transact(strict, "{t}").state.count.add(1),
    },
  });
  const cluster = await createTestCluster({ functions: { strict, lax }, partitions: 8 });
  const [primary, follower] = cluster.ownersOf("lax", "{t}") as [string, string];
  const handle = cluster.node(primary).get("lax", "{t}");
  const call = (name: "alone" | "both") =>
    outcomeOf(handle.with({ idempotencyKey: name, timeoutMs: 200 })[name]());
  cluster.pause(follower);
  for (let round = 0; round < 2; round++) {
    assert.equal(await call("alone"), "ok");
    assert.notEqual(await call("both"), "ok");
  }
  cluster.resume(follower);
  await cluster.advance(1_000);
  assert.equal(await call("both"), "ok");
});

test("transactions, searches and backups go round a broken link, which the log and doctor name", async () => {
  const bank = await openSeats(3);
  const { get, run, cluster, node, searcher, time, keyOn, logs } = bank;
  const [from, to] = [keyOn("a"), keyOn("b")];
  cluster.network.split(["a"], ["b"]);
  await time.sleep(20_000);
  const slowly = code((ctx) =>
    ctx
      .get(seat, to)
      .add(1)
      .then(() => ctx.sleep(3_000)),
  );
  await run(get(from, "a").atomically(slowly));
  const { items } = await run(searcher("a").find("seat", { price: 1 }).page({ query: "price" }));
  assert.deepEqual(items, [{ key: to, result: 1 }]);
  assert.ok((await takeBackup(bank)).entries.some(({ key }) => key === to));
  const named = "the link between a and b is broken, so requests go through c";
  assert.equal(logs.filter((line) => line.startsWith(named)).length, 1);
  const findings = async () =>
    (await run(doctorOf(node("a"), anybody))).findings.map(({ what }) => what);
  assert.ok((await findings()).includes(`on a, ${named}`));
  cluster.network.heal();
  await time.sleep(30_000);
  assert.ok(logs.includes("the link between a and b works again"));
  assert.doesNotMatch((await findings()).join(), /link/);
  bank.assertNoDefects();
});

test("a node that starts behind a broken link can search all partitions", async () => {
  const { get, run, cluster, searcher, time, start } = await openSeats(3);
  const keys = Array.from({ length: 60 }, (_, at) => `s${at}`);
  await run(Promise.all(keys.map((key) => get(key).add(1))));
  cluster.crash("a");
  await time.sleep(30_000);
  cluster.network.split(["a"], ["b"]);
  await start(["a"], { join: ["c"] });
  await time.sleep(10_000);
  assert.equal((await run(searcher("a").total("seat"))).count, keys.length);
});

test("forget warns only if a decision may be lost", async () => {
  const { cluster, node, time, logs } = await openSeats(3, { hasDisks: true });
  const warningCount = () => logs.filter((line) => line.includes("may be left half done")).length;
  cluster.crash("c");
  await time.sleep(30_000);
  assert.equal(node("a").status().mayLoseDecisions, undefined);
  cluster.crash("b");
  await time.sleep(60_000);
  node("a").forget("b");
  assert.equal(warningCount(), 1);
});

test("a value that a waiting caller has claimed is taken, at once", async () => {
  const { get, run, time } = await openSeats(3);
  const claim = code((ctx) => ctx.claim("name", "x"));
  const both = code((ctx) =>
    ctx.claim("name", "x").then(() => ctx.get(seat, "bob").plainly(claim)),
  );
  const beganAt = time.now;
  const failure = await run(
    get("ann")
      .atomically(both)
      .catch((error: unknown) => error),
  );
  assert.equal((failure as LatticeError).code, "already_exists");
  assert.ok(time.now - beganAt < 500);
});

test("a call that expires while it waits for another on its node is answered once", async () => {
  const { get, run, time, node, keyOn } = await openSeats(3);
  const [outer, inner] = [keyOn("b", "outer"), keyOn("b", "inner")];
  const sleep = code((ctx) => ctx.sleep(5_000));
  const passOn = code((ctx) => ctx.get(seat, inner).plainly(sleep));
  const root = code((ctx) => ctx.get(seat, outer).with({ timeoutMs: 500 }).plainly(passOn));
  assert.equal(await run(outcomeOf(get(keyOn("a"), "a").atomically(root))), "deadline_exceeded");
  await time.sleep(10_000);
  assert.equal(node("b").status().counters.defects, 0);
});
