/** Gathers the statistics of a node's functions from its meter and its features. */
import type { EntityName, PartitionId } from "../model/ids.ts";
import type { FunctionUsage } from "../runtime/metering/function-stats.ts";
import type { NodeParts } from "./node-parts.ts";
import { checkStatsOptions, type NodeStats, type StatsOptions } from "./stats.ts";

/**
 * Computes `node.stats()`.
 * @throws LatticeError `invalid_argument`; `not_found` for a function that the node does not have
 */
export function statsOf(parts: NodeParts, options: StatsOptions): NodeStats {
  const { turns, registry } = parts;
  const { metering } = turns.meter;
  const { functionName, topCount } = checkStatsOptions(options);
  const names = functionName === undefined ? registry.names : [registry.find(functionName).name];
  const ofFeatures = parts.hooks.stats.map((stats) => stats(names));
  const functions = usageOf(parts, names, topCount).map((usage, index) =>
    ofFeatures.reduce<FunctionUsage>((all, fields) => ({ ...all, ...fields[index] }), usage),
  );
  return { since: metering.since, functions };
}

/**
 * Returns the usage counters of each function and of its `topCount` busiest keys. Statistics that
 * features add, such as those of indexes, are not included.
 */
export function usageOf(
  { turns, partitions }: NodeParts,
  names: readonly string[],
  topCount: number,
): readonly FunctionUsage[] {
  return turns.meter.metering.read(names, topCount, sizeOf);

  function sizeOf(partition: PartitionId, name: EntityName): number {
    if (!partitions.isServing(partition)) return 0;
    return partitions.replica(partition)?.stateBytes(name) ?? 0;
  }
}
