/**
 * A function's *backlog* is the events that a feed holds for its declared recipients. Those are never
 * dropped, unless the function follows `gap`. Instead, a source refuses to add to a full backlog.
 *
 * Measuring a backlog visits all of it, so the feed stores the last result. It is measured again
 * once the feed's size has changed by a step, and whenever a full backlog has shrunk.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { fillingShare, noRoom, type FillingRoom } from "../../runtime/outbox/failed-room.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { eventBytes, type Feed, type HeldEvents } from "../../state/envelope/feed.ts";
import { relayFunction, tables } from "./messages.ts";
import { Queues } from "./queues.ts";
import type { Route } from "./routes.ts";

/** The entry for all backlogs together. Every other entry is the size of one function's backlog. */
const totalKey = "";
type Total = readonly [heldBytes: number, feedBytes: number];

const stepBytes = limits.feedBytesMax / 32;
/** What a feed keeps for readers and other followers, however large its backlogs are. */
const spareBytes = limits.feedBytesMax / 8;
/**
 * How far the handlers of sent calls and of events may fill a backlog. A recipient that calls its
 * source can only drain the backlog if it may go on when new work is already held back.
 */
const relayShare = 1.25;

/** @throws LatticeError `overloaded` if the turn's events would add to a full backlog */
export function checkBacklogs(turn: Turn, routes: readonly Route[]): void {
  const { feed, envelope } = turn.draft!;
  const { emitted } = envelope;
  if (emitted.length === 0 || feed.isEmpty(tables.backlogs)) return;
  const shareMax = turn.request.metadata.outbox ? relayShare : 1;
  for (const route of routes) {
    const { follower, heldTypes } = route;
    if (shareOf(feed, follower) < shareMax || !hasBacklog(feed, route)) continue;
    // A feed can drop nothing behind a cursor that is held, whatever its type.
    const isHeld =
      feed.cursors.get(follower)!.next < feed.next ||
      emitted.some(({ type }) => heldTypes.includes(type));
    if (!isHeld) continue;
    const what = `its events that wait for ${follower} fill their room, so it emits no further ones`;
    throw noRoom(turn, `${what}: repair ${follower} or make it faster`);
  }
}

/** The size beyond which a feed drops the events that are not held. */
export function feedBytesMaxOf(feed: Feed): number {
  const [heldBytes = 0] = (feed.get(tables.backlogs, totalKey) as Total | undefined) ?? [];
  return Math.max(limits.feedBytesMax, heldBytes + spareBytes);
}

/**
 * Brings the stored sizes up to date, if they may be far off.
 * @param served the functions to which this commit sends events
 */
export function reviewBacklogs(
  feed: Feed,
  routes: readonly Route[],
  served: readonly string[],
): void {
  const total = feed.get(tables.backlogs, totalKey) as Total | undefined;
  if (total === undefined && feed.totalBytes < fillingShare * limits.feedBytesMax) return;
  const isStale =
    Math.abs(feed.totalBytes - (total?.[1] ?? 0)) >= stepBytes ||
    served.some((follower) => shareOf(feed, follower) >= 1) ||
    !routes.some((route) => hasBacklog(feed, route));
  if (isStale) measureBacklogs(feed, routes);
}

/** Stores the sizes of a feed's backlogs, and returns the events in them. */
export function measureBacklogs(feed: Feed, routes: readonly Route[]): HeldEvents {
  const all = { from: feed.next, pinned: new Set<number>() };
  let allQueueBytes = 0;
  for (const key of feed.keys(tables.backlogs)) feed.remove(tables.backlogs, key);
  const behind = routes.filter((route) => hasBacklog(feed, route));
  for (const { follower } of behind) {
    const queues = new Queues(feed, follower);
    const from = Math.max(feed.first, feed.cursors.get(follower)!.next);
    const pinned = new Set<number>();
    let queueBytes = 0;
    for (const target of queues.targets())
      if (!isRelay(target)) queueBytes += queues.gather(target, pinned);
    feed.set(tables.backlogs, follower, queueBytes + bytesOf(feed, { from, pinned }));
    all.from = Math.min(all.from, from);
    for (const number of pinned) all.pinned.add(number);
    allQueueBytes += queueBytes;
  }
  if (behind.length > 0) {
    const total: Total = [allQueueBytes + bytesOf(feed, all), feed.totalBytes];
    feed.set(tables.backlogs, totalKey, total);
  }
  return all;
}

/** Whether the events in the queue of a key or relay may be dropped. */
export function mayMiss(route: Route | undefined, target: EntityName): boolean {
  return route === undefined || route.heldTypes.length === 0 || isRelay(target);
}

export function fillingBacklogs(key: EntityName, feed: Feed): FillingRoom[] {
  return feed.keys(tables.backlogs).flatMap((targetFunction) => {
    const share = targetFunction === totalKey ? 0 : shareOf(feed, targetFunction);
    return share < fillingShare ? [] : { type: "events", key, targetFunction, share };
  });
}

function hasBacklog(feed: Feed, { follower, heldTypes }: Route): boolean {
  if (heldTypes.length === 0) return false;
  return feed.cursors.get(follower)!.next < feed.next || !new Queues(feed, follower).isEmpty;
}

function shareOf(feed: Feed, follower: string): number {
  return ((feed.get(tables.backlogs, follower) as number | undefined) ?? 0) / limits.feedBytesMax;
}

function bytesOf(feed: Feed, { from, pinned }: HeldEvents): number {
  let bytes = 0;
  for (const number of pinned) if (number < from) bytes += eventBytes(feed.event(number)!);
  for (let number = from; number < feed.next; number++) bytes += eventBytes(feed.event(number)!);
  return bytes;
}

function isRelay(target: EntityName): boolean {
  return splitEntityName(target).functionName === relayFunction;
}
