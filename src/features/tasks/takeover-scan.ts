/**
 * Finds the keys with tasks in the partitions that this node has begun to lead. The runtime does not
 * announce a packed key until it is due, but its tasks must be listed and counted before that. Only
 * keys with tasks are read, once each, and they stay packed or cold.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import { namesInSlices } from "../../runtime/scheduler/names-in-slices.ts";
import type { Entity } from "../../state/entity.ts";

/** The pace at which packed keys are read for their tasks, in bytes. */
export const readingPace: Pace = { sliceSize: 256 * 1024, pauseMs: 1 };
/** Skipping a key takes about as long as decoding this many bytes. */
const skipBytes = 32;
const keysPerStep = 1_024;

interface Finder {
  readonly isKnown: (partition: PartitionId, name: EntityName) => boolean;
  readonly found: (partition: PartitionId, entity: Entity) => void;
}

export class TakeoverScan {
  readonly #runtime: Runtime;
  readonly #finder: Finder;
  /** The unfinished scans. */
  readonly #reads = new Map<PartitionId, Iterator<number, undefined>>();
  readonly #scan: PacedScan<PartitionId>;
  readonly #waiters: (() => void)[] = [];

  constructor(runtime: Runtime, finder: Finder) {
    this.#runtime = runtime;
    this.#finder = finder;
    this.#scan = new PacedScan(runtime.scheduler, readingPace, this.#visit);
  }

  get isDone(): boolean {
    return this.#reads.size === 0;
  }

  /** Resolves once no partition is left to scan. */
  async done(): Promise<void> {
    if (!this.isDone) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  begin(partition: PartitionId): void {
    const replica = this.#runtime.partitions.replica(partition);
    if (replica === undefined || replica.entityCount === 0) return;
    this.#reads.set(partition, this.#read(partition, replica));
    this.#scan.add(partition);
  }

  end(partition: PartitionId): void {
    this.#reads.delete(partition);
    this.#scan.delete(partition);
    if (this.isDone) for (const resolve of this.#waiters.splice(0)) resolve();
  }

  readonly #visit = (partition: PartitionId): number => {
    const bytes = this.#reads.get(partition)?.next().value;
    if (bytes === undefined) this.end(partition);
    else this.#scan.add(partition);
    return bytes ?? 0;
  };

  /** Reads a partition's keys with tasks, and yields the cost of each step in bytes. */
  *#read(partition: PartitionId, replica: Replica<Entity>): Generator<number, undefined> {
    const names: EntityName[] = [];
    for (const slice of namesInSlices(replica, keysPerStep)) {
      names.push(...slice.filter((name) => hasTasks(replica, name)));
      yield slice.length * skipBytes;
    }
    for (const name of names) {
      const entity = this.#finder.isKnown(partition, name) ? undefined : replica.glance(name);
      if (entity === undefined || !(entity.hasTasks || entity.hasFailedTasks)) continue;
      this.#runtime.defects.run(() => this.#finder.found(partition, entity));
      yield entity.byteSize;
    }
  }
}

function hasTasks(replica: Replica<Entity>, name: EntityName): boolean {
  const awake = replica.awakeEntity(name);
  return awake
    ? awake.hasTasks || awake.hasFailedTasks
    : replica.knownSummary(name)?.hasTasks === true;
}
