/** Keeps saved state from meeting other code than the release that was deployed with it. */
import { LatticeError } from "../../../model/error.ts";
import type { EntityName, PartitionId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { codeFunction, historyName } from "../../deploy/code-store.ts";
import type { Archive } from "../archive.ts";
import type { Head } from "../format/head.ts";
import type { Buckets } from "../open-buckets.ts";
import { readKey } from "../past/read-key.ts";

/** @throws LatticeError `failed_precondition` if the state has code that this node would not run */
export async function checkCode(
  { registry, partitions }: Runtime,
  { acceptDeploys }: Buckets,
  { url }: Archive,
  stateBytesOf: (partition: PartitionId, name: EntityName) => number | Promise<number>,
): Promise<void> {
  if (acceptDeploys || registry.has(codeFunction)) return;
  if ((await stateBytesOf(partitions.partitionOf(historyName), historyName)) === 0) return;
  throw new LatticeError(
    "failed_precondition",
    `${url} holds deployed code: start this node with acceptDeploys (--accept-deploys)`,
  );
}

/** Checks the instant that a head names, without loading it. */
export async function checkSavedCode(
  runtime: Runtime,
  buckets: Buckets,
  { instant }: Head,
): Promise<void> {
  if (instant === undefined) return;
  const { archive } = buckets.own!;
  await checkCode(runtime, buckets, archive, async (partition, name) => {
    const saved = await readKey(archive, await archive.readInstant(instant), partition, name);
    return saved?.stateBytes ?? 0;
  });
}
