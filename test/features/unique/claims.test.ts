import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { openSite, outcomeOf, taken } from "./site.ts";

test("a held value is refused without naming its holder, and can be looked up", async () => {
  const { get, holder, other } = await openSite();
  await get("ann").take("x@y");
  await get("ann").take("x@y");
  await assert.rejects(get("bob").take("x@y"), ({ code, message, data }: LatticeError) => {
    assert.deepEqual([code, data], ["already_exists", { name: "email" }]);
    return !/ann|x@y/.test(message);
  });
  assert.deepEqual([await holder("x@y"), await get("ann").who("x@y")], ["ann", "ann"]);
  assert.equal(await other.holderOf("user", "email", "x@y", { prefix: "a" }), "ann");
  assert.equal(await other.holderOf("user", "email", "x@y", { prefix: "b" }), undefined);
  assert.equal(await other.holderOf("user", "name", "x@y"), undefined);
});

test("a new value, null, deletion and expiry each free a value at once", async () => {
  const { cluster, get, holder } = await openSite();
  const ann = get("ann");
  const expire = () => ann.expire(100).then(() => cluster.advance(200));
  const ways = [() => ann.take("new"), () => ann.take(null), () => ann.erase(), expire];
  for (const [value, free] of ways.entries()) {
    await ann.take(value);
    await free();
    assert.equal(await holder(value), undefined);
    await get("bob").take(value);
    await ann.visit();
    assert.equal(await holder(value), "bob");
  }
});

test("of racing sign-ups exactly one wins", async () => {
  const { get, holder } = await openSite();
  const keys = Array.from({ length: 40 }, (_, at) => `u${at}`);
  const outcomes = await Promise.all(keys.map((key) => outcomeOf(get(key).take("x"))));
  assert.equal(outcomes.filter((outcome) => outcome === taken.code).length, keys.length - 1);
  assert.equal(await holder("x"), keys[outcomes.indexOf("ok")]);
});

test("a claim waits for a slow rival, and is refused only if that commits", async () => {
  const { cluster, get, holder } = await openSite();
  for (const fails of [true, false]) {
    const value = String(fails);
    void outcomeOf(get("ann").slowly({ claims: [["email", value]], ms: 12_000, fails }));
    await cluster.advance(7_000);
    assert.equal(await holder(value), undefined);
    assert.equal(await outcomeOf(get("bob").take(value)), fails ? "ok" : taken.code);
  }
});

test("keys that cross or swap two values do not deadlock", async () => {
  const { get } = await openSite();
  const claims = ["email", "name"].map((name): [string, string] => [name, "x"]);
  const crossed = [
    get("ann").slowly({ claims, ms: 100 }),
    get("bob").slowly({ claims: claims.toReversed(), ms: 100 }),
  ];
  assert.deepEqual((await Promise.all(crossed.map(outcomeOf))).sort(), [taken.code, "ok"]);
  await Promise.all([get("ann").take(1), get("bob").take(2)]);
  const swapped = [get("ann").take(2), get("bob").take(1)];
  assert.deepEqual(await Promise.all(swapped.map(outcomeOf)), [taken.code, taken.code]);
});

test("a key may ask another to take the value that it has just freed", async () => {
  const { get, holder } = await openSite();
  await get("ann").take("x");
  await get("ann").take(null);
  await get("ann").with({ timeoutMs: 2_000 }).offer({ to: "bob", email: "x" });
  assert.equal(await holder("x"), "bob");
});

test("a handler that does not await a claim that fails commits nothing", async () => {
  const { get } = await openSite();
  await get("ann").take("x");
  for (const ms of [0, 500])
    await assert.rejects(get("bob").forgetful({ email: "x", ms }), /await each call/);
  assert.equal(await get("bob").email(), null);
});

test("a caught failure excuses no other claim that fails", async () => {
  const { get } = await openSite();
  await get("ann").slowly({
    claims: [
      ["email", "x"],
      ["name", "x"],
    ],
    ms: 0,
  });
  await assert.rejects(get("bob").fallBack("before"), /await each call/);
  await get("bob").fallBack("together");
});

