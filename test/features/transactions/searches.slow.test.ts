/** Searches that follow a transaction, and those that a transaction makes. */
import assert from "node:assert/strict";
import { inspect } from "node:util";
import { test } from "node:test";
import { limits } from "../../../src/model/limits.ts";
import { collect } from "../../support/collect.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { code, merging, openSeats, seat, type Context } from "./seats.ts";
import { stall } from "./stall.ts";
import { outcomeOf } from "./wallets.ts";

const countOf = async (ctx: Context, guest: string): Promise<number> =>
  (await ctx.total(seat, { where: { guest } })).count;

test("whoever gets a key that a transaction has only read finds the changes of its root", async () => {
  const { get, run, keyOn, time } = await openSeats(3);
  const [root, guard, other] = ["a", "b", "c"].map((id) => keyOn(id)) as [string, string, string];
  const booked = get(root).atomically(
    code(async (ctx) => {
      await ctx.get(seat, guard).guest();
      await ctx.get(seat, other).give("ann");
      ctx.state.guest.set("ann");
      await ctx.sleep(200);
    }),
  );
  await time.sleep(100);
  assert.equal(await run(get(guard).plainly(code((ctx) => countOf(ctx, "ann")))), 2);
  await run(booked);
});

for (const how of ["plainly", "atomically"] as const) {
  test(`the next handler finds what ctx.transact has committed ${how}, before that is confirmed`, async () => {
    const { get, run, keyOn } = await openSeats(3);
    const tag = keyOn("a", "{t", "}");
    const first = get(`${tag}1`)[how](
      code((ctx) => ctx.transact(seat, `${tag}2`).state.guest.set("ann")),
    );
    const found = get(`${tag}1`).plainly(
      code(async (ctx) => (await ctx.total(seat, { prefix: tag, where: { guest: "ann" } })).count),
    );
    assert.deepEqual(await run(Promise.all([first, found])), [undefined, 1]);
  });
}

test("an undecided transaction delays only the searches that it could change, also after a takeover", async () => {
  const { get, run, keyOn, node, searcher, cluster, time } = await openSeats(3);
  const [root, held] = [keyOn("a"), keyOn("b")];
  for (const key of [held, "a1", "a2"]) await run(get(key).give("bob"));
  const moved = code(async (ctx) => {
    await ctx.get(seat, held).give("cy");
    await ctx.get(seat, keyOn("c", "new")).give("cy");
  });
  await run(stall([node("a")], "decided", () => get(root, "a").atomically(moved)));
  const soon = { timeoutMs: 1_000 };
  const total = (options: object) => run(searcher("a").total("seat", { ...soon, ...options }));
  for (const isTakenOver of [false, true]) {
    if (isTakenOver) cluster.crash("b");
    await time.sleep(isTakenOver ? 10_000 : 0);
    for (const guest of ["bob", "cy"])
      await assert.rejects(total({ where: { guest } }), /a transaction that may change the result/);
    await assert.rejects(run(collect(searcher("a").keys("seat", soon))), { code: "unavailable" });
    assert.equal((await total({ where: { guest: "dan" } })).count, 0);
    assert.equal((await total({ prefix: "s", sum: "price" })).count, 1);
    assert.equal((await total({ prefix: "a", where: { guest: "bob" } })).count, 2);
    assert.deepEqual(await run(collect(searcher("a").keys("seat", { ...soon, prefix: "s" }))), [
      held,
    ]);
    const { missing } = await total({ where: { guest: "bob" }, partial: true });
    assert.deepEqual(missing, [node("a").parts.partitions.partitionOf(`seat/${held}`)]);
  }
});

test("steady transactions starve no search", async () => {
  const { get, run, searcher, time, atDesk } = await openSeats(3);
  let isBusy = true;
  const busy = Array.from({ length: 8 }, async (_, at) => {
    while (isBusy) await atDesk((ctx) => ctx.get(seat, `s${at}`).add(1));
  });
  await run(get("s0").add(1));
  for (let count = 0; count < 10; count++) {
    const beganAt = time.now;
    await run(searcher().total("seat", { sum: "price" }));
    assert.ok(time.now - beganAt < 100, `a search took ${time.now - beganAt} ms`);
  }
  isBusy = false;
  await run(Promise.all(busy));
});

