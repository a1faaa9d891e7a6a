/** Asks the primary of a partition that has survived. */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";

/** A primary may have to read all keys of a partition, and cold ones from its disk. A broken link ends the wait. */
const timeoutMs = 3_600_000;
const requestsAtOnce = 64;

/** @throws LatticeError `unavailable` for any failure, since the primary may be changing just now */
export async function askSurvivor<Input, Answer>(
  { requests }: Pick<Runtime, "requests">,
  partition: PartitionId,
  request: RequestName<Input, Answer>,
  input: NoInfer<Input>,
): Promise<Answer> {
  try {
    return await requests.askPrimary(partition, request, input, { timeoutMs });
  } catch (cause) {
    const why = `the recovery must wait until the surviving partitions have primaries: ${(cause as Error).message}`;
    throw new LatticeError("unavailable", why, { cause });
  }
}

/** Visits all items, but only a limited number at once. */
export async function inGroups<T>(
  all: readonly T[],
  visit: (one: T) => Promise<void>,
): Promise<void> {
  for (let at = 0; at < all.length; at += requestsAtOnce)
    await Promise.all(all.slice(at, at + requestsAtOnce).map(visit));
}