test("a key holds several values, however odd, and other types are refused", async () => {
  const { get, holder } = await openSite();
  const odd = ["", "{tag}/\n\0", "__proto__", "😀", "x".repeat(100_000), 7];
  await get("ann").take(odd);
  await get("bob").take("7");
  for (const value of odd) assert.equal(await holder(value), "ann");
  await get("ann").take([7]);
  assert.deepEqual([await holder(""), await holder(7)], [undefined, "ann"]);
  for (const wrong of [undefined, true, {}, [null]] as never[]) {
    await assert.rejects(get("ann").take(wrong), /a string or a finite number/);
    await assert.rejects(holder(wrong), { code: "invalid_argument" });
  }
  await assert.rejects(get("ann").take([...Array(257).keys()]), { code: "too_large" });
});

test("without a majority nothing is claimed or freed, but other calls are served", async () => {
  const { cluster, get, holder, split, lone, other } = await openSite();
  await get("ann").take("x");
  split();
  await cluster.advance(15_000);
  const ann = lone.get("user", "ann").with({ timeoutMs: 3_000 });
  const calls = [ann.take("y"), ann.take("x"), ann.take(null), ann.erase()];
  const outcomes = [...calls, lone.holderOf("user", "email", "x")].map(outcomeOf);
  assert.deepEqual(new Set(await Promise.all(outcomes)), new Set(["unavailable"]));
  await ann.visit();
  await assert.rejects(other.get("user", "bob").take("x"), taken);
  cluster.heal();
  await cluster.settled();
  assert.equal(await holder("x"), "ann");
});

test("a deposed primary's late commit of a value does not come back with its fork", async () => {
  const { cluster, get, holder, split, lone, other } = await openSite();
  const ann = lone.get("user", "ann").with({ idempotencyKey: "once" });
  const signUp = () => outcomeOf(ann.slowly({ claims: [["email", "x"]], ms: 200 }));
  const first = signUp();
  await cluster.advance(150);
  split();
  await other.get("user", "bob").take("x");
  assert.notEqual(await first, "ok");
  assert.notEqual(await signUp(), "ok");
  cluster.heal();
  await cluster.settled();
  assert.equal(await holder("x"), "bob");
  await assert.rejects(get("ann").take("x"), taken);
});

test("a delete that a primary began before it noticed the split is not answered while the value is held", async () => {
  const { cluster, get, holder, split, lone, other } = await openSite();
  await get("ann").take("x");
  split();
  assert.notEqual(await outcomeOf(lone.get("user", "ann").erase()), "ok");
  await assert.rejects(other.get("user", "bob").take("x"), taken);
  cluster.heal();
  await cluster.settled();
  assert.deepEqual([await holder("x"), await get("ann").email()], ["ann", "x"]);
});

test("a renewal without a majority does not revive a key whose value was taken", async () => {
  const { cluster, get, split, lone, other } = await openSite();
  await get("ann").take("x");
  await get("ann").expire(30_000);
  await cluster.advance(1_000);
  split();
  await cluster.advance(15_000);
  await lone.get("user", "ann").expire(3_600_000);
  await cluster.advance(15_000);
  await other.get("user", "bob").take("x");
  cluster.heal();
  await cluster.settled();
  assert.deepEqual([await get("ann").email(), await get("bob").email()], [null, "x"]);
});

test("a key that onExpire renews keeps its value, and a transaction's delete frees it", async () => {
  const seat = defineFunction({
    ttlMs: 1_000,
    state: { uses: crdt.counter() },
    async onExpire(ctx) {
      await ctx.sleep(500);
      ctx.expireIn(60_000);
    },
    handlers: {
      take: (ctx) => ctx.claim("number", 1),
      evict: (ctx, key: string): void => ctx.transact(seat, key).delete(),
    },
  });
  await using cluster = await createTestCluster({ functions: { seat }, nodes: 1 });
  const rival = cluster.client.get("seat", "{hall}b");
  await cluster.client.get("seat", "{hall}a").take();
  await cluster.advance(1_100);
  await assert.rejects(rival.take(), taken);
  await rival.evict("{hall}a");
  await rival.take();
});
