/** What a handler has read stays true until it commits or sleeps. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, openScripts, script, type Script } from "./scripts.ts";

/** Returns whether a plain writer of a key waits for a handler that has begun before it. */
async function blocksWriter(
  s: Awaited<ReturnType<typeof openScripts>>,
  code: Script,
  handler: "run" | "wrapped" = "run",
): Promise<boolean> {
  const reader = s.at(s.keys[0])[handler](script(code));
  await s.advance(100);
  const waitedMs = await s.msOf(() => s.at(s.keys[1]).add(1));
  await reader;
  return waitedMs > 300;
}

test("a nested query locks its key, unless readFrom opts out", async () => {
  await using s = await openScripts();
  const key = s.keys[1];
  for (const readFrom of [undefined, "linearizable", "primary", "any"] as const) {
    const reads: Script[] = [
      (ctx) => ctx.get(box, key).with({ readFrom }).count(),
      (ctx) => ctx.queryMany(box, [key], "count", undefined, { readFrom }),
    ];
    for (const read of reads) {
      const isBlocked = await blocksWriter(s, async (ctx) => {
        await read(ctx);
        await s.outside(500);
      });
      assert.equal(isBlocked, readFrom !== "primary" && readFrom !== "any", readFrom);
    }
  }
});

test("only a locked read sees the changes of its own transaction", async () => {
  await using s = await openScripts();
  const seen = await s.run(s.keys[0], async (ctx) => {
    const other = ctx.get(box, s.keys[1]);
    await other.add(1);
    return `${await other.count()} ${await other.with({ readFrom: "primary" }).count()}`;
  });
  assert.equal(seen, "1 0");
});

test("of two handlers that each read the other's key, only one acts on what it has read", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  const leave = (own: string, other: string) =>
    s.run(own, async (ctx) => {
      if ((await ctx.get(box, other).count()) === 0) ctx.state.count.add(1);
    });
  await Promise.all([leave(a, b), leave(b, a)]);
  assert.deepEqual((await s.counts(a, b)).sort(), [0, 1]);
});

test("a sleep releases a key that is unchanged, but not under transaction", async () => {
  await using s = await openScripts();
  const sleepAfter =
    (first: Script): Script =>
    async (ctx) => {
      await first(ctx);
      await ctx.sleep(500);
    };
  const key = s.keys[1];
  const read: Script = (ctx) => ctx.get(box, key).count();
  const idle: Script = (ctx) => ctx.get(box, key).run(script(() => undefined));
  const readBelow: Script = (ctx) => ctx.get(box, s.keys[2]).run(script(read));
  const change: Script = (ctx) => ctx.get(box, key).add(1);
  for (const first of [read, idle, readBelow])
    assert.equal(await blocksWriter(s, sleepAfter(first)), false, String(first));
  assert.equal(await blocksWriter(s, sleepAfter(read), "wrapped"), true);
  const both = sleepAfter(async (ctx) => {
    await read(ctx);
    await change(ctx);
    await read(ctx);
  });
  assert.equal(await blocksWriter(s, both), true);
  assert.deepEqual(await s.counts(key), [6]);
});

test("a loop that polls a key sees the change that it waits for, also in a called handler", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const pollUntil = (count: number) =>
    script(async (ctx) => {
      while ((await ctx.get(box, c).count()) < count) await ctx.sleep(50);
    });
  const polls = [s.at(a).run(pollUntil(1)), s.run("x", (ctx) => ctx.get(box, b).run(pollUntil(1)))];
  await s.advance(200);
  assert.ok((await s.msOf(() => Promise.all([...polls, s.at(c).add(1)]))) < 200);
});

test("handlers that search a function and then change it exclude each other, unless they opt out", async () => {
  await using s = await openScripts();
  const bookingsOf = async (count: number, readFrom?: "primary") => {
    const book: Script = async (ctx) => {
      const found = await ctx.total(box, { where: { count }, readFrom });
      await s.outside(100);
      if (found.count === 0) await ctx.get(box, `${count} ${ctx.key}`).add(count);
    };
    const guests = s.spreadOf("cart").map((key) => s.client.get("cart", key));
    await Promise.all(guests.map((guest) => guest.run(script(book))));
    return (await s.client.total("box", { where: { count } })).count;
  };
  // The second round finds a handler that is known to change what it searches.
  assert.deepEqual([await bookingsOf(1), await bookingsOf(2)], [1, 1]);
  assert.equal(await bookingsOf(3, "primary"), 3);
});

test("a writer that has not searched never waits for a search", async () => {
  await using s = await openScripts();
  const searching: Script = async (ctx) => {
    await ctx.total(box);
    ctx.state.count.add(1);
    await s.outside(500);
  };
  for (let round = 0; round < 2; round++) assert.equal(await blocksWriter(s, searching), false);
});
