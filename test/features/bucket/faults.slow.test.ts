/**
 * The coordinator is killed before each of its requests in turn, requests fail before and after
 * they take effect, and whole clusters die. Every instant that was ever committed holds all the money.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { chainLimits } from "../../../src/features/bucket/saving/next-instant.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { BucketFault } from "../../../src/testing/simulated-store.ts";
import { caseCount } from "../../support/is-thorough.ts";
import { money, moneyIn, names, openBank, prod } from "./bank.ts";

const firstSeed = 1_000 * Number(process.env["TEST_SEED"] ?? 0);
const seedCount = Number(process.env["BUCKET_SEEDS"] ?? caseCount(2));
const faults: readonly BucketFault[] = ["fail", "fail-after-effect", "fail-before-late-effect"];
/** A new coordinator makes fewer requests than this to commit two instants and sweep. */
const requestsMax = 16;
const options = { bucket: { url: prod, everyMs: 1_000, keepMs: 60_000 } };

for (let seed = firstSeed + 1; seed <= firstSeed + seedCount; seed++) {
  test(`every committed instant holds all the money, with seed ${seed}`, async (t) => {
    const limits = { ...chainLimits };
    Object.assign(chainLimits, { checkpointEvery: 4, checkpointsMax: 6, changeBytesMin: 2_000 });
    t.after(() => Object.assign(chainLimits, limits));
    const random = seededRandom(seed, "bank");
    // Deleted accounts are forgotten at once, often before an instant has seen their deletion.
    const buggify = { tombstoneMs: 0, watermarkLagMs: 500, evictAlways: seed % 2 === 0 };
    const bank = await openBank({ seed, buggify });
    const { cluster, time, bucket } = bank;
    let ids = ["a", "b", "c"];
    await bank.start(ids, options);
    await bank.fund();
    await time.sleep(3_000);

    const committed = new Map<string, ReadonlyMap<string, Uint8Array>>();
    bucket.onChange = (key) => {
      const { instant = "" } = bank.head();
      // The last view of an instant shows whether a sweep has taken what it needs.
      if (key.endsWith("head.json") || !bucket.objects.has(key))
        committed.set(instant, new Map(bucket.objects));
    };
    let requestsLeft = Infinity;
    let killed: string | undefined;
    bucket.onRequest = ({ node }) => {
      const isCoordinator = cluster.life(node).node?.parts.partitions.isPrimary(0) === true;
      if (isCoordinator && requestsLeft-- === 0)
        time.timers.defer(() => cluster.crash((killed = node)));
      return random() < 0.1 ? faults[randomBelow(random, faults.length)] : undefined;
    };
    const anyName = (): string => names[randomBelow(random, names.length)]!;
    const work = async (what: string, isOver: () => boolean): Promise<void> => {
      await bank.until(
        what,
        () => {
          for (const node of cluster.running().filter(({ isReady }) => isReady)) {
            const from = bank.get(anyName(), node.identity.id).with({ timeoutMs: 1_000 });
            const to = anyName();
            const call = random() < 0.1 ? from.close(to) : from.transfer({ to, amount: 7 });
            call.catch(() => undefined);
          }
          return isOver();
        },
        300_000,
      );
    };
    const isWhole = (): boolean =>
      ids.every(bank.isReady) &&
      ids.every((id) => bank.node(id).figures().underReplicated.length === 0);

    for (let count = 0; count < requestsMax; count++) {
      [requestsLeft, killed] = [count, undefined];
      await work("the coordinator is killed", () => killed !== undefined);
      if (random() < 0.2) {
        bank.kill(ids);
        ids = ids.map((id) => `${id[0]!}${count}`);
        bank.begin(ids, options);
      } else cluster.start(killed!, { ...options, join: ids });
      await work("the cluster is whole", isWhole);
    }
    bucket.onRequest = undefined;
    await time.sleep(20_000);
    await bank.stop(ids);
    await bank.start(["last"], options);
    await time.sleep(10_000);
    assert.equal(await bank.total(), money);
    bank.kill(["last"]);

    // A coordinator that is killed early commits nothing.
    assert.ok(committed.size > requestsMax / 2, `${committed.size} instants`);
    for (const [key, objects] of committed)
      assert.equal(await moneyIn(bank, objects, key), money, key);
    for (const key of bank.keptInstants())
      assert.equal(await moneyIn(bank, bucket.objects, key), money, key);
    bank.assertNoDefects();
  });
}
