/** Reads copies of the store in a world of their own, so that the run is not disturbed. */
import type { Functions } from "../../../src/definition/function-definition.ts";
import { Archive } from "../../../src/features/bucket/archive.ts";
import { blockingGzip } from "../../../src/features/bucket/format/gzip.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { isoTime } from "../../../src/platform/iso-time.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { keyWithLedger } from "../judges/transfer-judge.ts";
import type { Scenario } from "../scenario.ts";
import { prefix, type StoreCopy } from "./store-watch.ts";

const loadLimitMs = 30_000;
const resolveMs = 3_000;

export class Audit {
  readonly #cluster: SimulatedCluster;

  private constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  static async of(store: StoreCopy, scenario: Scenario, functions: Functions): Promise<Audit> {
    const { seed, partitionCount } = scenario;
    const cluster = await SimulatedCluster.create({ functions, seed, partitionCount });
    cluster.time.jump(store.wallNow - cluster.time.exactWallNow);
    for (const [key, bytes] of store.objects) cluster.bucket.objects.set(key, bytes);
    return new Audit(cluster);
  }

  /** Says what an instant lacks, if anything. This is far cheaper than loading it. */
  async damageOf(key: string): Promise<string | undefined> {
    const { time, bucket } = this.#cluster;
    const platform = time.node("auditor");
    const archive = new Archive(bucket.open(prefix, platform), blockingGzip, platform);
    try {
      const { objects } = await time.settled(archive.readInstant(key));
      const lost = objects.find((object) => !bucket.objects.has(`${prefix}/${object.key}`));
      return lost && `${key} needs ${lost.key}, which is missing`;
    } catch (error) {
      return String(error);
    }
  }

  /** Starts a copy as `--from` and `--at` do. Returns its stopped node, or why it did not start. */
  async load(at: number): Promise<LatticeNode | string> {
    const { time } = this.#cluster;
    const from = { url: `s3://simulated/${prefix}`, at: isoTime(at) };
    const life = this.#cluster.start("copy", { join: [], from });
    await time.run({
      untilAt: time.now + loadLimitMs,
      condition: () => life.state !== "up" || life.node?.isReady === true,
    });
    const result = life.node?.isReady === true ? life.node : (life.problem?.message ?? "it hangs");
    // An instant may hold intents, which the copy resolves by the decisions that it holds.
    if (typeof result !== "string" && keyWithLedger([result]) !== undefined)
      await time.sleep(resolveMs);
    this.#cluster.crash("copy");
    return result;
  }
}
