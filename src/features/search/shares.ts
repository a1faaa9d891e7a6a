/** Divides the partitions of a search among their primaries. */
import { murmur3 } from "../../codec/murmur3.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";

export interface Share {
  /** The primary, or "" for the partitions that have none. */
  readonly node: NodeId;
  readonly partitions: readonly PartitionId[];
  /** Stands for `partitions` in a request, if they are all that the node leads. */
  readonly digest?: string;
}

export class Shares {
  readonly #routes: Runtime["routes"];
  #all: readonly Share[] = [];
  #epoch = -1;

  constructor(routes: Runtime["routes"]) {
    this.#routes = routes;
  }

  /** The shares of all partitions. They are computed only when a primary has changed. */
  get all(): readonly Share[] {
    const { epoch, partitionCount } = this.#routes;
    if (epoch === this.#epoch) return this.#all;
    this.#epoch = epoch;
    const shares = this.of(Array.from({ length: partitionCount }, (_, partition) => partition));
    return (this.#all = shares.map((share) => ({ ...share, digest: digestOf(share.partitions) })));
  }

  of(wanted: readonly PartitionId[]): readonly Share[] {
    const byNode = new Map<NodeId, PartitionId[]>();
    for (const partition of wanted) {
      const node = this.#routes.primaryOf(partition);
      const partitions = byNode.get(node);
      if (partitions === undefined) byNode.set(node, [partition]);
      else partitions.push(partition);
    }
    return [...byNode].map(([node, partitions]) => ({ node, partitions }));
  }
}

/** Returns a short name for a list of partitions: its length and a hash of 64 bits. */
export function digestOf(partitions: readonly PartitionId[]): string {
  const hashes = [partitions, partitions.toReversed()].map((list, seed) =>
    murmur3(list.join(), seed),
  );
  return [partitions.length, ...hashes].join();
}

/** Whether a key prefix contains a whole `{tag}`, so that all its keys are in one partition. */
export function hasTag(prefix: string): boolean {
  return /^[^{]*\{[^}]+\}/.test(prefix);
}
