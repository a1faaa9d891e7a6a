import { partitionCount } from "./functions.ts";

/** The number of partitions of the cluster that wrote a sample, which the sample's name tells. */
export function partitionCountOf(sample: string): number {
  return sample.includes("one-partition") ? 1 : partitionCount;
}
