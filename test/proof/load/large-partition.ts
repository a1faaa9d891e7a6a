/**
 * `large-partition`: accounts under one tag take steady transfers on three durable nodes, through a
 * kill, a replacement, a backup and a restart of all. The same accounts without the tag are the yardstick.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "latticework/client";
import { eachIndex } from "../../../bench/lib/each-index.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { CliProcess } from "../../cli/cli-process.ts";
import { Plant } from "../../support/plant.ts";
import { smokeCluster } from "../../support/real-cluster.ts";
import { exactly, none, type Figure, type Proof, type ProofOptions } from "../proof.ts";
import { DurableCluster } from "../support/durable-cluster.ts";
import type { functions } from "./large-partition/functions.ts";

type Bank = readonly [accountCount: number, tag: string];

const banks: readonly Bank[] = [
  [100_000, "{bank}"],
  [1_000_000, "{bank}"],
  [1_000_000, ""],
];
/** Even these accounts take several slices. */
const smokeBank: Bank = [10_000, "{bank}"];
const functionsFile = "test/proof/load/large-partition/functions.ts";
const [openingBalance, callerCount] = [100, 16];

export const proof: Proof = {
  control: "a backup loses a key wherever it merges two slices",
  async run(options) {
    const plant = options.control ? Plant.create() : undefined;
    const verdict = { figures: [] as Figure[], counts: {}, records: [] };
    try {
      plant?.change("src/model/sort-in-steps.ts", "return merged", "return merged.slice(1)");
      for (const bank of options.smoke ? [smokeBank] : banks) {
        const partitions = options.smoke ? smokeCluster.partitions : undefined;
        await using cluster = await DurableCluster.start({
          functionsFile,
          root: plant?.root,
          partitions,
        });
        const { figures, counts } = await run(cluster, bank, options);
        verdict.figures.push(...figures);
        Object.assign(verdict.counts, counts);
      }
      return verdict;
    } finally {
      plant?.remove();
    }
  },
};

async function run(cluster: DurableCluster, [count, tag]: Bank, { smoke, say }: ProofOptions) {
  const label = `${count} ${tag === "" ? "spread" : "in one partition"}`;
  const options = { nodes: cluster.addresses, timeoutMs: patienceMs };
  await using client = await connect<typeof functions>(options);
  const at = (id: number) => client.get("account", `${tag}${id}`);
  await eachIndex(0, count, (id) => at(id).deposit(openingBalance), 1_024);
  say(`${label}: filled`);
  const counts: Record<string, string> = {};
  const processes = new Set(cluster.nodes);
  let [drawnCount, failedCount, savedCount] = [0, 0, 0];

  async function underTransfers(what: string, disturb: () => Promise<unknown>): Promise<void> {
    const [beganAt, drawnBefore] = [Date.now(), drawnCount];
    let [isOver, longestMs] = [false, 0];
    const callers = Array.from({ length: callerCount }, async () => {
      while (!isOver) {
        const [from, calledAt] = [(++drawnCount * 7_919) % count, Date.now()];
        const paid = at(from).pay(`${tag}${(from + count / 2) % count}`);
        await paid.catch((error: unknown) => failedCount++ === 0 && say(String(error)));
        longestMs = Math.max(longestMs, Date.now() - calledAt);
      }
    });
    await disturb().finally(() => (isOver = true));
    await Promise.all(callers);
    const blockMs = longestBlockMs(cluster, beganAt);
    const work = `${drawnCount - drawnBefore} transfers in ${Date.now() - beganAt} ms`;
    counts[`${label}, ${what}`] = `longest answer ${longestMs} ms, block ${blockMs} ms; ${work}`;
    say(`${label}, ${what}: ${counts[`${label}, ${what}`]}`);
    for (const node of cluster.nodes) processes.add(node);
  }

  await underTransfers("no fault", () => pause(smoke ? 500 : 20_000));
  const { node: primary } = await at(0).with({ reply: "full" }).deposit(0);
  const victim = cluster.nodes.findIndex(({ id }) => id === primary);
  await underTransfers("kill and replacement", () =>
    cluster.wipe(victim).then(() => cluster.bringBack([victim])),
  );
  await underTransfers("backup", async () => (savedCount = await backUp(cluster)));
  await underTransfers("restart of all", async () => {
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await cluster.bringBack([0, 1, 2]);
  });
  const total = await client.total("account", { sum: "balance" });
  await cluster.atRest();
  const differing = [...processes].filter(({ output }) => output.includes("a copy differed"));
  const figures = [
    exactly(`${label}: accounts`, total.count, count),
    exactly(`${label}: money`, total.sum, count * openingBalance),
    exactly(`${label}: accounts in the backup`, savedCount, count),
    none(`${label}: failed transfers`, failedCount),
    none(`${label}: nodes whose copy differed`, differing.length),
  ];
  return { figures, counts };
}

function longestBlockMs({ nodes }: DurableCluster, sinceAt: number): number {
  const blocks = nodes.flatMap(({ output }) => [...output.matchAll(/blocked at (\d+) for (\d+)/g)]);
  return Math.max(0, ...blocks.map(([, at, ms]) => (Number(at) >= sinceAt ? Number(ms) : 0)));
}

/** Returns how many keys the backup holds. */
async function backUp({ addresses }: DurableCluster): Promise<number> {
  const folder = await mkdtemp(path.join(tmpdir(), "large-partition-"));
  const words = ["state", "backup", path.join(folder, "backup"), "--json", "--node", addresses[0]!];
  const { how, stdout, stderr } = await new CliProcess(words).ended;
  await rm(folder, { recursive: true });
  if (how !== 0) throw new Error(`state backup ended with ${how}: ${stderr}`);
  return (JSON.parse(stdout) as { keys: number }).keys;
}
