/** Finds the nodes whose disks are too slow for cold keys. */
import type { NodeStatus } from "../../node/status.ts";
import type { Remark } from "../../views/views.ts";
import { rounded } from "../../views/wording.ts";

/** A local SSD takes a tenth of this. A read blocks its node, so it delays all other calls too. */
const slowReadMs = 2;
/** The mean of fewer reads says little about the disk. */
const readCountMin = 100;

export function slowReadRemarks(
  nodes: readonly Pick<NodeStatus, "node" | "coldReads">[],
): readonly Remark[] {
  return nodes.flatMap(({ node, coldReads: reads }) => {
    if (reads === undefined || reads.count < readCountMin || reads.recentMs <= slowReadMs)
      return [];
    return {
      what: `${node} takes ${rounded(reads.recentMs)} ms to read a cold key, and other calls wait meanwhile`,
      advice: "move its data folder to a local SSD, or give it more memory",
    };
  });
}
