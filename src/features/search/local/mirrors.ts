/** The mirrors of this node. They last while they are searched, and while there is memory to spare. */
import type { PartitionId } from "../../../model/ids.ts";
import { sharesToSpare } from "../../../model/memory-shares.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { scarceShare } from "../../../runtime/partitions/memory-watch.ts";
import type { Inheritance } from "../partition-index.ts";
import type { Share } from "../shares.ts";
import { Mirror } from "./mirror.ts";

/** How long a mirror is kept after its last search. */
const keptMs = 60_000;
const lookMs = 1_000;

export class Mirrors {
  readonly #runtime: Runtime;
  readonly #byFunction = new Map<string, Mirror>();
  #isLookDue = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns the mirror for a search, which it begins if need be, unless memory is scarce. */
  use(functionName: string, shares: readonly Share[]): Mirror | undefined {
    const { memory, registry, platform, scheduler } = this.#runtime;
    if (memory.isScarce) return undefined;
    let mirror = this.#byFunction.get(functionName);
    if (mirror?.isOf(shares) !== true) {
      mirror = new Mirror(registry.find(functionName), shares, this.#roomBytes);
      this.#byFunction.set(functionName, mirror);
    }
    mirror.searchedAt = platform.clock.now();
    if (!this.#isLookDue) scheduler.after(lookMs, this.#look);
    this.#isLookDue = true;
    return mirror;
  }

  /** Returns the rows that a mirror has of a partition, for a node that takes it over. */
  inheritance(functionName: string, partition: PartitionId): Inheritance | undefined {
    const { partitions } = this.#runtime;
    const mirror = this.#byFunction.get(functionName);
    for (const { marks } of mirror?.parts ?? []) {
      const mark = marks?.all[partition];
      if (mark && partitions.replica(partition)?.reads.continues(mark))
        return { table: mirror!.table, mark };
    }
    return undefined;
  }

  /** The estimated memory of a function's mirror, with its views. */
  bytesOf(functionName: string): number {
    const table = this.#byFunction.get(functionName)?.table;
    return table === undefined ? 0 : table.rowBytes + table.views.bytes;
  }

  clear(): void {
    this.#byFunction.clear();
  }

  /** A mirror that made memory scarce would be dropped and filled over and over. Its views need room too. */
  readonly #roomBytes = (): number => {
    const { memory, platform } = this.#runtime;
    let bytes = sharesToSpare.mirrors * platform.heapBytesMax;
    for (const { table } of this.#byFunction.values()) bytes -= table.rowBytes;
    return Math.min(bytes, ((scarceShare - memory.keptShare) * platform.heapBytesMax) / 2);
  };

  readonly #look = (): void => {
    const { memory, platform, scheduler } = this.#runtime;
    const oldestAt = memory.isScarce ? Infinity : platform.clock.now() - keptMs;
    for (const [functionName, { searchedAt }] of this.#byFunction)
      if (searchedAt < oldestAt) this.#byFunction.delete(functionName);
    this.#isLookDue = this.#byFunction.size > 0;
    if (this.#isLookDue) scheduler.after(lookMs, this.#look);
  };
}
