/** Fills the partitions of a cluster that this node is about to create, within its memory. */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { letOthersRun, pause } from "../../platform/pause.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import type { SavedPart } from "../../replication/copy/images.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import type { Founding } from "../keeper.ts";
import { imageBytes } from "../partitions/image-contents.ts";
import { isOverfull } from "../partitions/key-budget.ts";
import type { Partitions } from "../partitions/partitions.ts";

/** Loading pauses while more than this waits for the disk. */
const backlogBytesMax = 8 * 1024 * 1024;
const pollMs = 2;

export interface FirstCopiesOptions {
  readonly platform: NodePlatform;
  readonly partitions: Pick<Partitions, "prepare" | "backpressure" | "budget">;
  readonly disk: Pick<NodeDisk, "note" | "backlogBytes" | "failure"> | undefined;
}

export class FirstCopies implements Founding {
  readonly genesis: string;
  readonly #options: FirstCopiesOptions;
  #replicas: readonly Replica<Entity>[] | undefined;

  constructor(genesis: string, options: FirstCopiesOptions) {
    this.genesis = genesis;
    this.#options = options;
  }

  get replicas(): readonly Replica<Entity>[] {
    if (this.#replicas !== undefined) return this.#replicas;
    const { disk, partitions } = this.#options;
    disk?.note({ isLoading: true });
    return (this.#replicas = partitions.prepare(this.genesis));
  }

  load(partition: PartitionId, part: SavedPart): void {
    this.replicas[partition]!.load(part);
    this.#options.partitions.budget.totals.touch(partition);
    this.#options.partitions.backpressure.charge(
      imageBytes({ entities: part.entities ?? [], log: [] }),
    );
  }

  async room(): Promise<void> {
    const { platform, partitions } = this.#options;
    await letOthersRun(platform);
    await this.#diskBacklog(backlogBytesMax);
    const { budget } = partitions;
    if (!isOverfull(platform, () => budget.total("awakeBytes") + budget.total("packedBytes")))
      return;
    throw new LatticeError(
      "failed_precondition",
      "the saved keys do not fit in memory: give this node more, or start it with dataDir and " +
        "coldKeys (--data-dir, --cold-keys)",
    );
  }

  async finish(): Promise<void> {
    await this.#diskBacklog(0);
    if (this.#replicas !== undefined) this.#options.disk?.note({ isLoading: false });
  }

  async #diskBacklog(bytesMax: number): Promise<void> {
    const { disk, platform } = this.#options;
    while (disk !== undefined) {
      if (disk.failure !== undefined) throw disk.failure;
      if (disk.backlogBytes <= bytesMax) return;
      await pause(platform.timers, pollMs);
    }
  }
}
