/** The benches of a shop whose data exceeds its heap. They have no loads: `targets.ts` measures them. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const storedKeysBench: ClusterBench = {
  name: "stored-keys",
  title: "Orders and chats that exceed the heap of 1 node, beside JSON in a file",
  ...atPlaces([]),
  references: [],
};

export const coldReadsName = "cold-reads";

export function coldReadsAgainst(commit: string): ClusterBench {
  const title = `A start and reads of orders and chats that exceed the heap, beside ${commit}`;
  return { ...storedKeysBench, name: coldReadsName, title };
}
