/** Reads the use of a node's functions off its parts. */
import { eventStatsOf } from "../features/events/count-events.ts";
import { searchFeature } from "../features/search/feature.ts";
import type { EntityName, PartitionId } from "../model/ids.ts";
import type { FunctionUsage } from "../runtime/metering/function-stats.ts";
import type { NodeParts } from "./node-parts.ts";
import { checkStatsOptions, type NodeStats, type StatsOptions } from "./stats.ts";

/** @throws LatticeError `invalid_argument`; `not_found` for a function that the node does not have */
export function statsOf(parts: NodeParts, options: StatsOptions): NodeStats {
  const { turns, registry } = parts;
  const { metering } = turns.meter;
  const { functionName, topCount } = checkStatsOptions(options);
  const names = functionName === undefined ? registry.names : [registry.find(functionName).name];
  const feeds = eventStatsOf(parts, names);
  const functions = usageOf(parts, names, topCount).map((usage) => {
    const [index, events] = [
      parts.feature(searchFeature)?.indexes.statsOf(usage.name),
      feeds.get(usage.name),
    ];
    return { ...usage, ...(index && { index }), ...(events && { events }) };
  });
  return { since: metering.since, functions };
}

/** The counters alone, with so many keys of each function. */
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
