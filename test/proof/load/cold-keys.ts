/**
 * `cold-keys`: three real processes each hold ten times their heap in keys of 20 KB.
 *
 *   write ─▶ kill one, and write on ─▶ it returns ─▶ an empty node replaces another ─▶ restart all
 *
 * Samples are read on the way, and every key at the end, when the node that joined leads its share.
 * Memory is judged by the peak resident size of every process that ran.
 */
import { Plant } from "../../support/plant.ts";
import { atMost, exactly, none, type Proof, type ProofOptions, type Verdict } from "../proof.ts";
import { DurableCluster } from "../support/durable-cluster.ts";
import { targets } from "../targets.ts";
import { Orders } from "./cold-keys/orders.ts";

const megabyte = 1e6;
/** Even in the smoke, most keys do not fit the share of memory that keys may take. */
const smokeSize = { heapMb: 64, dataMb: 60, partitions: 32 };
const sampleStep = 50;

async function run(options: ProofOptions): Promise<Verdict> {
  const { heapMb, dataMb, partitions } = options.smoke ? smokeSize : targets.coldKeys;
  const plant = options.control ? Plant.create() : undefined;
  try {
    plant?.change(
      "src/replication/keys/key-store.ts",
      "slot.committed = entity;",
      "slot.committed = this.isCold(name) ? this.#factory.create(name) : entity;",
    );
    // The key must lose its record too, or the store's own assertions would stop the run.
    plant?.change(
      "src/replication/keys/key-store.ts",
      "if (isCurrent || this.#mayKeep(top))",
      "if (slot.committed === entity && (isCurrent || this.#mayKeep(top)))",
    );
    await using cluster = await DurableCluster.start({
      functionsFile: "test/proof/load/cold-keys/functions.ts",
      // The first stack trace would parse the source map of the whole bundle, which takes 30 MB.
      flags: [
        "--no-enable-source-maps",
        `--max-old-space-size=${heapMb}`,
        "--max-semi-space-size=8",
      ],
      args: ["--cold-keys"],
      partitions,
      root: plant?.root,
    });
    return await judge(cluster, (dataMb * megabyte) / targets.coldKeys.keyBytes, options);
  } finally {
    plant?.remove();
  }
}

async function judge(
  cluster: DurableCluster,
  keyCount: number,
  { smoke, say }: ProofOptions,
): Promise<Verdict> {
  const orders = new Orders(cluster.addresses);
  const suspects = new Set<number>();
  let peakMb = 0;
  const inspect = async (step: string): Promise<void> => {
    for (const pid of await cluster.suspects()) suspects.add(pid);
    const loads = await Promise.all(cluster.nodes.map((node) => node.load()));
    const peaks = loads.map(({ residentPeakBytes }) => Math.ceil(residentPeakBytes / megabyte));
    const blockMs = Math.max(...loads.map(({ loopDelayMaxMs }) => loopDelayMaxMs));
    peakMb = Math.max(peakMb, ...peaks);
    say(`${step}: peaks of ${peaks.join(", ")} MB; longest block ${blockMs.toFixed(0)} ms`);
  };

  for (const share of [0.3, 0.6, 0.9]) {
    await orders.placeUpTo(Math.floor(share * keyCount));
    await inspect(`${100 * share} % written`);
  }
  await Promise.all([orders.placeUpTo(keyCount), cluster.nodes[0]!.kill()]);
  await orders.amend(sampleStep);
  const afterKill = await orders.check(sampleStep / 2);
  say("all written, with one node killed");
  await cluster.restart([0]);
  await inspect("it has returned");
  await Promise.all([cluster.replace(1), orders.amend(sampleStep)]);
  const afterJoin = await orders.check(sampleStep / 2);
  await inspect("an empty node has joined");
  await cluster.restart([0, 1, 2]);
  // Handing over partitions that hold data takes half a minute.
  if (!smoke) await cluster.balanced();
  await inspect("all have restarted");
  const atEnd = await orders.check(1);
  await inspect("every key is read");

  return {
    counts: { keys: keyCount },
    figures: [
      none("wrong samples after the kill", afterKill.wrongCount),
      none("wrong samples after the join", afterJoin.wrongCount),
      none("wrong keys after the restart", atEnd.wrongCount),
      exactly("total of all counters", atEnd.changeCount, orders.changeCount),
      atMost("peak memory of a process", peakMb, targets.coldKeys.residentMbMax, "MB"),
      // Smokes run beside other tests, which may stall a node.
      ...(smoke ? [] : [none("running nodes that were suspected", suspects.size)]),
    ],
    records: [],
  };
}

export const proof: Proof = { control: "a key that returns from disk is empty", run };
