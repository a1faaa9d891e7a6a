/** Exports the keys of a partition that this node leads, as JSON Lines. */
import type { PartitionId } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { ReadOptions } from "../../features/backup/read-partition.ts";
import { lineOf } from "./state-lines.ts";

/**
 * Yields a partition's keys as chunks of complete JSON lines.
 * @throws LatticeError as `readPartition` does
 */
export async function* partitionLines(
  node: LatticeNode,
  partition: PartitionId,
  options: ReadOptions,
): AsyncGenerator<string, void> {
  for await (const entries of node.readPartition(partition, options)) {
    yield entries.map((entry) => `${lineOf(entry)}\n`).join("");
  }
}
