/** What is uploaded follows what has changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import type { InstantDelta } from "../../../src/features/bucket/format/instant-delta.ts";
import { instantNameOf } from "../../../src/features/bucket/format/instant.ts";
import { chainLimits } from "../../../src/features/bucket/saving/next-instant.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { variants } from "../../support/is-thorough.ts";
import { money, openBank, prod } from "./bank.ts";
import { lowerLimits } from "./lower-limits.ts";

const sheet = defineFunction({
  state: { rows: crdt.table<string, number>(), draft: crdt.table<string, number>() },
  handlers: {
    write({ state: { rows, draft } }, changes: [number, string][]) {
      for (const [key, text] of changes) {
        if (text === "") rows.delete(key);
        else rows.set(key, text);
      }
      draft.clear();
      draft.set(rows.size, "cleared by every call");
    },
  },
  queries: { all: ({ state }) => state.rows.range({ limit: 1_000 }) },
});

for (const coldKeys of variants([false, true])) {
  test(`a busy table uploads about its changed rows${coldKeys ? ", with cold keys" : ""}`, async (t) => {
    lowerLimits(t, chainLimits, { checkpointEvery: 4 });
    const options = { coldKeys, hasDisks: coldKeys, buggify: { evictAlways: coldKeys } };
    const bank = await openBank(options, { sheet });
    const { time, bucket } = bank;
    let ids = ["a", "b", "c"];
    await bank.start(ids);
    const main = () => bank.node(ids[0]).get<typeof sheet>("sheet", "main");
    const text = (): string => Array.from({ length: 25 }, () => time.random().toString(36)).join();
    await time.settled(main().write(Array.from({ length: 600 }, (_, key) => [key, text()])));
    await time.sleep(60_000);
    const wholeBytes = bank.node().figures().bucket!.bytes;
    let count = 0;
    /** Overwrites a few rows with more than a copy keeps as commits, deletes one and adds one. */
    const work = async (): Promise<void> => {
      for (let left = 20; left > 0; left--)
        await time.settled(main().write([100, 200, 300, 400].map((key) => [key, text()])));
      await time.settled(
        main().write([
          [++count, ""],
          [1_000 + count, text()],
        ]),
      );
      await time.sleep(12_000);
    };
    const sizes: number[] = [];
    for (let round = 0; round < 4; round++) await work();
    bucket.onChange = (key) => void sizes.push(bucket.objects.get(key)?.length ?? 0);
    const [then, earlier] = [time.wallNow, await time.settled(main().all())];

    for (let round = 0; round < 4; round++) await work();
    bucket.isDown = true;
    await work();
    const partition = partitionOf("sheet", "main", 8);
    const primary = ids.find((id) => bank.node(id).parts.partitions.isPrimary(partition))!;
    bank.kill([primary]);
    ids = ids.filter((id) => id !== primary);
    await time.sleep(5_000);
    await work();
    bucket.isDown = false;
    for (let round = 0; round < 4; round++) await work();
    const last = await time.settled(main().all());
    await bank.stop(ids);
    ids = ["x"];
    await bank.start(ids, { from: prod });
    assert.deepEqual(await time.settled(main().all()), last);
    await work();
    assert.ok(Math.max(...sizes) < wholeBytes / 20, `${sizes.join()} of ${wholeBytes}`);

    await time.settled(
      bank.node().bucket.rewind({ functionName: "sheet", key: "main", time: then }),
    );
    assert.deepEqual(await time.settled(main().all()), earlier);
    bank.assertNoDefects();
  });
}

test("a table that is filled between two instants is uploaded once", async () => {
  const bank = await openBank({}, { sheet });
  const { time } = bank;
  await bank.start(["a"]);
  await time.sleep(12_000);
  const main = bank.node().get<typeof sheet>("sheet", "main");
  const text = (): string => Array.from({ length: 25 }, () => time.random().toString(36)).join();
  for (const length of [600, 1, 1]) {
    await time.settled(main.write(Array.from({ length }, (_, key) => [key, text()])));
    await time.sleep(12_000);
  }
  const { bytes, uploadedBytes } = bank.node().figures().bucket!;
  assert.ok(uploadedBytes < 1.2 * bytes, `${uploadedBytes} for ${bytes}`);
});

test("an instant's size follows what changed, and each kept one is read with few requests", async () => {
  const bank = await openBank({ partitionCount: 64 });
  const { time, bucket } = bank;
  await bank.start(["a", "b"], { bucket: { url: prod, everyMs: 2_000, keepMs: 60_000 } });
  await time.sleep(30_000);
  const balances = new Map<string, number>();
  for (let balance = 1; balance <= 40; balance++) {
    await time.settled(bank.get("a0").deposit(1));
    await time.sleep(3_000);
    balances.set(bank.head().instant!, balance);
  }
  const kept = bank.keptInstants();
  assert.ok(kept.length >= 20 && kept.length < 40, `${kept.length} instants`);
  let readCount = 0;
  bucket.onRequest = ({ method, key }) =>
    void (readCount += Number(method === "get" && key.includes("instants/")));
  const read = async (key: string): Promise<void> => {
    const { changed } = JSON.parse(
      String(gunzipSync(bucket.objects.get(`prod/${key}`)!)),
    ) as InstantDelta;
    // The instant whose basis is the first also lists the partitions that have moved since.
    if (instantNameOf(key)!.number !== 33) assert.equal(Object.keys(changed).length, 1);
    const wanted = { functionName: "account", key: "a0", time: instantNameOf(key)!.at };
    const { entry } = await bank.node().bucket.stateAt(wanted);
    assert.equal(entry?.state["balance"], balances.get(key));
  };
  await time.settled(Promise.all(kept.filter((key) => balances.has(key)).map(read)));
  assert.ok(readCount <= 7 * kept.length, `${readCount} reads`);
  const early = { functionName: "account", key: "a0", time: bank.head().oldestAt! - 1 };
  await assert.rejects(time.settled(bank.node().bucket.stateAt(early)), { code: "not_found" });
});

for (const isCoordinatorNew of [false, true]) {
  test(`a deleted basis of the newest instant is repaired by ${isCoordinatorNew ? "a new" : "the stopping"} coordinator`, async () => {
    const bank = await openBank();
    const ids = ["a", "b", "c"];
    await bank.start(ids);
    await bank.time.sleep(15_000);
    await bank.fund();
    await bank.time.sleep(25_000);
    bank.bucket.objects.delete(bank.keysIn("prod/instants/")[0]!);
    const killed = ids.filter(
      (id) => isCoordinatorNew && bank.node(id).parts.partitions.isPrimary(0),
    );
    bank.kill(killed);
    await bank.time.sleep(15_000);
    await bank.stop(ids.filter((id) => !killed.includes(id)));
    assert.match(bank.logs.join(), /is missing: saving the instant again/);
    await bank.start(["x"]);
    assert.equal(await bank.total(), money);
  });
}
