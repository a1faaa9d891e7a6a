/** A plain handler whose `ctx.transact` meets a key that is held. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { caseCount } from "../../support/is-thorough.ts";
import { code, openSeats, seat, type Context } from "./seats.ts";
import { outcomeOf } from "./wallets.ts";

async function open() {
  const seats = await openSeats(1);
  const { get, time } = seats;
  const runs: string[] = [];
  /** Returns the code that adds 1 to each key, and then notes its name. */
  const adding = (name: string, ...keys: string[]) =>
    code((ctx) => {
      for (const key of keys) ctx.transact(seat, key).state.price.add(1);
      runs.push(name);
    });
  return {
    ...seats,
    runs,
    adding,
    hold: (key: string, ms: number) => get(key).plainly(code((ctx) => ctx.sleep(ms))),
    lock: (key: string, ms: number) =>
      seats.atDesk(async (ctx) => {
        await ctx.get(seat, key).add(0);
        await ctx.sleep(ms);
      }),
    /** Resolves with the virtual time that some calls take. */
    msOf: async (...calls: Promise<unknown>[]): Promise<number> => {
      const beganAt = time.now;
      await seats.run(Promise.all(calls));
      seats.assertNoDefects();
      return time.now - beganAt;
    },
  };
}

for (const how of ["hold", "lock"] as const) {
  test(`calls and sends run as soon as a ${how} ends, in their order`, async () => {
    const { get, time, runs, adding, msOf, prices, [how]: take } = await open();
    const held = take("{t}b", 2_000);
    await time.sleep(10);
    const codes = [adding("1", "{t}b"), adding("2"), adding("3", "{t}b")];
    const calls = codes.map((each) => get("{t}a").plainly(each));
    const sent = adding("", "{t}b");
    calls.push(get("x").plainly(code((ctx) => ctx.send(seat, "{t}c").plainly(sent))));
    assert.ok((await msOf(held, ...calls)) < 2_010);
    assert.deepEqual([runs.join(""), await prices(["{t}b"])], ["123", [3]]);
  });

  test(`a key that always has a ${how} starves neither a nested call nor a timer`, async () => {
    const { get, time, runs, adding, msOf, [how]: take } = await open();
    let isBusy = true;
    const busy = [50, 70].map(async (ms) => {
      while (isBusy) await take("{t}b", ms);
    });
    await time.sleep(10);
    const [timer, nested] = [adding("timer", "{t}b"), adding("nested", "{t}b")];
    await msOf(
      get("{t}c").plainly(code((ctx) => ctx.schedule("plainly", { inMs: 1 }, timer))),
      outcomeOf(get("outer").plainly(code((ctx) => ctx.get(seat, "{t}a").plainly(nested)))),
      time.sleep(2_000),
    );
    const ran = runs.toSorted();
    isBusy = false;
    await msOf(...busy);
    assert.deepEqual(ran, ["nested", "timer"]);
  });

  test(`two keys that each always have a ${how} starve no call`, async () => {
    const { get, time, adding, msOf, [how]: take } = await open();
    let isBusy = true;
    const busy = ["{t}b", "{t}b", "{t}c", "{t}c"].map(async (key) => {
      while (isBusy) await take(key, key === "{t}b" ? 70 : 110);
    });
    await time.sleep(10);
    const tookMs = await msOf(outcomeOf(get("{t}a").plainly(adding("", "{t}b", "{t}c"))));
    isBusy = false;
    await msOf(...busy);
    assert.ok(tookMs < 1_000, `it took ${tookMs} ms`);
  });
}

for (const how of ["plainly", "atomically"] as const) {
  test(`the holder can call the waiting key ${how}, and later calls still wait`, async () => {
    const { get, time, runs, adding, msOf } = await open();
    const holder = get("{t}b")[how](
      code(async (ctx) => {
        await ctx.sleep(100);
        await ctx.get(seat, "{t}a").plainly(adding("holder"));
        await ctx.sleep(100);
      }),
    );
    await time.sleep(10);
    const calls = [adding("1", "{t}b"), adding("2")].map((each) => get("{t}a").plainly(each));
    assert.ok((await msOf(holder, ...calls)) < 210);
    assert.deepEqual(runs, ["holder", "1", "2"]);
  });
}

test("calls that wait for each other's keys both end", async () => {
  const { get, hold, adding, msOf, prices } = await open();
  const tookMs = await msOf(
    hold("{t}c", 100),
    get("{t}a").plainly(adding("", "{t}c", "{t}b")),
    get("{t}b").plainly(adding("", "{t}a", "{t}c")),
  );
  assert.ok(tookMs < 110);
  assert.deepEqual(await prices(["{t}a", "{t}b", "{t}c"]), [1, 1, 2]);
});

test("a nested call does not wait for an older holder, which may need its caller", async () => {
  const { get, time, adding, msOf, prices } = await open();
  const holder = get("{t}b").plainly(
    code(async (ctx) => {
      await ctx.get(seat, "other").add(1);
      await ctx.sleep(100);
      await ctx.get(seat, "outer").add(1);
    }),
  );
  await time.sleep(10);
  const outer = get("outer").plainly(
    code((ctx) => ctx.get(seat, "{t}a").plainly(adding("", "{t}b"))),
  );
  assert.ok((await msOf(holder, outer)) < 2_000);
  assert.deepEqual(await prices(["{t}b", "outer"]), [1, 1]);
});

