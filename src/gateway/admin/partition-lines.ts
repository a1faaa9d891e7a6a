/** Exports the keys of a partition that this node leads, as JSON Lines. */
import type { PartitionId } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { ReadOptions } from "../../features/backup/read-partition.ts";
import { isLong, slicesOf } from "./long-lines.ts";
import { lineOf } from "./state-lines.ts";

/**
 * Yields a partition's keys as JSON lines, in chunks that may end in the middle of a line.
 * @throws LatticeError as `readPartition` does
 */
export async function* partitionLines(
  node: LatticeNode,
  partition: PartitionId,
  options: ReadOptions,
): AsyncGenerator<string, void> {
  for await (const entries of node.readPartition(partition, options)) {
    let text = "";
    for (const entry of entries) {
      if (isLong(entry)) {
        if (text !== "") yield text;
        yield* slicesOf(entry, node.parts.foundation.platform);
        text = "\n";
      } else text += `${lineOf(entry)}\n`;
    }
    yield text;
  }
}
