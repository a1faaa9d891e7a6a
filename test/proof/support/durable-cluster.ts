/** Three durable node processes that can be killed and started again. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { RealCluster, type RealClusterOptions } from "../../support/real-cluster.ts";

export interface DurableClusterOptions extends Omit<RealClusterOptions, "nodes" | "nodeArgs"> {
  /** More options of `npm run node`. */
  readonly args?: readonly string[];
}

export class DurableCluster {
  readonly #cluster: RealCluster;
  readonly #folder: string;

  private constructor(cluster: RealCluster, folder: string) {
    this.#cluster = cluster;
    this.#folder = folder;
  }

  static async start(options: DurableClusterOptions): Promise<DurableCluster> {
    const folder = await mkdtemp(path.join(tmpdir(), "durable-cluster-"));
    const cluster = await RealCluster.start({
      ...options,
      nodes: 3,
      nodeArgs: (index) => [
        ...(options.args ?? []),
        "--log=info",
        "--durable",
        "--data-dir",
        path.join(folder, `node-${index}`),
      ],
    });
    await cluster.balanced();
    return new DurableCluster(cluster, folder);
  }

  get nodes(): readonly NodeProcess[] {
    return this.#cluster.nodes;
  }

  get addresses(): readonly string[] {
    return this.#cluster.addresses;
  }

  /**
   * Returns the pids of the running nodes that were ever suspected. Such a node either still is, or
   * has logged its refutation. Unlike events, the log covers the node's start. Call this before
   * each kill, while all nodes run.
   */
  async suspects(): Promise<number[]> {
    const members = (await Promise.all(this.nodes.map((node) => node.members()))).flat();
    const doubted = members.filter(({ status }) => status !== "alive").map(({ id }) => id);
    return this.nodes
      .filter(({ id, output }) => doubted.includes(id) || output.includes("refuted a suspicion"))
      .map(({ pid }) => pid);
  }

  /** Kills a node and lets an empty one join in its place, which has to copy everything. */
  async replace(index: number): Promise<void> {
    await this.wipe(index);
    await this.restart([index]);
  }

  /** Kills a node, and removes its folder. */
  async wipe(index: number): Promise<void> {
    await this.nodes[index]!.kill();
    await rm(path.join(this.#folder, `node-${index}`), { recursive: true });
  }

  /** Starts killed nodes, and waits until every partition has its copies, whoever leads it. */
  async bringBack(indexes: readonly number[]): Promise<void> {
    await Promise.all(indexes.map((index) => this.#cluster.restart(index)));
    await until("every partition has its copies", 3 * patienceMs, () => this.#cluster.isWhole());
  }

  /** Kills these nodes, starts them from their folders, and waits until all copies are equal. */
  async restart(indexes: readonly number[]): Promise<void> {
    await Promise.all(indexes.map((index) => this.nodes[index]!.kill()));
    await Promise.all(indexes.map((index) => this.#cluster.restart(index)));
    await this.atRest();
  }

  /** Starts a killed node from its folder. Unlike `restart`, this also ends while calls go on. */
  async revive(index: number): Promise<void> {
    await this.#cluster.restart(index);
    await this.balanced();
  }

  balanced(): Promise<void> {
    return this.#cluster.balanced();
  }

  atRest(): Promise<void> {
    // A join may have to copy gigabytes.
    return this.#cluster.atRest(3 * patienceMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.close();
    await rm(this.#folder, { recursive: true });
  }
}
