/** `transaction`: what takes effect, and how conflicts end. One node commits without intents. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { openWallets, outcomeOf, payment, type Plan } from "./wallets.ts";

const times = <T>(count: number, make: (at: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, at) => make(at)));

for (const nodes of [1, 3]) {
  describe(`a transaction on ${nodes} node(s)`, () => {
    it("commits nested, repeated and parallel calls, and leaves nothing open", async () => {
      const { run, balances, cluster } = await openWallets({ nodes });
      const together = [{ key: "c", add: 2 }, { key: "c", add: 3 }, payment("d", "e")];
      assert.equal(await run({ key: "a", add: 7, calls: [payment("b", "c")], together }), 7);
      assert.deepEqual(await balances("abcde"), [7, -1, 6, -1, 1]);
      await cluster.settled();
    });

    it("undoes an inner transaction when it refuses, and creates no key", async () => {
      const { run, cluster } = await openWallets({ nodes });
      const plan: Plan = {
        key: "a",
        calls: [payment("b", "c", { isAtomic: true })],
        ends: "refusing",
      };
      await assert.rejects(run(plan), { code: "failed_precondition", indeterminate: false });
      for await (const key of cluster.client.keys("wallet")) assert.fail(key);
    });

    it("passes a refusal on, or discards only that call if it is caught", async () => {
      const { run, balances } = await openWallets({ nodes });
      const refusing = payment("b", "c", { ends: "refusing" });
      await assert.rejects(run({ key: "a", calls: [refusing] }), {
        code: "failed_precondition",
        data: { by: "b" },
      });
      const add = { key: "c", add: 10 };
      await run({ key: "a", add: 1, calls: [add, { ...refusing, isCaught: true }, add] });
      assert.deepEqual(await balances("abc"), [1, 0, 20]);
    });

    it("fails as a whole after any other error, even if that is caught", async () => {
      const { run, balances, teller } = await openWallets({ nodes });
      const together: Plan[] = [{ key: "c", ends: "throwing", isCaught: true }];
      await assert.rejects(run(payment("a", "b", { together })), { code: "handler_error" });
      await assert.rejects(
        run(payment("a", "b", { together: [{ key: "a", isCaught: true }] })),
        /wait for itself/,
      );
      await assert.rejects(teller.forget("c"), /write await/);
      assert.deepEqual(await balances("abc"), [0, 0, 0]);
    });

    it("untangles parallel calls that cross, or that have seen a refused call", async () => {
      const { run, balances } = await openWallets({ nodes });
      const slow = { waitMs: 20, add: 5 };
      await run({ key: "a", together: [payment("b", "c", slow), payment("c", "b", slow)] });
      const refusing = payment("d", "f", { lingerMs: 100, ends: "refusing", isCaught: true });
      await run({ key: "a", together: [refusing, payment("e", "f", slow)] });
      assert.deepEqual(await balances("bcdef"), [6, 6, 0, 5, 1]);
    });

    it("finishes parallel calls of one key that each call another", async () => {
      const { run, balances } = await openWallets({ nodes });
      const slow = payment("b", "c", { waitMs: 100 });
      await run({ key: "a", together: [slow, slow] });
      assert.deepEqual(await balances("bc"), [-2, 2]);
    });

    it("resolves cycles with transactions, plain chains, and transactions within those", async () => {
      const { run, get, balances } = await openWallets({ nodes });
      await times(120, (at) => {
        const [a, b, c] = (at % 2 === 0 ? "abcab" : "cbacb").slice(at % 3) as unknown as string[];
        const plan = payment(a!, b!, { waitMs: 1 });
        if (at % 5 === 0) return get(a!).plainly(plan);
        return at % 5 === 1
          ? get(c!).plainly({ key: c!, calls: [{ ...plan, isAtomic: true }] })
          : run(plan);
      });
      assert.deepEqual(await balances("abc"), [0, 0, 0]);
    });

    it("loses no update when many read a key and then write it", async () => {
      const { get, teller } = await openWallets({ nodes });
      await get("a").add(1);
      await times(30, () => teller.double("a"));
      assert.equal(await get("a").balance(), 2 ** 30);
    });

    it("shares a key that it only reads, and is not starved by a busy one", async () => {
      const { run, get, cluster } = await openWallets({ nodes });
      let isBusy = true;
      const busy = times(4, async () => {
        while (isBusy) await get("z").plainly({ key: "z", waitMs: 10 });
      });
      const beganAt = cluster.time.wallNow;
      await times(20, (at) => run({ key: `k${at}`, add: 1, reads: ["z"], lingerMs: 1_000 }));
      isBusy = false;
      assert.ok(cluster.time.wallNow - beganAt < 4_000);
      await busy;
    });

    it("shows queries and their watchers one moment", async () => {
      const { run, get, teller } = await openWallets({ nodes });
      const paying = times(30, () => run(payment("a", "b", { lingerMs: 20 })));
      for await (const [a, b] of teller.watch("audit", ["a", "b"])) {
        assert.equal(a! + b!, 0);
        if (b === 30) break;
        assert.equal(await get("b").with({ readFrom: "any" }).plus("a"), 0);
      }
      await paying;
      for await (const sum of get("b").watch("plus", "a")) {
        if (sum === 1) break;
        await get("a").add(1);
      }
    });

    it("takes effect once for an idempotency key, also without state", async () => {
      const { teller, balances } = await openWallets({ nodes });
      const pay = () => teller.with({ idempotencyKey: "once" }).spread(["a", "b"]);
      await times(3, pay);
      await pay();
      assert.deepEqual(await balances("ab"), [1, 1]);
    });

    it("frees its keys when it runs out of time", async () => {
      const { get } = await openWallets({ nodes });
      const plan = { key: "a", calls: [payment("b", "c", { lingerMs: 9_000 })] };
      assert.equal(
        await outcomeOf(get("a").with({ timeoutMs: 200 }).atomically(plan)),
        "deadline_exceeded",
      );
      for (const key of "abc")
        assert.equal(await get(key).with({ timeoutMs: 200 }).plainly({ key }), 0);
    });
  });
}
