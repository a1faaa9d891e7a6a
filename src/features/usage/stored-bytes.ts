/** How much state each function has in the partitions that this node leads. */
import { splitEntityName, type PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { PacedScan } from "../../runtime/scheduler/paced-scan.ts";

/**
 * The scan pauses for `pauseMs` after about every `sliceSize` keys, so that the node can serve
 * calls.
 */
const pace = { sliceSize: 4_096, pauseMs: 1 };

/**
 * Sums each function's stored bytes in one pass over all keys. It pauses regularly so that the node
 * can serve calls.
 */
export class StoredBytesScan {
  readonly #runtime: Runtime;
  readonly #done: (bytes: ReadonlyMap<string, number>) => void;
  readonly #bytes = new Map<string, number>();
  readonly #left: Set<PartitionId>;

  /** @param done is called once with the bytes by function, never before the constructor returns */
  constructor(runtime: Runtime, done: (bytes: ReadonlyMap<string, number>) => void) {
    this.#runtime = runtime;
    this.#done = done;
    this.#left = new Set(Array.from({ length: runtime.routes.partitionCount }, (_, at) => at));
    const scan = new PacedScan(runtime.scheduler, pace, (at: PartitionId) => this.#visit(at));
    for (const partition of this.#left) scan.add(partition);
  }

  /** Completes the scan synchronously. */
  finish(): void {
    for (const partition of this.#left) this.#visit(partition);
  }

  #visit(partition: PartitionId): number {
    if (!this.#left.delete(partition)) return 0;
    const count = this.#runtime.partitions.isPrimary(partition) ? this.#count(partition) : 0;
    if (this.#left.size === 0) this.#done(this.#bytes);
    return count;
  }

  #count(partition: PartitionId): number {
    const { partitions, registry } = this.#runtime;
    const replica = partitions.replica(partition)!;
    for (const name of replica.entityNames()) {
      const { functionName } = splitEntityName(name);
      const bytes = registry.has(functionName) ? replica.stateBytes(name) : 0;
      if (bytes > 0) this.#bytes.set(functionName, (this.#bytes.get(functionName) ?? 0) + bytes);
    }
    return replica.entityCount;
  }
}
