/**
 * Reports how many of the partitions that this node leads lack copies, which shows the progress of
 * a handover. It polls the partitions, but only while the node's events have a reader.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { EventPublisher } from "./event-publisher.ts";

const sampleMs = 500;
/**
 * A partition counts as under-replicated after this many consecutive samples, because under load
 * the slowest owner is always slightly behind.
 */
const samplesInRow = 4;

export interface ReplicationWatchOptions {
  readonly timers: Pick<Timers, "after">;
  readonly events: EventPublisher;
  /** The partitions led by this node that currently have a missing or lagging copy. */
  underReplicated(): Iterable<PartitionId>;
}

export class ReplicationWatch {
  readonly #options: ReplicationWatchOptions;
  /** The number of consecutive samples in which each partition was under-replicated. */
  #lacking = new Map<PartitionId, number>();
  #toldCount = 0;
  #isOn = false;

  constructor(options: ReplicationWatchOptions) {
    this.#options = options;
  }

  /** Starts polling, which stops when the node's events have no reader left. */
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
