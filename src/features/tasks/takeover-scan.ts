/**
 * Finds the keys with tasks in the partitions that this node has begun to lead. The runtime does not
 * announce a packed key until it is due, but its tasks must be listed and counted before that. Only
 * keys with tasks are read, once each, and they stay packed or cold.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import type { Entity } from "../../state/entity.ts";

/** The pace at which packed keys are read for their tasks, in bytes. */
export const readingPace: Pace = { sliceSize: 256 * 1024, pauseMs: 1 };
/** Skipping a key takes about as long as decoding this many bytes. */
const skipBytes = 16;

interface Finder {
  readonly isKnown: (partition: PartitionId, name: EntityName) => boolean;
  readonly found: (partition: PartitionId, entity: Entity) => void;
}

export class TakeoverScan {
  readonly #runtime: Runtime;
  readonly #finder: Finder;
  /** The names that are still to be visited, by partition. */
  readonly #unseen = new Map<PartitionId, Iterator<EntityName>>();
  readonly #scan: PacedScan<PartitionId>;
  readonly #waiters: (() => void)[] = [];

  constructor(runtime: Runtime, finder: Finder) {
    this.#runtime = runtime;
    this.#finder = finder;
    this.#scan = new PacedScan(runtime.scheduler, readingPace, this.#visit);
  }

  get isDone(): boolean {
    return this.#unseen.size === 0;
  }

  /** Resolves once no partition is left to scan. */
  async done(): Promise<void> {
    if (!this.isDone) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  begin(partition: PartitionId): void {
    const replica = this.#runtime.partitions.replica(partition);
    if (replica === undefined || replica.entityCount === 0) return;
    this.#unseen.set(partition, replica.entityNames()[Symbol.iterator]());
    this.#scan.add(partition);
  }

  end(partition: PartitionId): void {
    this.#unseen.delete(partition);
    this.#scan.delete(partition);
    if (this.isDone) for (const resolve of this.#waiters.splice(0)) resolve();
  }

  readonly #visit = (partition: PartitionId, budget: number): number => {
    this.#scan.add(partition);
    let bytes = 0;
    this.#runtime.defects.run(() => {
      while (bytes < budget) {
        const next = this.#unseen.get(partition)?.next();
        if (next === undefined || next.done === true) return this.end(partition);
        bytes += skipBytes;
        const entity = this.#readIfWanted(partition, next.value);
        if (entity === undefined) continue;
        bytes += entity.byteSize;
        this.#finder.found(partition, entity);
      }
    });
    return bytes;
  };

  #readIfWanted(partition: PartitionId, name: EntityName): Entity | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    if (replica === undefined || this.#finder.isKnown(partition, name)) return undefined;
    const awake = replica.awakeEntity(name);
    if (awake !== undefined) return awake.hasTasks || awake.hasFailedTasks ? awake : undefined;
    return replica.summary(name)?.hasTasks === true ? replica.glance(name) : undefined;
  }
}
