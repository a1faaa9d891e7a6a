/**
 * Shortens the next start of a node with `coldKeys`. A start has to rebuild each key that changed
 * after its last image, so the node writes images of such keys while it is idle and when it leaves.
 * No data depends on this work, which may end at any point.
 */
import { pause } from "../../platform/pause.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { Defects } from "../diagnostics/defects.ts";
import { sliceMs } from "../scheduler/time-slice.ts";
import type { KeyBudgetOptions } from "./key-budget.ts";
import type { KeyTotals } from "./key-totals.ts";

/** A node is idle if its copies took fewer than one change a second over this many seconds. */
const idleSeconds = 10;
/** One visit to a partition packs and writes about this much. */
const visitBytes = 128 * 1024;
/** An idle node makes at most this many visits a second, within one time slice. */
const idleVisitsMax = 16;
/** A leaving node spends at most this long on its checkpoint. */
const leaveMsMax = 3_000;
/** A leaving node's checkpoint pauses while this many bytes wait for the disk, since the stop must wait for them. */
const backlogBytesMax = 4 * 1024 * 1024;

interface CheckpointOptions extends Pick<KeyBudgetOptions, "disk" | "isBusy"> {
  readonly platform: Pick<NodePlatform, "clock" | "timers">;
  readonly replicas: readonly (Replica<Entity> | undefined)[];
  readonly totals: KeyTotals;
  readonly defects: Defects;
}

export class Checkpoints {
  readonly #options: CheckpointOptions;
  #seconds = 0;
  #positionSum = 0;
  #isIdle = false;
  #next = 0;

  constructor(options: CheckpointOptions) {
    this.#options = options;
  }

  /** Writes a few keys that are already packed, if the node is idle. Call it every second. */
  look(): void {
    const { disk, replicas, platform } = this.#options;
    if (disk?.mayEvict !== true) return;
    if (++this.#seconds % idleSeconds === 0) {
      const sum = replicas.reduce((all, replica) => all + (replica?.progress?.position ?? 0), 0);
      this.#isIdle = Math.abs(sum - this.#positionSum) < idleSeconds;
      this.#positionSum = sum;
    }
    if (!this.#isIdle || disk.backlogBytes > 0) return;
    const endsAt = platform.clock.now() + sliceMs;
    for (let count = 0; count < idleVisitsMax && platform.clock.now() < endsAt; count++)
      if (!this.#visit(this.#next, 0)) this.#next = (this.#next + 1) % replicas.length;
  }

  /** Packs and writes the keys of a node that no longer serves, for as long as `mayGoOn`. */
  async leave(mayGoOn: () => boolean): Promise<void> {
    const { disk, replicas, platform } = this.#options;
    const { clock, timers } = platform;
    const endsAt = clock.now() + leaveMsMax;
    let pausedAt = clock.now();
    for (let partition = 0; partition < replicas.length;) {
      if (disk?.mayEvict !== true || !mayGoOn() || clock.now() >= endsAt) return;
      if (disk.backlogBytes > backlogBytesMax || clock.now() >= pausedAt + sliceMs) {
        await pause(timers, 1);
        pausedAt = clock.now();
      } else if (!this.#visit(partition, visitBytes)) partition++;
    }
  }

  /** Writes some of a partition's keys, or else packs some. Returns whether there were any. */
  #visit(partition: number, packBytes: number): boolean {
    const { replicas, isBusy, totals, defects } = this.#options;
    const replica = replicas[partition];
    if (replica === undefined) return false;
    let bytes = 0;
    defects.run(() => (bytes = replica.checkpoint(visitBytes) || replica.pack(packBytes, isBusy)));
    if (bytes > 0) totals.touch(partition);
    return bytes > 0;
  }
}
