/** Keys that are migrated on one side of a split, or on both. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openShop } from "./shop.ts";

/** Enough keys that the node which is cut off leads some, and follows others. */
const keys = Array.from({ length: 8 }, (_, at) => `k${at}`);
const each = (run: (key: string) => Promise<unknown>) => Promise.all(keys.map(run));

/** @param price is converted in place, so only 0 lets `migrate` run a second time */
async function stocked(price = 3) {
  const shop = await openShop();
  await shop.time.settled(each((key) => shop.item(key).price(price)));
  await shop.time.settled(each((key) => shop.item(key).visit()));
  return shop;
}

for (const [first, second] of ["ab", "ba"]) {
  test(`a migration on ${second} undoes nothing that ${first} wrote after its own`, async () => {
    const { deploy, split, item, read, logs } = await stocked();
    await deploy(2);
    await split(() =>
      each(async (key) => {
        await item(key, first).price(1234);
        await item(key, first).drop("gift");
        await item(key, first).note("one");
        await item(key, second).note("two");
        await item(key, second).visit();
      }),
    );
    const wanted = { price: 1234, visits: 2, points: 20, rows: {}, notes: ["hello", "one", "two"] };
    for (const key of keys) assert.deepEqual(await read(key), wanted);
    assert.doesNotMatch(logs.join("\n"), /overrid/);
  });
}

test("of two migrations, the one counts that has seen all writes of older code", async () => {
  const { deploy, split, item, read } = await stocked();
  await deploy(2, ["a"]);
  await split(async () => {
    await each((key) => item(key, "a").note("one"));
    await each((key) => item(key, "a").note("two"));
    await each((key) => Promise.all([item(key, "a").price(9), item(key, "a").drop("gift")]));
    await each((key) => item(key, "b").visit());
    await deploy(2, ["b", "c"]);
    await each((key) => item(key, "b").visit());
  });
  const notes = ["hello", "one", "two"];
  const wanted = { price: 9, visits: 3, points: 30, rows: {}, notes };
  for (const key of keys) assert.deepEqual(await read(key), wanted);
});

test("a step counts once although the sides have migrated to different versions", async () => {
  const { deploy, split, item, read } = await stocked();
  await deploy(2);
  await deploy(3, ["a"]);
  await split(() => each((key) => Promise.all(["a", "b"].map((id) => item(key, id).visit()))));
  await deploy(3);
  const wanted = { price: 307, visits: 3, points: 30, rows: { gift: 2 }, notes: ["hello"] };
  for (const key of keys) assert.deepEqual(await read(key), wanted);
});

test("a price that the side of the higher version has written is not converted once more", async () => {
  const { deploy, split, item, read } = await stocked();
  await deploy(2);
  await deploy(3, ["a"]);
  await split(() => each((key) => Promise.all([item(key, "a").price(9), item(key, "b").visit()])));
  await deploy(3);
  for (const key of keys) await assert.rejects(read(key), /a second time/);
});

test("a handler begins again if a merge brings another migration while it waits", async () => {
  const { deploy, split, item, read, time } = await stocked(0);
  await deploy(2, ["a"]);
  let waits: Promise<unknown> | undefined;
  await split(async () => {
    await each((key) => Promise.all(["a", "b"].map((id) => item(key, id).visit())));
    await deploy(2);
    waits = each((key) => item(key, "b").wait(20_000));
  });
  await time.settled(waits!);
  for (const key of keys) assert.deepEqual((await read(key)).notes, ["hello"]);
});

for (const newer of [["a"], ["b", "c"]]) {
  test(`what older code wrote is migrated, although ${newer.join()} had migrated the key`, async () => {
    const { deploy, split, item, read } = await stocked(0);
    await deploy(2, newer);
    await split(() =>
      each((key) => Promise.all(["a", "a", "b"].map((id) => item(key, id).visit()))),
    );
    await deploy(2);
    for (const key of keys) assert.equal((await read(key)).points, 40);
  });
}

test("a migration outlives the unconfirmed call that made it, if a later call builds on it", async () => {
  const { deploy, split, item, read, time } = await stocked();
  await deploy(2);
  await split(async () => {
    const doomed = keys.map((key) =>
      item(key).with({ whenSplit: "refuse", timeoutMs: 500 }).visit(),
    );
    await Promise.allSettled([...doomed, time.sleep(20_000)]);
    await each((key) => item(key).note("one"));
  });
  const wanted = { price: 300, visits: 1, points: 10, rows: { gift: 1 }, notes: ["hello", "one"] };
  for (const key of keys) assert.deepEqual(await read(key), wanted);
});
