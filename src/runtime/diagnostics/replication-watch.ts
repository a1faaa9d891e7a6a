/**
 * Reports how many of the partitions that this node leads lack copies: how far a handoff has got,
 * and when it is complete. Partitions do not know of each other, so this polls them, and only while
 * somebody reads the events.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Announcer } from "./announcer.ts";

const sampleMs = 500;
/**
 * A partition counts once it was found lacking so often in a row: under load, the slowest owner is
 * always slightly behind.
 */
const samplesInRow = 4;

export interface ReplicationWatchOptions {
  readonly timers: Pick<Timers, "after">;
  readonly events: Announcer;
  /** Partitions led by this node that lack a copy, or one that keeps up, at this moment. */
  underReplicated(): Iterable<PartitionId>;
}

export class ReplicationWatch {
  readonly #options: ReplicationWatchOptions;
  /** How often in a row each partition was found lacking. */
  #lacking = new Map<PartitionId, number>();
  #toldCount = 0;
  #isOn = false;

  constructor(options: ReplicationWatchOptions) {
    this.#options = options;
  }

  /** Polls until nobody reads any more. */
  start(): void {
    if (this.#isOn) return;
    this.#isOn = true;
    this.#lookLater();
  }

  #lookLater(): void {
    this.#options.timers.after(sampleMs, () => {
      if (this.#options.events.isHeard) {
        this.#lookLater();
        this.#look();
        return;
      }
      this.#isOn = false;
      this.#toldCount = 0;
      this.#lacking.clear();
    });
  }

  #look(): void {
    const { events } = this.#options;
    const lacking = new Map<PartitionId, number>();
    let partitionCount = 0;
    for (const partition of this.#options.underReplicated()) {
      const times = (this.#lacking.get(partition) ?? 0) + 1;
      lacking.set(partition, times);
      if (times >= samplesInRow) partitionCount += 1;
    }
    this.#lacking = lacking;
    if (partitionCount === this.#toldCount) return;
    this.#toldCount = partitionCount;
    events.tell({ type: "underReplicated.changed", partitionCount });
  }
}