test("a short wait does not wound a transaction that began after the call", async () => {
  const { get, time, hold, adding, msOf, runs } = await open();
  const calls = [hold("{t}a", 50), get("{t}a").plainly(adding("call", "{t}b"))];
  await time.sleep(10);
  const slowly = code((ctx) => {
    runs.push("transaction");
    return ctx.sleep(100);
  });
  await msOf(...calls, get("{t}b").atomically(slowly));
  assert.deepEqual(runs, ["transaction", "call"]);
});

test("a call that times out or is cancelled while it waits has no effect, and frees its key", async () => {
  const { get, run, time, hold, adding, msOf, runs } = await open();
  const held = hold("{t}b", 5_000);
  const late = get("{t}a").with({ timeoutMs: 500 }).plainly(adding("late", "{t}b"));
  await assert.rejects(run(late), { code: "deadline_exceeded", indeterminate: false });
  const abort = new AbortController();
  const cancelled = outcomeOf(
    get("{t}a").with({ signal: abort.signal }).plainly(adding("cancelled", "{t}b")),
  );
  await time.sleep(100);
  abort.abort();
  assert.ok((await msOf(cancelled, get("{t}a").add(1))) < 10);
  await msOf(held, get("{t}b").add(1));
  assert.deepEqual(runs, []);
});

test("a node that stops ends its waiting calls, and runs none", async () => {
  const { get, node, time, hold, adding, runs } = await open();
  void outcomeOf(hold("{t}b", 5_000));
  for (const key of ["{t}a", "{t}c"]) void outcomeOf(get(key).plainly(adding(key, "{t}b")));
  await time.sleep(100);
  const { turns } = node().parts;
  assert.equal(turns.inFlightCount, 3);
  turns.stop();
  assert.deepEqual([turns.inFlightCount, runs], [0, []]);
});

test("a repetition of a waiting call takes no second effect, although the handler catches", async () => {
  const { get, hold, msOf, prices } = await open();
  const careless = code((ctx: Context) => {
    ctx.state.price.add(1);
    try {
      ctx.transact(seat, "{t}b").state.price.add(1);
    } catch {
      ctx.state.price.add(100);
    }
  });
  const call = () => get("{t}a").with({ idempotencyKey: "once" }).plainly(careless);
  await msOf(hold("{t}b", 100), call(), call());
  assert.deepEqual(await prices(["{t}a", "{t}b"]), [1, 1]);
});

test("no call overtakes an onExpire that meets a held key", async () => {
  const options = { state: { count: crdt.counter() } } as const;
  const stock = defineFunction({
    ...options,
    handlers: {
      hold: (ctx) => ctx.sleep(3_000),
      async renew(ctx): Promise<void> {
        // A chain's age counts from its first call, and only an older one could take a waiting call's key.
        await ctx.get(basket, "other").add();
        await ctx.sleep(1_500);
        await ctx.get(basket, "{t}").add();
      },
    },
    queries: { count: (ctx) => ctx.state.count.value },
  });
  const basket = defineFunction({
    ...options,
    ttlMs: 1_000,
    handlers: { add: (ctx) => ctx.state.count.add(1) },
    onExpire: (ctx): void => ctx.transact(stock, "{t}").state.count.add(ctx.state.count.value),
  });
  await using cluster = await createTestCluster({ functions: { stock, basket }, nodes: 1 });
  const { client } = cluster;
  await client.get("basket", "{t}").add();
  const held = client.get("stock", "{t}").hold();
  await Promise.all([held, client.get("stock", "other").renew()]);
  await cluster.advance(60_000);
  assert.equal(await client.get("stock", "{t}").count(), 2);
});

test("random mixes of ctx.transact, transactions and nested calls all end, and lose nothing", async () => {
  const seats = await openSeats(3);
  const { get, run, time, node, ids, prices, keyOn } = seats;
  const random = seededRandom(1, "mixes");
  const below = (count: number): number => Math.floor(random() * count);
  const keys = ["{t}a", "{t}b", "{t}c", "{t}d", "{t}e"];
  const far = ids.map((id) => keyOn(id));
  /** Makes a call that adds 1 to each of two keys. */
  const call = (): Promise<unknown> => {
    const left = [...keys];
    const [own, one, other] = [5, 4, 3].map((count) => left.splice(below(count), 1)[0]!) as [
      string,
      string,
      string,
    ];
    const [ms, farKey] = [below(2) * below(150), far[below(3)]!];
    const joining = code((ctx) => {
      for (const each of [ctx, ctx.transact(seat, other)]) each.state.price.add(1);
      ctx.transact(seat, left[0]!);
    });
    const calling = code(async (ctx) => {
      await ctx.get(seat, other).add(1);
      await ctx.sleep(ms);
      await ctx.get(seat, farKey).add(1);
    });
    const asking = (how: "plainly" | "atomically", inner: number) =>
      code((ctx) => ctx.sleep(ms).then(() => ctx.get(seat, one)[how](inner)));
    const codes = [
      joining,
      joining,
      joining,
      calling,
      asking("plainly", joining),
      asking("atomically", calling),
    ];
    return get(own)[below(3) === 0 ? "atomically" : "plainly"](codes[below(codes.length)]!);
  };
  const roundCount = caseCount(160);
  for (let round = 0; round < roundCount; round++) {
    const calls = Array.from({ length: 12 }, () => time.sleep(below(2) * below(400)).then(call));
    await run(Promise.all(calls));
  }
  const total = (await prices([...keys, ...far])).reduce((sum, price) => sum + price);
  assert.equal(total, roundCount * 12 * 2);
  await time.sleep(1_000);
  for (const id of ids)
    for (const key of keys) assert.equal(node(id).parts.turns.queuedCount(`seat/${key}`), 0);
  seats.assertNoDefects();
});
