/** Finds the newest state that a bucket has of each lost partition. */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { sameTerm } from "../../model/term.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Archive } from "../bucket/archive.ts";
import { listAsides } from "../bucket/aside/aside-list.ts";
import type { Instant } from "../bucket/format/instant.ts";

export interface Source {
  readonly archive: Archive;
  readonly instant: Instant;
  /** The last instant of the whole cluster. The source lacks nothing from before it. */
  readonly since: Instant;
}

/**
 * Chooses the newest instant, unless a partition was saved aside later: a cluster that loses its
 * machines one by one saves only aside after the first. Returns `undefined` if nothing was ever saved.
 */
export async function findSources(
  { fence }: Runtime,
  archive: Archive,
  lost: readonly PartitionId[],
): Promise<Map<PartitionId, Source> | undefined> {
  const head = (await archive.readHead())?.head;
  if (head?.instant === undefined) return undefined;
  if (head.genesis !== fence.genesis)
    throw new LatticeError("failed_precondition", `another cluster has taken ${archive.url} over`);
  const since = await archive.readInstant(head.instant);
  const later: Source[] = [];
  for (const aside of await listAsides(archive)) {
    if (aside.head.genesis !== head.genesis) continue;
    const instant = await aside.archive.readInstant(aside.key);
    if (instant.at > since.at) later.push({ archive: aside.archive, instant, since });
  }
  const newest = { archive, instant: since, since };
  const hasMoved = ({ instant }: Source, partition: PartitionId): boolean => {
    const { synced, position } = instant.partitions[partition]!.mark;
    const before = since.partitions[partition]!.mark;
    // A folder that has never had the partition lists it without a process.
    if (synced.process === "") return false;
    return !sameTerm(synced, before.synced) || position > before.position;
  };
  return new Map(lost.map((one) => [one, later.find((from) => hasMoved(from, one)) ?? newest]));
}

/** Groups the partitions, in their order, so that each group has one source and about `bytesMax` at most. */
export function* batchesOf(
  sources: ReadonlyMap<PartitionId, Source>,
  bytesMax: number,
): Generator<{ readonly partitions: readonly PartitionId[]; readonly source: Source }> {
  for (const source of new Set(sources.values())) {
    let partitions: PartitionId[] = [];
    let bytes = 0;
    for (const [partition, from] of sources) {
      if (from !== source) continue;
      const { base, checkpoint, changes } = source.instant.partitions[partition]!.bytes;
      partitions.push(partition);
      bytes += base + checkpoint + changes;
      if (bytes < bytesMax) continue;
      yield { partitions, source };
      partitions = [];
      bytes = 0;
    }
    if (partitions.length > 0) yield { partitions, source };
  }
}
