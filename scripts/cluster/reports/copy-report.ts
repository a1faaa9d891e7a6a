/**
 * What one process holds of partitions and entities, as plain data: what proofs compare between the
 * owners of a partition. It shows the *copy*, committed state only, and not what a primary answers.
 */
import type { AnyFunction } from "../../../src/definition/function-definition.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { hybridTimeToMs } from "../../../src/model/time.ts";
import { nodeOf } from "../../../src/model/ids.ts";
import { plainOf } from "../../../src/state/plain.ts";

/** One entity, by its address. */
export interface CopyWanted {
  readonly functionName: string;
  readonly key: string;
}

export interface PartitionReport {
  readonly partition: number;
  readonly role: string;
  /** "primary", "degraded" or "" where it serves nothing. */
  readonly serving: string;
  readonly term: number;
  readonly position: number;
  readonly committed: number;
  /** Node ids of the owner set, in no order. */
  readonly owners: readonly string[];
  /** Over the commits of all entities. */
  readonly digest: number;
  /** Commits made without a majority that wait to be merged. */
  readonly forkCommits: number;
}

export interface CopyReport {
  readonly partition: number;
  readonly digest: number;
  /** Over all contents; equal digests and watermarks with unequal hashes would be a bug. */
  readonly contentHash: number;
  /** Calls that ended before it are left out of the hash. It moves on in a cluster at rest too. */
  readonly watermark: number;
  /** The stamp of its newest change, in milliseconds since the epoch. */
  readonly stampMs: number;
  /** As a watcher would get it. */
  readonly plain: unknown;
}

export function partitionReports(node: LatticeNode): PartitionReport[] {
  const reports: PartitionReport[] = [];
  for (const [partition, replica] of node.parts.partitions.held()) {
    reports.push({
      partition,
      role: replica.role,
      serving: replica.serving ?? "",
      term: replica.term?.number ?? 0,
      position: replica.progress?.position ?? 0,
      committed: replica.progress?.committed ?? 0,
      owners: (replica.owners?.processes ?? []).map(nodeOf),
      digest: replica.digest,
      forkCommits: replica.forkCommits,
    });
  }
  return reports;
}

/** `undefined` where this process has no copy of the entity. */
export function copyReport(
  node: LatticeNode,
  definition: AnyFunction | undefined,
  { functionName, key }: CopyWanted,
): CopyReport | undefined {
  const { partitions } = node.parts;
  const name = `${functionName}/${key}`;
  const partition = partitions.partitionOf(name);
  const replica = partitions.replica(partition);
  const entity = replica?.committedEntity(name);
  if (entity === undefined || definition === undefined) return undefined;
  const watermark = replica?.forgottenBefore ?? 0;
  return {
    partition,
    digest: entity.digest,
    contentHash: entity.contentHash(watermark),
    watermark,
    stampMs: hybridTimeToMs(entity.hybridTime),
    plain: plainOf(entity, definition.state),
  };
}

export function encodedBytes(node: LatticeNode, { functionName, key }: CopyWanted): number {
  const { partitions } = node.parts;
  const name = `${functionName}/${key}`;
  const entity = partitions.replica(partitions.partitionOf(name))?.committedEntity(name);
  return entity?.encode().length ?? 0;
}
