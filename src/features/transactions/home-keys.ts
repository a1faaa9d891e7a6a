/**
 * The called keys in the root's partition, when other keys need intents. They stay locked until the
 * root decides, and commit in the position of its decision, which also confirms what they have read.
 */
import type { OwnAcks } from "../../model/acks.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Branch } from "./branch.ts";
import type { LockedKey } from "./locked-key.ts";

export interface HomeKeys {
  readonly keys: readonly LockedKey[];
  /** The strictest `acks` of their branch. */
  readonly acks: OwnAcks;
  /** The keys and bytes that count toward the transaction's limits, and that no branch will report. */
  readonly keyCount: number;
  readonly bytes: number;
}

/**
 * Takes the keys of a partition out of their branch, and drops the branch if that empties it. The
 * caller must release them.
 */
export function takeHomeKeys(branch: Branch, partition: PartitionId): HomeKeys | undefined {
  const keys = [...branch.keys.values()].filter(({ address }) => address.partition === partition);
  if (keys.length === 0) return undefined;
  let keyCount = 0;
  for (const key of keys) {
    branch.keys.delete(key.address.name);
    if (!branch.pageKeys.delete(key)) keyCount += 1;
  }
  if (branch.keys.size === 0) branch.drop();
  return { keys, acks: branch.acks, keyCount, bytes: branch.isDropped ? branch.bytes : 0 };
}
