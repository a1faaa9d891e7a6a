/** Three durable node processes that hold one chat room, and can be killed and started again. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { connect } from "latticework/client";
import type { NodeProcess } from "../../../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { RealCluster, type RealClusterOptions } from "../../../support/real-cluster.ts";
import { roomOf, type Room } from "./chat.ts";
import type { Functions } from "./functions.ts";

export const lobby = { functionName: "room", key: "lobby" } as const;

export type ChatClusterOptions = Pick<RealClusterOptions, "partitions" | "root">;

export class ChatCluster {
  readonly #cluster: RealCluster;
  readonly #folder: string;

  private constructor(cluster: RealCluster, folder: string) {
    this.#cluster = cluster;
    this.#folder = folder;
  }

  static async start(options: ChatClusterOptions): Promise<ChatCluster> {
    const folder = await mkdtemp(path.join(tmpdir(), "long-chat-"));
    const cluster = await RealCluster.start({
      ...options,
      nodes: 3,
      functionsFile: "test/proof/support/long-chat/functions.ts",
      nodeArgs: (index) => [
        "--log=info",
        "--durable",
        "--data-dir",
        path.join(folder, `node-${index}`),
      ],
    });
    await cluster.balanced();
    return new ChatCluster(cluster, folder);
  }

  get nodes(): readonly NodeProcess[] {
    return this.#cluster.nodes;
  }

  async withRoom<T>(use: (room: Room) => Promise<T>): Promise<T> {
    await using client = await connect<Functions>({ nodes: this.#cluster.addresses });
    return await use(roomOf(client, lobby.key));
  }

  /** Returns the index of the room's primary. */
  async primary(): Promise<number> {
    const { node } = await this.withRoom((room) => room.with({ reply: "full" }).size());
    return this.nodes.findIndex(({ id }) => id === node);
  }

  /** Kills a node and lets an empty one join in its place, which has to copy the whole room. */
  async replace(index: number): Promise<void> {
    await this.nodes[index]!.kill();
    await rm(path.join(this.#folder, `node-${index}`), { recursive: true });
    await this.restart([index]);
  }

  /** Kills these nodes, starts them from their folders, and waits until all copies are equal. */
  async restart(indexes: readonly number[]): Promise<void> {
    await Promise.all(indexes.map((index) => this.nodes[index]!.kill()));
    await Promise.all(indexes.map((index) => this.#cluster.restart(index)));
    await this.atRest();
  }

  atRest(): Promise<void> {
    return this.#cluster.atRest(patienceMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.close();
    await rm(this.#folder, { recursive: true });
  }
}
