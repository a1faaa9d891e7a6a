/**
 * Shortens the next start of a node with a data folder. A start has to rebuild each key that changed
 * after its last image. So a partition with many such keys gets a full image, which also spares the
 * start their commits. With `coldKeys`, the other partitions get images of single keys.
 * No data depends on this work, which may end at any point.
 */
import { pause } from "../../platform/pause.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import { sliceMs } from "../scheduler/time-slice.ts";
import type { KeyBudgetOptions } from "./key-budget.ts";
import type { KeyTotals } from "./key-totals.ts";

/** A node is idle if its copies took fewer than one change a second over this many seconds. */
const idleSeconds = 10;
/** One visit to a partition packs and writes about this much of single keys. */
const visitBytes = 128 * 1024;
/** A running node makes at most this many visits a second, within one time slice. */
const visitsMax = 16;
/** A leaving node spends at most this long on full images, and then on those of single keys. */
const leaveMsMax = { partitions: 10_000, keys: 3_000 };
/** A leaving node's checkpoint pauses while this many bytes wait for the disk, since the stop must wait for them. */
const backlogBytesMax = 4 * 1024 * 1024;
/**
 * A full image is due once it spares a start so many keys, this share of all, and one more for so
 * many bytes that it writes. The share is large because an image has a price: after a start, the
 * copy cannot tell what changed before it, and sends a full copy to an owner that lacks any of that.
 */
const imageDue = { keyCount: 8, share: 1 / 4, bytesPerKey: 16 * 1024 };

export type CheckpointDisk = Pick<
  NodeDisk,
  "backlogBytes" | "cold" | "figures" | "isReadyForImage" | "isWritable" | "note"
>;

interface CheckpointOptions extends Pick<KeyBudgetOptions, "isBusy"> {
  readonly disk: CheckpointDisk | undefined;
  readonly platform: Pick<NodePlatform, "clock" | "timers">;
  readonly replicas: readonly (Replica<Entity> | undefined)[];
  readonly totals: KeyTotals;
  readonly defects: Defects;
}

/** The work of a leaving node. After each short step, it says whether it has to wait for the disk. */
type Steps = Generator<"go on" | "wait", undefined>;

export class Checkpoints {
  readonly #options: CheckpointOptions;
  #seconds = 0;
  #positionSum = 0;
  #isIdle = false;
  #next = 0;
  /** The size of the log that this process found. */
  readonly #bytesAtStart: number;
  /** The estimated size of all full images that were written as checkpoints. */
  #imageBytes = 0;

  constructor(options: CheckpointOptions) {
    this.#options = options;
    this.#bytesAtStart = options.disk?.figures.bytes ?? 0;
  }

