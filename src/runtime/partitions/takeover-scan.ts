/**
 * What a node inherits when it starts to lead a partition: calls that its entities have sent, and
 * timers that they have set. Finding them costs a pass over all entities, and after a crash a node
 * takes over hundreds of partitions for which calls are waiting. So it looks at a few partitions at
 * a time, after the calls that have arrived.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Entity } from "../../state/entity.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { Partitions } from "./partitions.ts";

/** Partitions per turn of the event loop. */
const sliceCount = 4;
/** Before each slice. */
const pauseMs = 2;

export interface TakeoverScanOptions {
  /** Closed when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly defects: Defects;
  readonly partitions: Pick<Partitions, "replica">;
  /** What takes over the pending work of each entity in a partition that this node leads. */
  readonly heirs: readonly Heir[];
}

interface Heir {
  entityChanged(partition: PartitionId, entity: Entity): void;
}

export class TakeoverScan {
  readonly #options: TakeoverScanOptions;
  readonly #waiting = new Set<PartitionId>();
  #isDue = false;

  constructor(options: TakeoverScanOptions) {
    this.#options = options;
  }

  /** This node has started to lead the partition. */
  began(partition: PartitionId): void {
    this.#waiting.add(partition);
    this.#goOn();
  }

  /** This node no longer leads the partition. */
  ended(partition: PartitionId): void {
    this.#waiting.delete(partition);
  }

  #goOn(): void {
    if (this.#isDue || this.#waiting.size === 0) return;
    this.#isDue = true;
    this.#options.timers.after(pauseMs, () => {
      this.#isDue = false;
      this.#takeSome();
      this.#goOn();
    });
  }

  #takeSome(): void {
    let count = 0;
    for (const partition of this.#waiting) {
      this.#waiting.delete(partition);
      this.#takeUp(partition);
      if (++count === sliceCount) return;
    }
  }

  #takeUp(partition: PartitionId): void {
    const { partitions, defects, heirs } = this.#options;
    for (const entity of partitions.replica(partition)?.awakeEntities() ?? []) {
      for (const heir of heirs) {
        defects.run(() => {
          heir.entityChanged(partition, entity);
        });
      }
    }
  }
}
