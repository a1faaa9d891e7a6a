/**
 * `searches-go-on`: users pay and search while an operator deploys, rolls back and restarts each node,
 * and a node crashes. No search may fail, be wrong, or wait much longer than a call.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { runCli } from "../../cli/cli-process.ts";
import { atMost, none, type Figure } from "../proof.ts";
import { clusterProof, type Stage } from "../support/cluster-proof.ts";
import { forEach } from "../support/shipments/shipping.ts";
import { targets } from "../targets.ts";
import type { Functions } from "./searches-go-on/functions.ts";

type Shop = Stage<Functions>;

const { searchesGoOn: target } = targets;
const folder = "test/proof/failover/searches-go-on";
const ordersOfCustomer = 10;
/** For the totals that only wait until the indexes answer. */
const patiently = { timeoutMs: patienceMs };

async function run(shop: Shop) {
  const { client, smoke, say } = shop;
  const orders = smoke ? 1_000 : target.orders;
  await forEach(orders, (n) => {
    const customer = `c${Math.floor(n / ordersOfCustomer)}`;
    const title = [1, 2, 3, 4, 5].map((at) => `w${(n * at * 7_919) % 5_000}`).join(" ");
    return client.get("order", `o${n}`).place({ customer, title });
  });
  await client.total("order", patiently);
  await untilHealthy(shop);
  const load = startLoad(shop, orders);
  const figures: Figure[] = [];
  for (const [name, perform] of Object.entries(eventsOf(shop))) {
    await perform();
    await untilHealthy(shop);
    const { call, search } = await load.takeLongest();
    say(`${name}: the longest call took ${call.toFixed(0)} ms, a search ${search.toFixed(0)} ms`);
    const mostMs = Math.round(2 * call + target.slackMs);
    if (!smoke) figures.push(atMost(`${name}: longest search`, search, mostMs, "ms"));
  }
  const { failed, wrong, payments } = await load.end();
  figures.push(none("failed calls and searches", failed), none("wrong answers", wrong));
  return { counts: { orders, payments }, figures };
}

function eventsOf(shop: Shop): Record<string, () => Promise<void>> {
  const { cluster } = shop;
  const operate = async (...words: string[]): Promise<void> => {
    const { how, stderr } = await runCli([...words, "--node", cluster.addresses[0]!]);
    if (how !== 0) throw new Error(`${words[0]} has failed: ${stderr}`);
  };
  return {
    "a deploy of the same values": () => operate("deploy", `${folder}/functions.ts`, "--trial=0s"),
    "a deploy of other values": () => operate("deploy", `${folder}/other-values.ts`, "--trial=0s"),
    "a rollback": () => operate("rollback"),
    async "a crash"() {
      await cluster.nodes[2]!.kill();
      await shop.client.total("order", patiently);
      await cluster.restart(2);
    },
    async "each node leaves and joins"() {
      for (const [at, node] of cluster.nodes.entries()) {
        await node.leave();
        await cluster.restart(at);
        await untilHealthy(shop);
      }
      if (!shop.smoke) await cluster.balanced();
    },
  };
}

/** Waits as the manual's rolling restart does. */
async function untilHealthy({ cluster }: Shop): Promise<void> {
  await until("all keys have their copies and indexes", 3 * patienceMs, async () => {
    const statuses = await cluster.statuses();
    return statuses.every(({ indexBuilds = [] }) => indexBuilds.length === 0) && cluster.isWhole();
  });
}

/** Requests begin on time, whether earlier ones have returned or not. */
function startLoad({ client }: Shop, orders: number) {
  const tally = { failed: 0, wrong: 0, begun: 0, payments: 0 };
  const open = new Set<Promise<void>>();
  let longest = { call: 0, search: 0 };
  const time = (kind: keyof typeof longest, work: () => Promise<void>): void => {
    const beganAt = performance.now();
    const request = work()
      .catch(() => void (tally.failed += 1))
      .then(() => {
        longest[kind] = Math.max(longest[kind], performance.now() - beganAt);
        open.delete(request);
      });
    open.add(request);
  };
  const pay = async (): Promise<void> => {
    await client.get("order", `o${(tally.begun++ * 7_919) % orders}`).pay();
    tally.payments += 1;
  };
  const find = async (): Promise<void> => {
    const customer = `c${tally.begun % (orders / ordersOfCustomer)}`;
    const { items } = await client.find("order", { customer }, { order: "rank" }).page();
    if (items.length !== ordersOfCustomer) tally.wrong += 1;
  };
  const total = async (): Promise<void> => {
    const least = tally.payments;
    const { count, sum } = await client.total("order", { sum: "paid" });
    if (count !== orders || sum < least || sum > tally.begun) tally.wrong += 1;
  };
  const timer = setInterval(() => {
    time("call", pay);
    time("search", tally.begun % 4 === 0 ? total : find);
  }, 1_000 / target.callsPerS).unref();
  return {
    /** Returns the longest times since it was last asked. */
    async takeLongest() {
      await sleep(500);
      await Promise.all(open);
      const taken = longest;
      longest = { call: 0, search: 0 };
      return taken;
    },
    async end() {
      clearInterval(timer);
      await Promise.all(open);
      return tally;
    },
  };
}

export const proof = clusterProof<Functions>(`${folder}/functions.ts`, {
  control: "a follower does not mark changed keys, so a takeover adopts outdated rows",
  fault: [
    "src/features/search/function-index.ts",
    "index?.changed(name) !== true",
    'index?.side !== "led" || !index.changed(name)',
  ],
  nodeArgs: ["--accept-deploys"],
  run,
});