  /** Writes some keys that are already packed, if the node can afford it. Call it every second. */
  look(): void {
    const { disk, replicas, platform } = this.#options;
    if (disk?.isWritable !== true) return;
    if (++this.#seconds % idleSeconds === 0) this.#judgeIdleness();
    const writesKeys = this.#mayAffordKeys(disk);
    const endsAt = platform.clock.now() + sliceMs;
    for (let count = 0; count < visitsMax && platform.clock.now() < endsAt; count++) {
      const replica = replicas[this.#next];
      if (replica !== undefined && isImageDue(replica)) {
        if (!this.#mayAffordImage(disk)) return;
        this.#writeImage(replica, disk);
      } else if (writesKeys && this.#writeKeys(this.#next)) continue;
      this.#next = (this.#next + 1) % replicas.length;
    }
  }

  #judgeIdleness(): void {
    const { replicas } = this.#options;
    const sum = replicas.reduce((all, replica) => all + (replica?.progress?.position ?? 0), 0);
    this.#isIdle = Math.abs(sum - this.#positionSum) < idleSeconds;
    this.#positionSum = sum;
  }

  /**
   * The checkpoints of a busy node take up to half of what its log held at the start and has taken
   * since. A busy node with cold keys writes none, as it already writes images to evict keys.
   */
  #mayAffordImage({ cold, figures, isReadyForImage }: CheckpointDisk): boolean {
    if (!isReadyForImage || this.#isIdle) return isReadyForImage;
    return cold === undefined && this.#imageBytes < (this.#bytesAtStart + figures.syncedBytes) / 2;
  }

  #mayAffordKeys({ cold, backlogBytes }: CheckpointDisk): boolean {
    return this.#isIdle && cold !== undefined && backlogBytes === 0;
  }

  /** Packs and writes the keys of a node that no longer serves, for as long as `mayGoOn`. */
  async leave(mayGoOn: () => boolean): Promise<void> {
    const { disk } = this.#options;
    if (disk === undefined) return;
    await this.#run(this.#imageSteps(disk), leaveMsMax.partitions, mayGoOn);
    if (disk.cold !== undefined) await this.#run(this.#keySteps(), leaveMsMax.keys, mayGoOn);
  }

  *#imageSteps(disk: CheckpointDisk): Steps {
    for (const [partition, replica] of this.#options.replicas.entries()) {
      if (replica === undefined || !isImageDue(replica, replica.memory.awakeKeys)) continue;
      while (this.#pack(partition)) yield "go on";
      if (!isImageDue(replica)) continue;
      yield* untilReady(disk);
      this.#writeImage(replica, disk);
      yield "go on";
      // A stop abandons an image that is not complete.
      yield* untilReady(disk);
    }
  }

  *#keySteps(): Steps {
    for (const partition of this.#options.replicas.keys())
      while (this.#writeKeys(partition) || this.#pack(partition)) yield "go on";
  }

  async #run(steps: Steps, msMax: number, mayGoOn: () => boolean): Promise<void> {
    const { disk, platform } = this.#options;
    const { clock, timers } = platform;
    const endsAt = clock.now() + msMax;
    let pausedAt = clock.now();
    while (disk?.isWritable === true && mayGoOn() && clock.now() < endsAt) {
      const isFree = disk.backlogBytes <= backlogBytesMax && clock.now() < pausedAt + sliceMs;
      const step = isFree ? steps.next().value : "wait";
      if (step === undefined) return;
      if (step === "go on") continue;
      await pause(timers, 1);
      pausedAt = clock.now();
    }
  }

  #writeImage(replica: Replica<Entity>, disk: CheckpointDisk): void {
    this.#imageBytes += bytesOf(replica);
    this.#options.defects.run(() => replica.writeImage());
    // Otherwise the node's own record could be all that keeps an old segment.
    disk.note({});
  }

  /** Writes images of some of a partition's keys. Returns whether there were any. */
  #writeKeys(partition: number): boolean {
    return this.#change(partition, (replica) => replica.checkpoint(visitBytes));
  }

  /** Packs some of a partition's keys. Returns whether there were any. */
  #pack(partition: number): boolean {
    return this.#change(partition, (replica) => replica.pack(visitBytes, this.#options.isBusy));
  }

  /** @param change returns the bytes that it has dealt with */
  #change(partition: number, change: (replica: Replica<Entity>) => number): boolean {
    const { replicas, totals, defects } = this.#options;
    const replica = replicas[partition];
    if (replica === undefined) return false;
    let bytes = 0;
    defects.run(() => (bytes = change(replica)));
    if (bytes > 0) totals.touch(partition);
    return bytes > 0;
  }
}

function* untilReady(disk: CheckpointDisk): Steps {
  while (!disk.isReadyForImage) yield "wait";
}

/** @param moreCount how many more keys are about to be packed */
function isImageDue(replica: Replica<Entity>, moreCount = 0): boolean {
  const count = replica.rebuildCount + moreCount;
  if (count < imageDue.keyCount) return false;
  const { awakeKeys, packedKeys, coldKeys } = replica.memory;
  const keyCount = awakeKeys + packedKeys + coldKeys;
  return count >= imageDue.share * keyCount + bytesOf(replica) / imageDue.bytesPerKey;
}

/** Estimates the size of a partition's full image. The memory of awake keys exceeds their images. */
function bytesOf({ memory }: Replica<Entity>): number {
  return memory.awakeBytes + memory.packedBytes + memory.coldBytes + memory.indexBytes;
}
