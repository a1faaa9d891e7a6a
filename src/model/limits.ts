/**
 * All limits that users and operators can run into. Limits that concern only one layer are defined
 * in that layer. Any overload must hit one of these limits and be refused before it exhausts
 * memory.
 */
export const limits = {
  /** The maximum length of a key, in UTF-8 bytes. */
  keyBytesMax: 512,
  /** The maximum length of a function, handler or query name, in UTF-16 units. */
  nameLengthMax: 128,
  /**
   * The maximum number of elements nested in one value, containers included; more would not fit the
   * payload limits anyway.
   */
  valueNodesMax: 1_048_576,

  /** The maximum size of the encoded input of one call from a client. */
  clientPayloadBytesMax: 1024 * 1024,
  /** The maximum size of the encoded inputs of a connection's watches together, which its node keeps. */
  watchInputsBytesMax: 32 * 1024 * 1024,
  /** The maximum size of one frame, and so one message, between nodes. */
  nodeFrameBytesMax: 16 * 1024 * 1024,
  /**
   * The maximum size of a message on a control channel: a larger one would delay probes behind it.
   */
  controlMessageBytesMax: 16 * 1024,
  /** The maximum size of the first frame of a connection, before the peer is known. */
  helloFrameBytesMax: 8 * 1024,
  /** The time allowed from accepting a connection to the end of its handshake. */
  helloDeadlineMs: 5_000,
  /**
   * The maximum number of a node's connections with an unfinished handshake. Beyond it, the oldest
   * are dropped.
   */
  greetingConnectionsMax: 1_024,
  /** The maximum number of connections per node. */
  connectionsMax: 10_000,

  /** The maximum number of calls in flight per connection, and per node. */
  callsPerConnectionMax: 1_024,
  callsPerNodeMax: 16_384,
  /**
   * The maximum total size of the webhook bodies that a node holds at once. The limit is needed
   * because anyone can send them without authenticating.
   */
  webhookBodiesBytesMax: 64 * 1024 * 1024,
  /** The maximum number of calls waiting for one entity. */
  entityQueueMax: 12_288,
  /**
   * The maximum number of partition log positions that one reply reports to the client's session.
   * Those of the call itself take priority over those of further calls that it led to.
   */
  seenPositionsMax: 256,
  /** The maximum length of a session token: several times what 65,536 partitions need. */
  tokenLengthMax: 1_048_576,
  /** The maximum nesting depth of `ctx.get` calls, and the maximum length of a pipe. */
  callDepthMax: 16,
  deadlineMsDefault: 30_000,
  deadlineMsMax: 300_000,
  /**
   * A partition refuses calls whose deadline is before a cutoff time, its watermark. This is how
   * far the watermark trails the clock, to allow for clock skew.
   */
  watermarkLagMs: 10_000,

  /**
   * The maximum number of bytes queued for a client or node that has stopped reading. Beyond it,
   * the connection is closed.
   */
  unreadBytesMax: 128 * 1024 * 1024,

  /**
   * The maximum number of node events queued for one reader. Beyond it, the oldest are dropped and
   * counted.
   */
  eventBacklogMax: 4_096,
  /** The maximum number of readers of one node's events. */
  eventReadersMax: 64,

  /**
   * The maximum encoded size of one event. `emittedBytesMax` limits the total size of the events
   * that one handler run emits.
   */
  eventBytesMax: 256 * 1024,
  emittedBytesMax: 2 * 1024 * 1024,
  eventsKeptMax: 50_000,
  /**
   * The maximum total size of the events that an entity keeps for readers and lagging subscribers.
   * Beyond it the oldest are dropped.
   */
  feedBytesMax: 8 * 1024 * 1024,

  /**
   * The maximum number of tasks per entity. `taskRecordsBytesMax` bounds their records together.
   */
  tasksMax: 256,
  /** How many failed tasks an entity keeps. `failedTasksBytesMax` bounds their total size. */
  failedTasksMax: 50_000,
  failedTasksBytesMax: 64 * 1024 * 1024,

  /**
   * The bytes of broadcasts that a client buffers for one reader; beyond it the oldest are dropped.
   */
  broadcastBacklogBytes: 4 * 1024 * 1024,

  /** The maximum number of indexed values per function. */
  indexValuesMax: 32,
  indexTextLengthMax: 1_024,
  /** The maximum number of groups in the result of `total`. */
  groupsMax: 100_000,
  /** The maximum number of matches of a watched search. */
  watchedMatchesMax: 10_000,
  /** The most keys and searches that one run of a watched query follows on one node. */
  watchedReadsMax: 10_000,
  /** The most watches that a node serves, and the most that it forwards to others. */
  watchesPerNodeMax: 100_000,
  /** The most items of a page, and the most keys in one request of `queryMany`. */
  pageItemsMax: 1_024,

  /** The maximum number of keys in one `ctx.transact`, including the called key. */
  transactionKeysMax: 64,
  /** The maximum number of keys that a `transaction` calls. */
  calledKeysMax: 10_000,
  /** The maximum size of a transaction's changes: half of the largest message between nodes. */
  transactionBytesMax: 8 * 1024 * 1024,

  /** The maximum size of the code of one deploy, with its dependencies. */
  bundleBytesMax: 64 * 1024 * 1024,
} as const;
