/** Keeps searches current: a node reads only the partitions of which it is certainly still the primary. */
import type { PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest } from "../../runtime/operations.ts";
import { confirmPrimary } from "../watch/confirm-primary.ts";

/**
 * Resolves with those of the partitions that another node may have taken over. Where a lease does not
 * rule that out, a majority is asked. A session always asks, because it must also see its own changes
 * with `acks: 1`, and those of functions that serve during splits.
 */
export async function doubtfulOf(
  runtime: Runtime,
  { functionName, timeoutMs }: NodeRequest,
  partitions: readonly PartitionId[],
  inSession: boolean,
): Promise<ReadonlySet<PartitionId>> {
  const { registry, platform } = runtime;
  if (inSession) return unconfirmedOf(runtime, partitions, timeoutMs / 2);
  if (registry.find(functionName).settings.whenSplit === "serve") return none;
  const unleased = await runtime.partitions.leases.uncovered(partitions, platform.clock.now());
  return unleased.length === 0 ? none : unconfirmedOf(runtime, unleased, timeoutMs / 2);
}

const none: ReadonlySet<PartitionId> = new Set();

/** Resolves with the partitions of which no majority confirms, in time, that this node is their primary. */
async function unconfirmedOf(
  runtime: Runtime,
  partitions: readonly PartitionId[],
  maxMs: number,
): Promise<ReadonlySet<PartitionId>> {
  const left = new Set(partitions);
  const confirm = async (partition: PartitionId): Promise<void> => {
    // A primary that knows that it lacks a majority would only wait in vain.
    if (runtime.partitions.replica(partition)?.showsAll !== true) return;
    if (await confirmPrimary(runtime, partition)) left.delete(partition);
  };
  await new Promise<void>((resolve) => {
    const timer = runtime.scheduler.after(maxMs, resolve);
    void Promise.all(partitions.map(confirm)).then(() => {
      timer.cancel();
      resolve();
    });
  });
  return new Set(left);
}
