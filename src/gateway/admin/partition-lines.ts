/** Exports the keys of a partition that this node leads, as JSON Lines. */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { ReadOptions } from "../../features/backup/read-partition.ts";
import { marked } from "./format-mark.ts";
import { isLong, slicesOf } from "../../features/backup/lines/long-lines.ts";
import { lineOf } from "../../features/backup/lines/state-lines.ts";

export interface LineOptions extends Omit<ReadOptions, "skip"> {
  /** Whether a partly written key gets a line that only names it, instead of failing the export. */
  readonly namesUnfinished?: boolean;
}

/**
 * Yields a partition's keys as JSON lines, in chunks that may end in the middle of a line.
 * @throws LatticeError as `readPartition` does
 */
export async function* partitionLines(
  node: LatticeNode,
  partition: PartitionId,
  { namesUnfinished = false, ...options }: LineOptions,
): AsyncGenerator<string, void> {
  const { format, foundation } = node.parts;
  let text = "";
  const skip = (name: EntityName): void => {
    const { functionName, key } = splitEntityName(name);
    text += `${JSON.stringify({ function: functionName, key, unfinished: true })}\n`;
  };
  const wanted = namesUnfinished ? { ...options, skip } : options;
  for await (const entries of node.readPartition(partition, wanted)) {
    for (const entry of entries) {
      const mark = (part: string): string =>
        "image" in entry ? marked(part, format.current) : part;
      if (isLong(entry)) {
        if (text !== "") yield text;
        for await (const slice of slicesOf(entry, foundation.platform)) yield mark(slice);
        text = "\n";
      } else text += `${mark(lineOf(entry))}\n`;
    }
    yield text;
    text = "";
  }
}
