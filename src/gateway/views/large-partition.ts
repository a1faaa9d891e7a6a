/** Warns of a partition that nears the largest size that is tested. Nothing is refused beyond it. */
import type { Remark } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import type { Survey } from "./survey.ts";

const testedKeyCount = 1_000_000;
const warnedKeyCount = 0.8 * testedKeyCount;

export function largePartitionRemarks(nodes: Survey<"largestPartition">): readonly Remark[] {
  const [largest] = [...nodes.values()].sort((a, b) => b.keyCount - a.keyCount);
  if (largest === undefined || largest.keyCount < warnedKeyCount) return [];
  const size = `partition ${largest.partition} holds ${counted(largest.keyCount, "key")}`;
  return [
    {
      what: `${size}, and partitions are tested up to ${counted(testedKeyCount, "key")}`,
      advice: "use more tags, or restore a backup into a cluster with more partitions",
    },
  ];
}
