import type { EntitySummary } from "../../model/entity-summary.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { eventNamesOf, followersOf } from "./declared.ts";
import type { EventStats } from "./event-stats.ts";
import { followerOfRelay, relayFunction } from "./messages.ts";

const none: EventStats = { kept: 0, bytes: 0, waiting: 0, missed: 0 };

/** Counts the events of the keys that this node leads, by function. */
export class EventCounts {
  readonly #runtime: Runtime;
  /** The totals of each partition's dormant keys, which are too many to scan. */
  readonly #dormant = new Map<PartitionId, Map<string, EventStats>>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  countDormant(
    partition: PartitionId,
    name: EntityName,
    summary: EntitySummary,
    sign: 1 | -1,
  ): void {
    const totals = this.#dormant.get(partition) ?? new Map<string, EventStats>();
    const owner = ownerOf(name);
    totals.set(owner, add(totals.get(owner) ?? none, statsOfPacked(summary), sign));
    this.#dormant.set(partition, totals);
  }

  reset(partition: PartitionId): void {
    this.#dormant.delete(partition);
  }

  /** Scans the keys that are not dormant, if any function in `wanted` uses events. */
  statsOf(wanted: readonly string[]): ReadonlyMap<string, EventStats> {
    const { registry, partitions } = this.#runtime;
    const sources = registry.names.filter((name) => eventNamesOf(registry.find(name)).length > 0);
    const names = sources
      .flatMap((name) => [name, ...followersOf(registry, name).keys()])
      .filter((name) => wanted.includes(name));
    const all = new Map(names.map((name) => [name, { ...none }]));
    for (const [partition, { serving }] of all.size === 0 ? [] : partitions.held()) {
      if (serving !== "primary") continue;
      for (const [owner, stats] of this.#partsOf(partition)) {
        const total = all.get(owner);
        if (total !== undefined) all.set(owner, add(total, stats));
      }
    }
    return all;
  }

  *#partsOf(partition: PartitionId): Iterable<readonly [owner: string, stats: EventStats]> {
    const { partitions, dormantKeys } = this.#runtime;
    yield* this.#dormant.get(partition) ?? [];
    for (const [name, summary] of dormantKeys.notDormant(partition)) {
      if (summary.feedBytes > 0) yield [ownerOf(name), statsOfPacked(summary)];
    }
    for (const { name, feedIfAny } of partitions.replica(partition)!.awakeEntities()) {
      if (feedIfAny === undefined) continue;
      const feed = new Feed(feedIfAny);
      const { count: kept, missedCount: missed } = feed;
      yield [
        ownerOf(name),
        { kept, bytes: feedIfAny.bytes, waiting: waitingCountOf(feed), missed },
      ];
    }
  }
}

/** Counts the events of a feed that have yet to be sent to some follower. */
export function waitingCountOf({ pinnedCount, first, next, firstAwaited }: Feed): number {
  return pinnedCount + next - Math.max(first, firstAwaited);
}

/** Events held by a relay, an internal entity that forwards them, count toward their receiver. */
function ownerOf(name: EntityName): string {
  const { functionName, key } = splitEntityName(name);
  return functionName === relayFunction ? followerOfRelay(key) : functionName;
}

function statsOfPacked({ eventCount, feedBytes, missedEventCount }: EntitySummary): EventStats {
  return { kept: eventCount, bytes: feedBytes, waiting: 0, missed: missedEventCount };
}

function add(total: EventStats, part: EventStats, sign = 1): EventStats {
  return {
    kept: total.kept + sign * part.kept,
    bytes: total.bytes + sign * part.bytes,
    waiting: total.waiting + sign * part.waiting,
    missed: total.missed + sign * part.missed,
  };
}
