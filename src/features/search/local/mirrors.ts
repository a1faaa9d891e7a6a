/** The mirrors of this node. They last while they are searched, and while there is memory to spare. */
import type { NodeId, PartitionId } from "../../../model/ids.ts";
import { sharesToSpare } from "../../../model/memory-shares.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { scarceShare } from "../../../runtime/partitions/memory-watch.ts";
import type { Inheritance } from "../partition-index.ts";
import { Mirror } from "./mirror.ts";

/** How long a mirror is kept after its last search. */
const keptMs = 60_000;
const lookMs = 1_000;

export class Mirrors {
  readonly #runtime: Runtime;
  readonly #byFunction = new Map<string, Map<NodeId, Mirror>>();
  #isLookDue = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Returns the mirror for a search, which it begins if need be, unless memory is scarce. */
  use(functionName: string, node: NodeId): Mirror | undefined {
    const { memory, registry, platform, scheduler } = this.#runtime;
    if (memory.isScarce) return undefined;
    let mirrors = this.#byFunction.get(functionName);
    if (mirrors === undefined)
      this.#byFunction.set(functionName, (mirrors = new Map<NodeId, Mirror>()));
    let mirror = mirrors.get(node);
    if (mirror === undefined) {
      mirror = new Mirror(registry.find(functionName), this.#roomBytes);
      mirrors.set(node, mirror);
    }
    mirror.searchedAt = platform.clock.now();
    if (!this.#isLookDue) scheduler.after(lookMs, this.#look);
    this.#isLookDue = true;
    return mirror;
  }

  /** Returns the rows that a mirror has of a partition, for a node that takes it over. */
  inheritance(functionName: string, partition: PartitionId): Inheritance | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    for (const { mirrored } of this.#byFunction.get(functionName)?.values() ?? []) {
      const mark = mirrored?.marks.all[partition];
      if (mark && replica?.reads.continues(mark)) return { table: mirrored.table, mark };
    }
    return undefined;
  }

  /** The estimated memory of a function's mirrors, with their views. */
  bytesOf(functionName: string): number {
    let bytes = 0;
    for (const { table } of this.#byFunction.get(functionName)?.values() ?? [])
      bytes += table.rowBytes + table.views.bytes;
    return bytes;
  }

  clear(): void {
    this.#byFunction.clear();
  }

  /** A mirror that made memory scarce would be dropped and filled over and over. Its views need room too. */
  readonly #roomBytes = (): number => {
    const { memory, platform } = this.#runtime;
    let bytes = sharesToSpare.mirrors * platform.heapBytesMax;
    for (const mirrors of this.#byFunction.values())
      for (const { table } of mirrors.values()) bytes -= table.rowBytes;
    return Math.min(bytes, ((scarceShare - memory.keptShare) * platform.heapBytesMax) / 2);
  };

  readonly #look = (): void => {
    const { memory, platform, scheduler } = this.#runtime;
    const oldestAt = memory.isScarce ? Infinity : platform.clock.now() - keptMs;
    for (const [functionName, mirrors] of this.#byFunction) {
      for (const [node, { searchedAt }] of mirrors) if (searchedAt < oldestAt) mirrors.delete(node);
      if (mirrors.size === 0) this.#byFunction.delete(functionName);
    }
    this.#isLookDue = this.#byFunction.size > 0;
    if (this.#isLookDue) scheduler.after(lookMs, this.#look);
  };
}
