/** The bounds of the live room. Beyond them a watch is refused with `overloaded`. */

const maxWatchersPerNode = 100_000;
const maxWatchersPerEntity = 10_000;
/** Watches of one link; a client multiplexes all of its watches on one link per node. */
export const maxWatchersPerLink = 1_024;

/** Why one more watch of this entity is refused, given how many there are; `undefined` if it is not. */
export function crowding(
  name: string,
  counts: Readonly<Record<"node" | "entity" | "link", number>>,
): string | undefined {
  const bounds: readonly (readonly [number, number, string])[] = [
    [counts.node, maxWatchersPerNode, "this node"],
    [counts.entity, maxWatchersPerEntity, name],
    [counts.link, maxWatchersPerLink, "this connection"],
  ];
  const full = bounds.find(([count, max]) => count >= max);
  if (full === undefined) return undefined;
  return `${full[2]} has ${full[1]} watches already: watch less, or use more nodes`;
}

/**
 * Past versions kept per selection, for watchers that fell behind or reconnect. They share
 * unchanged parts.
 */
export const historyLengthMax = 8;

/** How long a selection without watchers is kept, so that a reconnect only costs a difference. */
export const lingerMs = 30_000;
/** Most selections kept without watchers; the oldest goes first. */
export const maxLingering = 1_024;

/** A query that could not run, for instance without a majority, is run again after this time. */
export const queryAgainMs = 250;

/** Shortest time between two updates of a text, because a typing user changes it all the time. */
export const textIntervalMs = 100;
