/**
 * The limits on watches. A new watch is refused with `overloaded` if there are already too many.
 */
import { limits } from "../../../model/limits.ts";

const maxWatchersPerEntity = 10_000;
/** The maximum number of watches on one connection. A client uses one connection per node. */
export const maxWatchersPerLink = 1_024;
/**
 * The maximum number of `sync` requests in progress on one connection. A client has one for each
 * watch, and perhaps some for watches that it has just ended.
 */
export const maxSyncsPerLink = 2 * maxWatchersPerLink;
/** The same on the connection of a node, which forwards the watches of all its clients. */
export const maxSyncsPerNode = 2 * limits.watchesPerNodeMax;

/**
 * Returns the reason to refuse another watch of an entity, or `undefined` if the counts are within
 * the limits.
 */
export function crowding(
  name: string,
  counts: Readonly<Record<"node" | "entity" | "link", number>>,
): string | undefined {
  const bounds: readonly (readonly [number, number, string])[] = [
    [counts.node, limits.watchesPerNodeMax, "this node"],
    [counts.entity, maxWatchersPerEntity, name],
    [counts.link, maxWatchersPerLink, "this connection"],
  ];
  const full = bounds.find(([count, max]) => count >= max);
  if (full === undefined) return undefined;
  return `${full[2]} has ${full[1]} watches already: watch less, or use more nodes`;
}

/**
 * How many past versions of a watched value are kept for watchers that fall behind or reconnect.
 * The versions share unchanged parts.
 */
export const historyLengthMax = 8;

/**
 * How long a watched value is kept after its last watcher leaves, so that a reconnecting watcher
 * needs only a difference.
 */
export const lingerMs = 30_000;
/** How many values are kept after their last watcher has left. The oldest is dropped first. */
export const maxLingering = 1_024;

/**
 * The delay before retrying a watched query that could not run, for example for lack of a majority.
 */
export const queryAgainMs = 250;

/**
 * The minimum interval between updates to the watchers of a text, which changes constantly while a
 * user types.
 */
export const textIntervalMs = 100;
