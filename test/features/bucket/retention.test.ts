/** Deleted data leaves a bucket, and nothing leaves before its time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { rewriteLimits } from "../../../src/features/bucket/sweeping/retention.ts";
import { money, openBank, prod, type Bank } from "./bank.ts";
import { lowerLimits } from "./lower-limits.ts";

const keepMs = 120_000;
const options = { bucket: { url: prod, keepMs } };

const person = defineFunction({
  state: { rows: crdt.table<string, number>() },
  handlers: {
    write(ctx, text: string) {
      ctx.state.rows.set(0, text);
      for (let key = 1; key < 100; key++) ctx.state.rows.set(key, "x".repeat(1_000));
    },
    deleteRow: (ctx) => ctx.state.rows.delete(0),
    deleteKey: (ctx) => ctx.delete(),
    expire: (ctx) => ctx.expireIn(1_000),
  },
});

/** The words that begin with "secret" in any data object. */
function secretsIn(bank: Bank): string[] {
  const texts = bank
    .keysIn("prod/data/")
    .map((key) => gunzipSync(bank.bucket.objects.get(key)!.subarray(4)));
  return [...new Set(texts.join().match(/secret-(key|name|row|value|expired)/g))].sort();
}

for (const life of ["is idle", "restarts often"]) {
  test(`deleted, expired and overwritten data leaves a cluster that ${life}`, async (t) => {
    lowerLimits(t, rewriteLimits, { ageMsMin: 0, bytesMin: 1 });
    const soon = { tombstoneMs: 70_000, lapsedKeptMs: 5_000, watermarkLagMs: 1_000 };
    const bank = await openBank({ buggify: soon }, { person });
    const { time } = bank;
    const get = (key: string) => bank.node().get<typeof person>("person", key);
    const live = async (ms: number): Promise<void> => {
      for (const end = time.now + ms; time.now < end;) {
        if (life !== "is idle") {
          await bank.stop(["a"]);
          await bank.start(["a"], options);
        }
        await time.sleep(35_000);
      }
    };
    await bank.start(["a"], options);
    await bank.fund();
    await time.settled(bank.get("a0").write("secret-value"));
    await time.settled(get("secret-name").write("secret-key"));
    for (const key of ["row", "expired"]) await time.settled(get(key).write(`secret-${key}`));
    await live(keepMs);
    await time.settled(bank.get("a0").write("other"));
    await time.settled(
      Promise.all([
        get("secret-name").deleteKey(),
        get("row").deleteRow(),
        get("expired").expire(),
      ]),
    );
    await live(keepMs - 20_000);
    assert.equal(secretsIn(bank).length, 5);
    await live(keepMs + 2 * soon.tombstoneMs);
    assert.deepEqual(secretsIn(bank), []);

    const objects = bank.keysIn("prod/data/");
    await live(keepMs);
    assert.deepEqual(
      bank.keysIn("prod/data/").filter((key) => !objects.includes(key)),
      [],
    );
    await bank.stop(["a"]);
    await bank.start(["x"]);
    assert.equal(await bank.total(), money);
  });
}

test("a start without keepMs keeps as much as the bucket was last told to", async () => {
  const bank = await openBank();
  const dayMs = 86_400_000;
  const run = async (days?: number): Promise<number | undefined> => {
    await bank.start(["a"], { bucket: { url: prod, keepMs: days && days * dayMs } });
    await bank.fund();
    await bank.time.sleep(25_000);
    await bank.stop(["a"]);
    await bank.time.sleep(9 * dayMs);
    return bank.head().oldestAt;
  };
  const oldestAt = await run(30);
  assert.deepEqual([await run(), await run()], [oldestAt, oldestAt]);
  assert.ok((await run(7))! > oldestAt!);
});
