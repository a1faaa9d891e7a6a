/** Reads the use of a node's functions off its parts. */
import { followerOfRelay, relayFunction } from "../features/events/messages.ts";
import type { EventStats, FunctionStats } from "../runtime/metering/function-stats.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../model/ids.ts";
import { Feed } from "../state/envelope/feed.ts";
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
    const [index, events] = [parts.indexes.statsOf(usage.name), feeds.get(usage.name)];
    return { ...usage, ...(index && { index }), ...(events && { events }) };
  });
  return { since: metering.since, functions };
}

/** The counters alone, with so many keys of each function. */
export function usageOf(
  { turns, partitions }: NodeParts,
  names: readonly string[],
  topCount: number,
): readonly FunctionStats[] {
  return turns.meter.metering.read(names, topCount, sizeOf);

  function sizeOf(partition: PartitionId, name: EntityName): number {
    if (!partitions.isServing(partition)) return 0;
    return partitions.replica(partition)?.stateBytes(name) ?? 0;
  }
}

/** By function; relays count for those that follow. Costs a pass, where there are any events. */
function eventStatsOf(
  { registry, partitions }: NodeParts,
  wanted: readonly string[],
): ReadonlyMap<string, EventStats> {
  const sources = registry.names.filter((name) => registry.find(name).events.size > 0);
  const names = sources
    .flatMap((name) => [name, ...registry.followersOf(name).keys()])
    .filter((name) => wanted.includes(name));
  const all = new Map(names.map((name) => [name, { kept: 0, bytes: 0, waiting: 0, missed: 0 }]));
  for (const [, replica] of all.size === 0 ? [] : partitions.held()) {
    if (replica.serving !== "primary") continue;
    for (const { name, feedIfAny } of replica.awakeEntities()) {
      if (feedIfAny === undefined) continue;
      const { functionName, key } = splitEntityName(name);
      const stats = all.get(functionName === relayFunction ? followerOfRelay(key) : functionName);
      if (stats === undefined) continue;
      const { first, next, firstAwaited, missedCount } = new Feed(feedIfAny);
      stats.kept += next - first;
      stats.bytes += feedIfAny.bytes;
      stats.waiting += next - Math.max(first, firstAwaited);
      stats.missed += missedCount;
    }
  }
  return all;
}
