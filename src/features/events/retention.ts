/** Decides when events leave a feed: when their time is over, or when the feed is full. */
import type { EntitySummary } from "../../model/entity-summary.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { hybridTicksPerMs, type HybridTime } from "../../model/time.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Feed } from "../../state/envelope/feed.ts";
import { TaskRecords } from "../../state/envelope/task-records.ts";
import { feedBytesMaxOf, mayMiss, measureBacklogs } from "./backlog.ts";
import { relayFunction, tables } from "./messages.ts";
import { Queues } from "./queues.ts";
import type { Route } from "./routes.ts";
import type { EventServices } from "./services.ts";

/** The default number of events that an entity keeps for readers. */
const eventsKeptDefault = 100;

/**
 * How long events are kept for a following function that this node does not define, because a
 * deploy may be in progress.
 */
const unknownFollowerMs = 24 * 3_600_000;
/** Dropping pinned events visits every queue, so a full feed frees this many bytes at once. */
const freedBytes = limits.feedBytesMax / 32;
const noTasks = new TaskRecords(() => undefined);

/** Drops the events whose time is over, and then the oldest ones if the feed is too large. */
export function trim(turn: Turn, routes: readonly Route[], services: EventServices): void {
  const draft = turn.draft!;
  const { feed, hybridTime } = draft;
  for (const follower of feed.cursors.keys()) {
    if (awaitedUntil(feed, follower, routes) <= hybridTime) forget(feed, follower);
  }
  const until = keptUntil(feed, turn.operation.function, () => draft.taskRecords, services);
  while (until(feed.first) < hybridTime) feed.dropFirst();
  if (feed.totalBytes > feedBytesMaxOf(feed)) makeRoom(feed, routes);
}

/** The time after which `trim` has work, unless the entity changes before. */
export function nextTrimAt(
  feed: Feed,
  routes: readonly Route[],
  until: (number: number) => HybridTime,
): HybridTime {
  const times = Array.from(feed.cursors.keys(), (name) => awaitedUntil(feed, name, routes));
  return Math.min(until(feed.first), ...times);
}

/** The cluster time before which a packed key has no events to drop. Its tasks may keep them longer. */
export function earliestTrimAt(
  name: EntityName,
  { eventCount, oldestEventAt }: EntitySummary,
  services: EventServices,
): number {
  if (eventCount === 0) return Infinity;
  const { functionName } = splitEntityName(name);
  if (!services.registry.has(functionName)) return Infinity;
  const registered = services.registry.find(functionName);
  const feed = { next: eventCount, firstAwaited: eventCount, stampOf: () => oldestEventAt };
  return keptUntil(feed, registered, () => noTasks, services)(0) / hybridTicksPerMs;
}

/** Returns a function that tells until when the event with a given number is kept. */
export function keptUntil(
  feed: Pick<Feed, "next" | "firstAwaited" | "stampOf">,
  registered: RegisteredFunction,
  tasks: () => TaskRecords,
  { keepRules }: EventServices,
): (number: number) => HybridTime {
  const { eventsKept = eventsKeptDefault, eventsKeptMs = Infinity } = registered.settings;
  const keptFrom = feed.next - (registered.name === relayFunction ? 0 : eventsKept);
  const keepings = keepRules.map((rule) => rule(registered, tasks));
  const { firstAwaited } = feed;
  return (number) => {
    if (number >= firstAwaited) return Infinity;
    const stamp = feed.stampOf(number)!;
    let keptMs = number < keptFrom ? -Infinity : eventsKeptMs;
    for (const keeping of keepings) {
      if (keeping) keptMs = stamp >= keeping.since ? Infinity : Math.max(keptMs, keeping.forMs);
    }
    return stamp + keptMs * hybridTicksPerMs;
  };
}

/** The time at which a feed stops waiting for a function that no longer follows it. */
function awaitedUntil(feed: Feed, follower: string, routes: readonly Route[]): HybridTime {
  if (routes.some((route) => route.follower === follower)) return Infinity;
  const { next } = feed.cursors.get(follower)!;
  if (next >= feed.next && new Queues(feed, follower).size === 0) return Infinity;
  return (feed.stampOf(Math.min(next, feed.next - 1)) ?? 0) + unknownFollowerMs * hybridTicksPerMs;
}

function forget(feed: Feed, follower: string): void {
  const queues = new Queues(feed, follower);
  for (const target of queues.targets()) queues.remove(target);
  feed.move(follower, undefined);
  feed.remove(tables.gaps, follower);
}

/** Drops the oldest events of a full feed that are in no backlog, and counts them for those who miss them. */
function makeRoom(feed: Feed, routes: readonly Route[]): void {
  const held = measureBacklogs(feed, routes);
  const isCostly = feed.asideBytes > 0 || held.from < feed.next;
  const end = feed.shrinkTo(feedBytesMaxOf(feed) - (isCostly ? freedBytes : 0), held);
  for (const follower of end > 0 ? feed.cursors.keys() : []) {
    const route = routes.find((each) => each.follower === follower);
    const queues = new Queues(feed, follower);
    for (const target of queues.targets())
      if (mayMiss(route, target)) queues.dropBelow(target, end);
  }
}
