/**
 * The called keys in the root's partition, when the root decides. They commit in the position of its
 * decision, which also confirms what they have read.
 */
import type { OwnAcks } from "../../model/acks.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Branch } from "./branch.ts";
import type { LockedKey } from "./locked-key.ts";

export interface HomeKeys {
  readonly keys: readonly LockedKey[];
  /** The strictest `acks` of their branch. */
  readonly acks: OwnAcks;
}

/**
 * Takes the keys of a partition out of their branch, and drops the branch if that empties it. The
 * caller must release them.
 */
export function takeHomeKeys(branch: Branch, partition: PartitionId): HomeKeys | undefined {
  const keys = [...branch.keys.values()].filter(({ address }) => address.partition === partition);
  if (keys.length === 0) return undefined;
  for (const key of keys) {
    branch.keys.delete(key.address.name);
    branch.pageKeys.delete(key);
  }
  if (branch.keys.size === 0) branch.drop();
  return { keys, acks: branch.acks };
}
