/** Whatever happens to keys between three versions, the result is that of migrating each once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { entryOf, lineOf } from "../../../src/features/backup/lines/state-lines.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { collect } from "../../support/collect.ts";
import { isThorough } from "../../support/is-thorough.ts";
import { nodes, openShop, type Item } from "./shop.ts";

/** What the migration to a version does, on plain values. */
function migrate(item: Item, version: number): void {
  if (version === 2) {
    item.price *= 100;
    item.points = 10 * item.visits;
    item.rows["gift"] = 1;
    item.notes.push("hello");
  } else {
    item.price += 7;
    for (const name of Object.keys(item.rows)) item.rows[name]! *= 2;
  }
}

async function play(seed: number): Promise<void> {
  const isCold = seed % 2 === 0;
  const shop = await openShop({
    seed,
    hasDisks: isCold,
    coldKeys: isCold,
    buggify: { evictAlways: isCold },
  });
  const { time } = shop;
  const { random } = time.node("test");
  const pick = <T>(all: readonly T[]): T => all[randomBelow(random, all.length)]!;
  const model = new Map<string, Item>();
  /** Earlier states of keys, each with the way to bring it back. */
  const saved: { key: string; item: Item; restore: () => Promise<unknown> }[] = [];
  const someKeys = () => [...model.keys()].filter(() => randomBelow(random, 2) === 0);
  let version = 1;

  async function change(key: string, node: string, kinds: readonly string[]): Promise<void> {
    const [item, handle, kind] = [model.get(key)!, shop.item(key, node), pick(kinds)];
    const name = `n${randomBelow(random, 1000)}`;
    if (kind === "price") await handle.price((item.price = randomBelow(random, 1000)));
    if (kind === "put") await handle.put(name).then(() => (item.rows[name] = 5));
    if (kind === "drop") await handle.drop("gift").then(() => delete item.rows["gift"]);
    if (kind === "note") await handle.note(name).then(() => item.notes.push(name));
    if (kind !== "visit") return;
    await handle.visit();
    item.visits += 1;
    if (version >= 2) item.points += 10;
  }
  const combining = ["visit", "note", "put", "drop"];

  async function copyOut(form: "values" | "images"): Promise<void> {
    for (const node of shop.cluster.running()) {
      for (const [partition] of node.parts.partitions.held()) {
        if (!node.parts.partitions.isPrimary(partition)) continue;
        const slices = node.readPartition(partition, { functions: undefined, after: "", form });
        for (const entry of (await time.settled(collect(slices))).flat()) {
          const line = lineOf(entry);
          const restore = () =>
            shop.node().writeState(entryOf(line), { replaceBefore: time.wallNow + 1 });
          saved.push({ key: entry.key, item: structuredClone(model.get(entry.key)!), restore });
        }
      }
    }
  }

  const steps = {
    write: () =>
      time.settled(
        Promise.all(someKeys().map((key) => change(key, pick(nodes), [...combining, "price"]))),
      ),
    export: () => copyOut("values"),
    backup: () => copyOut("images"),
    async instant() {
      await time.sleep(12_000);
      for (const [key, item] of structuredClone(model)) {
        const past = { functionName: "item", key, time: time.wallNow };
        saved.push({ key, item, restore: () => shop.node().bucket.rewind(past) });
      }
    },
    async restore() {
      for (let left = Math.min(4, saved.length); left > 0; left--) {
        const { key, item, restore } = pick(saved);
        await time.settled(restore());
        model.set(key, structuredClone(item));
      }
    },
    split: () =>
      shop.split(() =>
        Promise.all(
          someKeys().map(async (key) => {
            // Only one side sets the price, because one of two concurrent values would be lost.
            await change(key, pick(["a", "b"]), [...combining, "price"]);
            for (let left = 3; left > 0; left--) await change(key, pick(["a", "b"]), combining);
          }),
        ),
      ),
  };

  for (; version <= 3; version++) {
    await shop.deploy(version);
    for (const item of [...model.values(), ...saved.map((each) => each.item)])
      migrate(item, version);
    for (const key of ["p", "q", "r", "s"].map((letter) => `${letter}${version}`)) {
      model.set(key, { price: 3, visits: 0, points: 0, rows: {}, notes: [] });
      await time.settled(shop.item(key).price(3));
    }
    for (const left = Object.entries(steps); left.length > 0;) {
      const [name, step] = left.splice(randomBelow(random, left.length), 1)[0]!;
      await step();
      await time.sleep(1_000);
      // A query stores a migration that writes rows, so most keys are read only at the end.
      const isLast = version === 3 && left.length === 0;
      for (const [key, item] of isLast ? model : [pick([...model])]) {
        const wanted = { ...item, notes: item.notes.toSorted() };
        assert.deepEqual(
          { key, version, name, ...(await shop.read(key)) },
          { key, version, name, ...wanted },
        );
      }
    }
  }
  shop.assertNoDefects();
}

const firstSeed = 100 * Number(process.env["TEST_SEED"] ?? 1);
for (let seed = firstSeed; seed < firstSeed + (isThorough ? 60 : 4); seed++)
  test(`keys are migrated once through exports, backups, rewinds, eviction and splits (seed ${seed})`, () =>
    play(seed));
