/**
 * Maps keys to partitions, the only part of placement that clients need. All nodes and clients must
 * agree on this hash, so changing it changes the protocol.
 */
import { murmur3, murmur3Pair } from "../codec/murmur3.ts";
import { assert } from "../model/assert.ts";
import type { PartitionId } from "../model/ids.ts";

/** The number of partitions of a new cluster. With more, their objects no longer fit a processor's cache. */
export const defaultPartitionCount = 256;

/** Whether `count` is a valid number of partitions: a power of two. */
export function isPartitionCount(count: number): boolean {
  return Number.isInteger(count) && count >= 1 && Number.isInteger(Math.log2(count));
}

const seed = 0;

/** The partition that a function's key hashes to. `partitionCount` must be a power of two. */
export function partitionOf(
  functionName: string,
  key: string,
  partitionCount: number,
): PartitionId {
  if (partitionCount <= 0 || (partitionCount & (partitionCount - 1)) !== 0) {
    assert(false, `${partitionCount} partitions are not a power of two`);
  }
  // The hash of `routingKey`, without building that string if there is no tag: this runs for every
  // call.
  const hash = key.includes("{")
    ? murmur3(routingKey(functionName, key), seed)
    : murmur3Pair(functionName, key, seed);
  return hash & (partitionCount - 1);
}

/**
 * Returns the string that is hashed to find a key's partition: the function name and the key, or
 * only the key's non-empty `{tag}`, so that `cart/{alice}` and `orders/{alice}` have the same
 * owners. The tag is between the first `{` and the next `}`.
 */
export function routingKey(functionName: string, key: string): string {
  const open = key.indexOf("{");
  if (open >= 0) {
    const close = key.indexOf("}", open + 1);
    if (close > open + 1) return key.slice(open + 1, close);
  }
  // Function names have no control characters, so the boundary is unambiguous.
  return `${functionName}\0${key}`;
}
