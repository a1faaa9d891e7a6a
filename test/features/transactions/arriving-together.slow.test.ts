/** Transactions that arrive in one partition at the same moment. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { code, openSeats, seat, type Context } from "./seats.ts";
import { outcomeOf } from "./wallets.ts";

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

for (const nodeCount of [1, 3]) {
  test(`transfers within a tag each run once, on ${nodeCount} node(s)`, async () => {
    const seats = await openSeats(nodeCount);
    const { get, run, prices } = seats;
    const keyAt = (at: number): string => `{t}${at % 5}`;
    const receive = code(async (ctx) => ctx.state.price.add(await Promise.resolve(2)));
    let runCount = 0;
    const transfers = upTo(60).map((at) =>
      get(keyAt(at)).atomically(
        code(async (ctx) => {
          runCount += 1;
          await ctx.get(seat, keyAt(at + 1)).plainly(receive);
          await ctx.get(seat, keyAt(at + 2)).add(-1);
        }),
      ),
    );
    await run(Promise.all(transfers));
    assert.deepEqual([runCount, await prices(upTo(5).map(keyAt))], [60, [12, 12, 12, 12, 12]]);
    seats.assertNoDefects();
  });
}

test("a transaction that waits for a timer, a lock, another node or a foreign promise delays no other", async () => {
  const { get, run, keyOn, time } = await openSeats(3);
  const tag = keyOn("a", "{t", "}");
  const held = get(`${tag}held`, "a").plainly(code((ctx) => ctx.sleep(100)));
  const waits: ((ctx: Context) => unknown)[] = [
    (ctx) => ctx.sleep(100),
    (ctx) => ctx.get(seat, `${tag}held`).add(1),
    (ctx) => ctx.get(seat, keyOn("b")).add(1),
    () => held,
    () => undefined,
  ];
  const beganAt = new Set<number>();
  const calls = waits.map((wait, at) =>
    get(`${tag}${at}`, "a").atomically(
      code((ctx) => {
        beganAt.add(time.now);
        return wait(ctx);
      }),
    ),
  );
  await run(Promise.all(calls));
  assert.equal(beganAt.size, 1);
});

for (const count of [30, 3_000]) {
  test(`${count} transactions and plain handlers keep the order of their keys`, async () => {
    const { get, run } = await openSeats(1);
    const orders: number[][] = [[], [], []];
    const calls = upTo(count).map((at) =>
      get(`{t}${at % 3}`)[at % 2 === 0 ? "atomically" : "plainly"](
        code(() => orders[at % 3]!.push(at)),
      ),
    );
    await run(Promise.all(calls));
    for (const order of orders)
      assert.deepEqual(
        order,
        order.toSorted((a, b) => a - b),
      );
  });
}

test("a transaction that is cancelled in line does not run, and the next does", async () => {
  const { get, run, prices } = await openSeats(1);
  const abort = new AbortController();
  const add = code((ctx) => ctx.state.price.add(1));
  const calls = [
    get("{t}a").atomically(code(() => Promise.resolve().then(() => abort.abort()))),
    get("{t}b").with({ signal: abort.signal }).atomically(add),
    get("{t}c").atomically(add),
  ];
  assert.deepEqual(await run(Promise.all(calls.map(outcomeOf))), ["ok", "cancelled", "ok"]);
  assert.deepEqual(await prices(["{t}b", "{t}c"]), [0, 1]);
});

test("steady transactions stop wounding each other once a jam is over", async () => {
  const { get, run } = await openSeats(1);
  const keyAt = (at: number): string => `{t}${at % 7}`;
  const jam = upTo(7).map((at) => get(keyAt(at)).plainly(code((ctx) => ctx.sleep(10))));
  let lateRunCount = 0;
  const callers = upTo(32).map(async (caller) => {
    for (const round of upTo(20)) {
      const transfer = code((ctx) => {
        if (round >= 10) lateRunCount += 1;
        return ctx.get(seat, keyAt(caller + round + 1 + (round % 5))).add(1);
      });
      await get(keyAt(caller + round)).atomically(transfer);
    }
  });
  await run(Promise.all([...jam, ...callers]));
  assert.equal(lateRunCount, 32 * 10);
});

test("transactions that run one after another still reach a follower together", async () => {
  const sizes: number[] = [];
  const { get, run, keyOn } = await openSeats(3, {
    buggify: {
      losesBatch({ entries }, to) {
        const { length } = entries.filter(({ message }) => message.type === "delta");
        if (length > 0 && to.startsWith("b#")) sizes.push(length);
        return false;
      },
    },
  });
  const tag = keyOn("a", "{t", "}");
  const pay = code((ctx) => ctx.get(seat, `${ctx.key} payee`).add(1));
  sizes.length = 0;
  await run(Promise.all(upTo(40).map((at) => get(`${tag}${at}`, "a").atomically(pay))));
  assert.ok(sizes.length > 0 && sizes.length <= 10, `the messages had ${sizes.join()} deltas`);
});
