/** The limits on watches. */
import { limits } from "../../../model/limits.ts";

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
 * Returns the reason to refuse another watch, or `undefined` if the counts are within the limits.
 * @param mayWait whether the watch should wait for room on a full node. Clients retry `overloaded`.
 */
export function crowding(
  counts: Readonly<Record<"node" | "link", number>>,
  mayWait = false,
): { readonly code: "overloaded" | "too_large"; readonly message: string } | undefined {
  const has = (most: number): string =>
    `has ${most} watches already: watch less, or use more nodes`;
  if (counts.link >= maxWatchersPerLink)
    return { code: "overloaded", message: `this connection ${has(maxWatchersPerLink)}` };
  if (counts.node < limits.watchesPerNodeMax) return undefined;
  const message = `this node ${has(limits.watchesPerNodeMax)}`;
  return { code: mayWait ? "overloaded" : "too_large", message };
}

/**
 * The size up to which the input of a watch is not checked against `watchInputsBytesMax`. As many
 * watches as a connection may have stay below that.
 */
export const smallInputBytes = limits.watchInputsBytesMax / maxWatchersPerLink;

/** A watch ends when its query's own code has made this many runs in a row time out. */
export const stuckRunsMax = 3;

/**
 * How many past versions of a watched value are kept for watchers that fall behind or reconnect.
 * The versions share unchanged parts.
 */
export const historyLengthMax = 8;
/** How much memory of their own those versions may take together. The latest one is always kept. */
export const historyBytesMax = 256 * 1024;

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
