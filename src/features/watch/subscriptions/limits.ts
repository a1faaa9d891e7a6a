/** The bounds of the live room. Beyond them a watch is refused with `overloaded`. */

export const maxWatchersPerNode = 100_000;
export const maxWatchersPerEntity = 10_000;
/** Watches of one link; a client multiplexes all of its watches on one link per node. */
export const maxWatchersPerLink = 1_024;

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
