import type { EntitySummary } from "../../model/entity-summary.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { eventNamesOf, followersOf } from "./declared.ts";
import type { EventStats } from "./event-stats.ts";
import { followerOfRelay, relayFunction } from "./messages.ts";

const none: EventStats = { kept: 0, bytes: 0, waiting: 0, missed: 0 };

/** The counts of one led partition. */
interface Counts {
  readonly byFunction: Map<string, EventStats>;
  /** What each key that is not dormant has added. That of a dormant key is in its summary. */
  readonly byKey: Map<EntityName, EventStats>;
}

/** Counts the events of the keys that this node leads, by function, as the keys change. */
export class EventCounts {
  readonly #runtime: Runtime;
  readonly #partitions = new Map<PartitionId, Counts>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  committed(partition: PartitionId, { name, feedIfAny, dead }: Entity): void {
    if (feedIfAny === undefined) return this.#set(partition, name, undefined);
    const feed = new Feed(feedIfAny);
    // Such a key is removed without notice.
    if (dead && !feed.isNeeded) return this.#set(partition, name, undefined);
    const { count: kept, missedCount: missed } = feed;
    const stats = { kept, bytes: feedIfAny.bytes, waiting: waitingCountOf(feed), missed };
    this.#set(partition, name, stats);
  }

  countDormant(
    partition: PartitionId,
    name: EntityName,
    summary: EntitySummary,
    sign: 1 | -1,
  ): void {
    this.#set(partition, name, undefined);
    this.#add(partition, name, statsOfPacked(summary), sign);
  }

  reset(partition: PartitionId): void {
    this.#partitions.delete(partition);
  }

  /** Returns the totals of those functions in `wanted` that use events. */
  statsOf(wanted: readonly string[]): ReadonlyMap<string, EventStats> {
    const { registry } = this.#runtime;
    const sources = registry.names.filter((name) => eventNamesOf(registry.find(name)).length > 0);
    const names = sources
      .flatMap((name) => [name, ...followersOf(registry, name).keys()])
      .filter((name) => wanted.includes(name));
    const all = new Map(names.map((name) => [name, { ...none }]));
    for (const { byFunction } of this.#partitions.values()) {
      for (const [owner, stats] of byFunction) {
        const total = all.get(owner);
        if (total !== undefined) all.set(owner, add(total, stats));
      }
    }
    return all;
  }

  #set(partition: PartitionId, name: EntityName, stats: EventStats | undefined): void {
    const byKey = this.#partitions.get(partition)?.byKey;
    const former = byKey?.get(name);
    if (former !== undefined) this.#add(partition, name, former, -1);
    if (stats !== undefined) this.#add(partition, name, stats, 1).byKey.set(name, stats);
    else if (former !== undefined) byKey!.delete(name);
  }

  #add(partition: PartitionId, name: EntityName, stats: EventStats, sign: 1 | -1): Counts {
    let counts = this.#partitions.get(partition);
    if (counts === undefined)
      this.#partitions.set(partition, (counts = { byFunction: new Map(), byKey: new Map() }));
    const owner = ownerOf(name);
    counts.byFunction.set(owner, add(counts.byFunction.get(owner) ?? none, stats, sign));
    return counts;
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
