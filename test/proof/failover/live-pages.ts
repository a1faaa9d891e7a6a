/**
 * `live-pages`: shops sell at a fixed rate on three starved nodes, and one node is killed. Runs with
 * and without watches take turns. The others then build their indexes anew, and run the watched
 * queries again, while the calls go on.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { throttleToHalf } from "../../../scripts/cluster/faults/half-core.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { none, type Figure } from "../proof.ts";
import { clusterProof, type Stage } from "../support/cluster-proof.ts";
import { forEach } from "../support/shipments/shipping.ts";
import { median } from "../support/tallies/verdict.ts";
import { targets } from "../targets.ts";
import type { Functions } from "./live-pages/functions.ts";

type Shops = Stage<Functions>;

const { livePages: target } = targets;
/** Half of the shops have two watched pages each. */
const shopCount = target.watches;
/** How long after a move the watches may still be running again. */
const rerunMs = 10_000;

interface Page {
  shown?: unknown;
  error?: unknown;
  readonly call: () => Promise<unknown>;
}

async function run(shops: Shops) {
  const { client, smoke, say } = shops;
  const orders = smoke ? 1_000 : target.orders;
  await forEach(orders, (n) => client.get("shop", `s${n % shopCount}`).sell(n));
  const longest = { plain: [] as number[], watched: [] as number[] };
  let [failed, ended, stale] = [0, 0, 0];
  for (let round = 0; round < (smoke ? 1 : target.runs); round++) {
    for (const kind of smoke ? (["watched"] as const) : (["plain", "watched"] as const)) {
      const abort = new AbortController();
      const pages = kind === "watched" ? await watch(shops, abort.signal) : [];
      const crash = await sellThroughCrash(shops, round);
      longest[kind].push(crash.longestMs);
      failed += crash.failed;
      const staleAfterCrash = await countStale(shops, pages);
      say(`${kind}: the longest call took ${crash.longestMs} ms`);
      await shops.cluster.restart(round);
      await shops.cluster.balanced();
      await client.total("order", { timeoutMs: patienceMs });
      stale += staleAfterCrash || (kind === "watched" ? await countStaleAtRest(shops, pages) : 0);
      ended += pages.filter(({ error }) => error !== undefined).length;
      abort.abort();
    }
  }
  const figures: Figure[] = [
    none("failed calls", failed),
    none("watches that ended", ended),
    none("watches that differ from a call afterwards", stale),
  ];
  if (!smoke) {
    const ratio = median(longest.watched) / median(longest.plain);
    const name = "longest call with watches, against none";
    figures.push({
      name,
      value: ratio.toFixed(2),
      target: `≤ ${target.ratioMax}`,
      holds: ratio <= target.ratioMax,
    });
  }
  const counts = {
    orders,
    "longest without, ms": longest.plain.join(" "),
    "longest with, ms": longest.watched.join(" "),
  };
  return { counts, figures };
}

async function watch({ client }: Shops, signal: AbortSignal): Promise<Page[]> {
  const pages = Array.from({ length: target.watches }, (_, at) => {
    const handle = client.get("page", `s${at >> 1}`);
    const query = at % 2 === 0 ? "newest" : "takings";
    const page: Page = { call: () => handle[query]() };
    const follow = async (): Promise<void> => {
      for await (const value of handle.with({ signal }).watch(query)) page.shown = value;
    };
    follow().catch((error: unknown) => (page.error = error));
    return page;
  });
  await until("all pages show", patienceMs, () => pages.every(({ shown }) => shown !== undefined));
  return pages;
}

/** Calls begin on time, whether earlier ones have returned or not. */
async function sellThroughCrash({ client, cluster, smoke }: Shops, victim: number) {
  await using _ = throttleToHalf(cluster.nodes.map(({ pid }) => pid));
  const [beforeMs, afterMs] = smoke ? [300, 1_000] : [3_000, 12_000];
  const result = { longestMs: 0, failed: 0 };
  const beganAt = performance.now();
  const calls = [sleep(beforeMs).then(() => cluster.nodes[victim]!.kill())];
  const sell = async (n: number, dueAt: number): Promise<void> => {
    await client
      .get("shop", `s${n % shopCount}`)
      .sell(n)
      .catch(() => (result.failed += 1));
    const now = performance.now();
    if (now > beganAt + beforeMs)
      result.longestMs = Math.max(result.longestMs, Math.round(now - dueAt));
  };
  for (let n = 0; n < ((beforeMs + afterMs) / 1_000) * target.callsPerS; n++) {
    const dueAt = beganAt + (n * 1_000) / target.callsPerS;
    if (dueAt > performance.now()) await sleep(dueAt - performance.now());
    calls.push(sell(n * 7, dueAt));
  }
  await Promise.all(calls);
  return result;
}

/** A move of partitions runs watches again, which hides missed writes. So this repeats until there was none. */
async function countStaleAtRest(shops: Shops, pages: readonly Page[]): Promise<number> {
  const takeovers = async (): Promise<string> =>
    (await shops.cluster.statuses()).map(({ counters }) => counters.takeovers).join();
  for (;;) {
    const before = await takeovers();
    await sleep(rerunMs);
    const stale = await countStale(shops, pages);
    if (stale > 0 || before === (await takeovers())) return stale;
  }
}

async function countStale({ client }: Shops, pages: readonly Page[]): Promise<number> {
  await forEach(shopCount, (n) => client.get("shop", `s${n}`).sell(1));
  const fresh = await Promise.all(pages.map(({ call }) => call()));
  const count = (): number =>
    pages.filter(({ shown }, at) => !isDeepStrictEqual(shown, fresh[at])).length;
  await until("all pages are current", patienceMs, () => count() === 0).catch(() => undefined);
  return count();
}

export const proof = clusterProof<Functions>("test/proof/failover/live-pages/functions.ts", {
  control: "a watched search misses the writes to its rows",
  fault: ["src/features/search/function-index.ts", "this.tracked.touch(rows);", ""],
  run,
});
