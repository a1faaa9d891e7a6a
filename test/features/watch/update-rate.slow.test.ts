/** `maxUpdatesPerSecond`, on the virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { nextOf } from "../../support/next-of.ts";

let runCount = 0;
const room = defineFunction({
  state: { moves: crdt.counter() },
  handlers: { move: (ctx) => ctx.state.moves.add(1) },
  queries: {
    shown(ctx) {
      runCount += 1;
      return { moves: ctx.state.moves.value };
    },
  },
});
const functions = { room };
const ids = ["a", "b", "c"];

/** A key, as a client sees it that reaches its primary in one hop, or in two. */
async function start(hops: 1 | 2) {
  const cluster = await SimulatedCluster.create({ functions, seed: 3 });
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids, { direct: hops === 1 }));
  for (let key = 0; ; key += 1) {
    const handle = client.get("room", String(key));
    const reply = await time.settled(handle.with({ reply: "full" }).move());
    if (reply.hops !== hops) continue;
    /** Every value of a watch, and when it came. */
    const record = (values: AsyncIterable<{ moves: number }>) => {
      const seen: { moves: number; at: number }[] = [];
      void (async () => {
        for await (const { moves } of values) seen.push({ moves, at: time.now });
      })();
      return seen;
    };
    /** 200 moves in two seconds. */
    const play = async (): Promise<void> => {
      for (let move = 0; move < 200; move += 1) await Promise.all([handle.move(), time.sleep(10)]);
    };
    return { time, handle, record, play };
  }
}

for (const hops of [1, 2] as const) {
  for (const what of ["state", "query"]) {
    test(`a watcher of a ${what}, ${hops} hops away, gets as many updates as it asks for, and the last`, async () => {
      const { time, handle, record, play } = await start(hops);
      const [slow, medium, all] = [5, 20, undefined].map((maxUpdatesPerSecond) => {
        const limited = handle.with({ maxUpdatesPerSecond });
        return record(what === "state" ? limited.watch() : limited.watch("shown"));
      });
      await time.sleep(1_000);
      await play();
      await time.sleep(250);
      // The first value, one at the first move, and those of two seconds.
      assert.equal(slow!.length, 2 + 10);
      assert.ok(medium!.length > 35 && medium!.length <= 2 + 40, String(medium!.length));
      assert.ok(all!.length > 190, String(all!.length));
      for (const seen of [slow!, medium!, all!]) assert.equal(seen.at(-1)!.moves, 201);
      for (const { moves, at } of slow!.slice(1, -1)) {
        const newest = all!.findLast((update) => update.at <= at)!;
        assert.ok(newest.moves - moves <= 2, "an update shows the present, not a value held back");
      }
    });
  }
}

test("a query runs no more often than its watchers are updated", async () => {
  const { time, handle, record, play } = await start(1);
  const seen = record(handle.with({ maxUpdatesPerSecond: 5 }).watch("shown"));
  runCount = 0;
  await play();
  await time.sleep(250);
  assert.equal(runCount, seen.length);
});

for (const what of ["state", "query"]) {
  test(`a new watcher of a ${what} gets the present value at once, and hurries no other`, async () => {
    const { time, handle, record } = await start(1);
    const limited = handle.with({ maxUpdatesPerSecond: 1 });
    const watch = () => (what === "state" ? limited.watch() : limited.watch("shown"));
    const first = record(watch());
    await time.sleep(100);
    await time.settled(handle.move());
    assert.deepEqual(await time.settled(nextOf(watch())()), { moves: 2 });
    await time.sleep(100);
    assert.equal(first.length, 1);
    await time.sleep(1_000);
    assert.equal(first[1]?.moves, 2);
    assert.ok(first[1].at - first[0]!.at > 990);
  });
}

test("a limit that is no whole number from 1 to 1,000 is refused", async () => {
  const { handle } = await start(1);
  for (const maxUpdatesPerSecond of [0, 0.5, 1_001, NaN]) {
    assert.throws(() => handle.with({ maxUpdatesPerSecond }), {
      code: "invalid_argument",
      message: /maxUpdatesPerSecond must be an integer from 1 to 1000/,
    });
  }
});
