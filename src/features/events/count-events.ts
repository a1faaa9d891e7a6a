import { splitEntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { eventNamesOf, followersOf } from "./declared.ts";
import type { EventStats } from "./event-stats.ts";
import { followerOfRelay, relayFunction } from "./messages.ts";

/**
 * Returns event statistics by function. Events held by a relay, an internal entity that forwards
 * them, count toward the receiving function. This scans the entities if any function in `wanted`
 * uses events.
 */
export function eventStatsOf(
  { registry, partitions }: Pick<Runtime, "registry" | "partitions">,
  wanted: readonly string[],
): ReadonlyMap<string, EventStats> {
  const sources = registry.names.filter((name) => eventNamesOf(registry.find(name)).length > 0);
  const names = sources
    .flatMap((name) => [name, ...followersOf(registry, name).keys()])
    .filter((name) => wanted.includes(name));
  const all = new Map(names.map((name) => [name, { kept: 0, bytes: 0, waiting: 0, missed: 0 }]));
  for (const [, replica] of all.size === 0 ? [] : partitions.held()) {
    if (replica.serving !== "primary") continue;
    for (const { name, feedIfAny } of replica.awakeEntities()) {
      if (feedIfAny === undefined) continue;
      const { functionName, key } = splitEntityName(name);
      const stats = all.get(functionName === relayFunction ? followerOfRelay(key) : functionName);
      if (stats === undefined) continue;
      const feed = new Feed(feedIfAny);
      stats.kept += feed.count;
      stats.bytes += feedIfAny.bytes;
      stats.waiting += waitingCountOf(feed);
      stats.missed += feed.missedCount;
    }
  }
  return all;
}

/** Counts the events of a feed that have yet to be sent to some follower. */
export function waitingCountOf({ pinnedCount, first, next, firstAwaited }: Feed): number {
  return pinnedCount + next - Math.max(first, firstAwaited);
}