for (const nodeCount of [1, 3]) {
  test(`a page locks its keys, so each guest gets another seat, on ${nodeCount} node(s)`, async () => {
    const { get, run, atDesk } = await openSeats(nodeCount);
    for (const key of "ABCDEF") await run(get(key).give(""));
    const checkIn = async (ctx: Context): Promise<string> => {
      const { items } = await ctx.find(seat, { guest: "" }, { limit: 1 }).page({ query: "guest" });
      await ctx.get(seat, items[0]!.key).give(ctx.key);
      return items[0]!.key;
    };
    const forTwo = async (ctx: Context) => [await checkIn(ctx), await checkIn(ctx)];
    const got = await run(Promise.all([checkIn, forTwo, checkIn, forTwo].map(atDesk)));
    assert.equal(got.flat().sort().join(""), "ABCDEF");
  });

  test(`a page shows its transaction's changes, and reads what cannot be locked, on ${nodeCount} node(s)`, async () => {
    const { get, run, node } = await openSeats(nodeCount);
    for (const key of ["{t}root", "{t}joined", "changed", "gone"]) await run(get(key).give("ann"));
    await run(node().get<typeof merging>("merging", "m").give("ann"));
    const nested = code(async (ctx) => {
      const bug = code(() => assert.fail("a bug"));
      const others = await Promise.all([
        ctx.get(merging, "m").guest(),
        ctx.queryMany(seat, [ctx.key, "{t}root", "{t}joined"], "guest"),
        outcomeOf(ctx.get(seat, "other").read(bug)),
      ]);
      return `${ctx.state.price.value} ${others.join()}`;
    });
    const results = await run(
      get("{t}root").atomically(
        code(async (ctx) => {
          ctx.transact(seat, "{t}joined").state.price.add(1);
          ctx.state.price.add(1);
          await ctx.get(seat, "changed").add(1);
          await ctx.get(seat, "gone").give("bob");
          const pages = [
            await ctx.find(seat, { guest: "ann" }).page({ query: "read", input: nested }),
            await ctx.find(merging, { guest: "ann" }).page({ query: "guest" }),
          ];
          return pages.flatMap(({ items }) =>
            items.map(({ key, result }) => `${key} ${String(result)}`),
          );
        }),
      ),
    );
    const others = "ann,ann,ann,ann,handler_error";
    assert.deepEqual(results, [
      `changed 1 ${others}`,
      `{t}joined 0 ${others}`,
      `{t}root 0 ${others}`,
      "m ann",
    ]);
  });
}

slowTest(
  "pages leave room for a transaction's calls, and fail rather than read keys without a lock",
  async () => {
    const { get, run, atDesk } = await openSeats(1);
    const keys = Array.from({ length: limits.calledKeysMax }, (_, at) => `k${at}`);
    for (let at = 0; at < keys.length; at += 500)
      await run(Promise.all(keys.slice(at, at + 500).map((key) => get(key).add(1))));
    const countAll = (options: { readonly readFrom?: "primary" } = {}) =>
      run(
        atDesk(async (ctx) => {
          let [cursor, count] = [undefined as string | undefined, 0];
          do {
            const found = ctx.find(seat, {}, { limit: 1_000, prefix: "k", ...options });
            const page = await found.page({ query: "price", cursor });
            [cursor, count] = [page.cursor, count + page.items.length];
          } while (cursor !== undefined);
          await ctx.get(seat, "a-sum").add(count);
        }),
      );
    await countAll();
    await run(get("k-more").add(1));
    await assert.rejects(countAll(), (error) => inspect(error).includes("can lock 10000 keys"));
    await countAll({ readFrom: "primary" });
    assert.equal(await run(get("a-sum").price()), 2 * keys.length + 1);
  },
);
