/** Searches through every node during an upgrade, each compared with the writes that preceded it. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { Site, SiteClient } from "./upgrade-site.ts";

type Balances = ReadonlyMap<string, number>;

const prefix = "searched ";
const keys = Array.from({ length: 30 }, (_, at) => `${prefix}${at}`);
const pauseMs = 200;
/** Each reader has one node, and so must wait out its restart. */
const timeoutMs = patienceMs;

/** The ways to read all balances. A wallet that has received nothing may be left out. */
const reads: Record<string, (client: SiteClient) => Promise<Balances>> = {
  async find(client) {
    const found = new Map<string, number>();
    for await (const { key, values } of client.find("wallet", {}, { prefix, timeoutMs })) {
      assert.ok(!found.has(key), `${key} was found twice`);
      found.set(key, values.balance);
    }
    return found;
  },
  async page(client) {
    const search = client.find("wallet", { balance: { gt: 0 } }, { prefix, timeoutMs });
    const { items } = await search.page({ query: "balance" });
    return new Map(items.map(({ key, result }) => [key, result]));
  },
  async queryMany(client) {
    const results = await client.queryMany("wallet", keys, "balance", undefined, { timeoutMs });
    return new Map(keys.map((key, at) => [key, results[at]!]));
  },
};

/** Credits wallets, by calls and by transactions, and reads them through nodes 0 to 2. */
export async function searchUnderWrites(t: TestContext, site: Site) {
  const writer = await site.connect("new");
  const versions = ["new", "old", "new"] as const;
  const readers = await Promise.all(versions.map((version, at) => site.connect(version, at)));
  const [begun, acknowledged] = [new Map<string, number>(), new Map<string, number>()];
  const roundCounts = readers.map(() => 0);
  const failures: unknown[] = [];
  let writeCount = 0;
  let isBusy = true;
  t.after(() => (isBusy = false));

  async function write(): Promise<void> {
    const key = keys[writeCount % keys.length]!;
    const balance = (begun.get(key) ?? 0) + 1;
    begun.set(key, balance);
    if (++writeCount % 4 === 0) await writer.get("wallet", "payer").pay(key);
    else await writer.get("wallet", key).receive();
    acknowledged.set(key, balance);
  }

  async function search(at: number): Promise<void> {
    for (const [name, read] of Object.entries(reads)) {
      const before = new Map(acknowledged);
      const found = await read(readers[at]!);
      for (const key of keys) {
        const [least = 0, shown = 0, most = 0] = [before, found, begun].map((it) => it.get(key));
        checkBetween(`${name} of ${key} through n${at}`, least, shown, most);
      }
    }
    const least = sumOf(acknowledged);
    const { sum } = await readers[at]!.total("wallet", { prefix, sum: "balance", timeoutMs });
    checkBetween(`the total through n${at}`, least, sum, sumOf(begun));
    roundCounts[at]!++;
  }

  const repeat = async (work: () => Promise<void>): Promise<void> => {
    while (isBusy && failures.length === 0) {
      await work().catch((error: unknown) => failures.push(error));
      await pause(pauseMs);
    }
  };
  const loops = [repeat(write), ...readers.map((_, at) => repeat(() => search(at)))];

  return {
    /** Waits for a whole round of searches through every node. */
    async check(): Promise<void> {
      const before = [...roundCounts];
      await site.until("every node has searched", () => {
        assert.deepEqual(failures, []);
        return roundCounts.every((count, at) => count > before[at]! + 1);
      });
    },
    async end(): Promise<void> {
      isBusy = false;
      await Promise.all(loops);
      assert.deepEqual(failures, []);
      t.diagnostic(`${writeCount} writes, and ${roundCounts.join(", ")} rounds of searches`);
    },
  };
}

function checkBetween(what: string, least: number, shown: number, most: number): void {
  assert.ok(shown >= least, `${what} showed ${shown}, after ${least} was acknowledged`);
  assert.ok(shown <= most, `${what} showed ${shown}, but only ${most} was written`);
}

function sumOf(balances: Balances): number {
  return [...balances.values()].reduce((a, b) => a + b, 0);
}
