/**
 * All limits that users and operators can run into. Limits that concern only one layer are defined
 * in that layer. Any overload must hit one of these limits and be refused before it exhausts
 * memory.
 */
import { clientLimits } from "./client-limits.ts";

export const limits = {
  ...clientLimits,

  /** The maximum size of the encoded inputs of a connection's watches together, which its node keeps. */
  watchInputsBytesMax: 32 * 1024 * 1024,
  /** The time allowed from accepting a connection to the end of its handshake. */
  helloDeadlineMs: 5_000,
  /**
   * The maximum number of a node's connections with an unfinished handshake. Beyond it, the oldest
   * are dropped.
   */
  greetingConnectionsMax: 1_024,
  /** The maximum number of connections per node. */
  connectionsMax: 10_000,

  /** The maximum number of calls in flight per node. */
  callsPerNodeMax: 16_384,
  /**
   * The maximum total size of the webhook bodies that a node holds at once. The limit is needed
   * because anyone can send them without authenticating.
   */
  webhookBodiesBytesMax: 64 * 1024 * 1024,
  /** The maximum number of calls waiting for one entity. */
  entityQueueMax: 12_288,
  /**
   * A partition refuses calls whose deadline is before a cutoff time, its watermark. This is how
   * far the watermark trails the clock, to allow for clock skew.
   */
  watermarkLagMs: 10_000,

  /**
   * The maximum number of node events queued for one reader. Beyond it, the oldest are dropped and
   * counted.
   */
  eventBacklogMax: 4_096,

  /**
   * The maximum encoded size of one event. `emittedBytesMax` limits the total size of the events
   * that one handler run emits.
   */
  eventBytesMax: 256 * 1024,
  emittedBytesMax: 2 * 1024 * 1024,
  eventsKeptMax: 50_000,
  /**
   * The maximum total size of the events that an entity keeps for readers and lagging subscribers.
   * Beyond it the oldest are dropped, except those that a declared recipient waits for. Once these
   * take as much for one function, further events for that function are refused.
   */
  feedBytesMax: 8 * 1024 * 1024,

  /**
   * The maximum number of tasks per entity. `taskRecordsBytesMax` bounds their records together.
   */
  tasksMax: 256,
  /** An entity with this many failed tasks, or `failedTasksBytesMax` of them, starts no tasks. */
  failedTasksMax: 50_000,
  failedTasksBytesMax: 64 * 1024 * 1024,

  /** The maximum number of indexed values per function. */
  indexValuesMax: 32,
  indexTextLengthMax: 1_024,
  /** The maximum number of groups in the result of `total`. */
  groupsMax: 100_000,
  /** The maximum number of matches of a watched search. */
  watchedMatchesMax: 10_000,
  /** The most keys and searches that one run of a watched query follows on one node. */
  watchedReadsMax: 10_000,

  /** The maximum number of keys in one `ctx.transact`, including the called key. */
  transactionKeysMax: 64,
  /** The maximum number of keys that a `transaction` calls. */
  calledKeysMax: 10_000,
  /** The maximum size of a transaction's changes: half of the largest message between nodes. */
  transactionBytesMax: 8 * 1024 * 1024,

  /** The maximum size of the code of one deploy, with its dependencies. */
  bundleBytesMax: 64 * 1024 * 1024,
} as const;
