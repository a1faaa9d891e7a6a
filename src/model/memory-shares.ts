/**
 * How a node divides its memory, in fractions of its heap limit. Whatever holds memory in proportion
 * to the heap takes its limit from here.
 */

/**
 * These can all be used up at once, and add up to 64 %. The rest is for the names of keys, search
 * indexes, running calls, moving partitions and garbage.
 */
export const memoryShares = {
  /** Awake keys. With `coldKeys`, half of this goes to packed keys. */
  keys: 0.5,
  /** Calls that wait for the event loop. */
  backlog: 0.05,
  /** The keys of changed rows that the bucket does not hold yet. */
  rowLogs: 0.05,
  /** Open requests to routes, with their streams and sockets. They get more while memory is ample. */
  requests: 0.04,
} as const;

/** These count towards `memoryShares.keys`: as they grow, other keys are packed or evicted. */
export const sharesWithinKeys = {
  /** The results that awake keys keep to answer retries. */
  retries: 0.25,
  /** The old states that snapshots keep for backups. */
  snapshots: 0.25,
  /** The same, while memory is tight. */
  tightSnapshots: 0.02,
  /** The encoded size of the keys that waiting tasks keep awake. */
  waitingTasks: 1 / 32,
} as const;

/**
 * The changes that a node has made without a majority, until they are merged. They are needed only
 * during a split, and come out of the rest.
 */
export const forksShare = 1 / 8;

/**
 * Those changes may exceed their share until this much memory is in use. A merge takes up to two and a
 * half times as much: a node then holds the other side's changes too, and a primary holds some of both twice.
 */
export const mergeableShare = 1 / 3;

/** These are needed only while a node loads keys, at its start or after a loss. */
export const sharesAtStart = {
  /** A batch of records from the log. */
  logRecords: 1 / 32,
  /** The records of all partitions that are collected while the log is verified. */
  firstBatch: 0.25,
  /** A batch of patches from the bucket. */
  patches: 0.1,
  /** The encoded keys of a batch of lost partitions. */
  lostPartitions: 1 / 64,
} as const;
