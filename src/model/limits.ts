/**
 * All limits that users and operators can run into, in one place. Limits that concern only one layer
 * are defined there. Any flood must end in a refusal by one of these, never in exhausted memory.
 */
export const limits = {
  /** UTF-8 bytes of a key. */
  keyBytesMax: 512,
  /** UTF-16 units of a function, handler or query name. */
  nameLengthMax: 128,
  /** UTF-16 units of a node id. */
  nodeIdLengthMax: 128,
  /** Values in one value, containers included; more would not fit the payload limits anyway. */
  valueNodesMax: 1_048_576,

  /** Encoded input of one call from a client. */
  clientPayloadBytesMax: 1024 * 1024,
  /** Encoded input of a watched query, which its node keeps. */
  watchInputBytesMax: 16 * 1024,
  /** One frame, and so one message, between nodes. */
  nodeFrameBytesMax: 16 * 1024 * 1024,
  /** One message on a control channel: a larger one would delay probes behind it. */
  controlMessageBytesMax: 16 * 1024,
  /** The first frame of a connection, before the peer is known. */
  helloFrameBytesMax: 8 * 1024,
  /** From accepting a connection to the end of its handshake. */
  helloDeadlineMs: 5_000,
  /** Connections of a node that have not finished the handshake; beyond it the oldest are dropped. */
  greetingConnectionsMax: 1_024,
  /** Connections per node. */
  connectionsMax: 10_000,

  /** Calls in flight per connection, and per node. */
  callsPerConnectionMax: 1_024,
  callsPerNodeMax: 16_384,
  /** Bodies of requests to webhooks, which anybody can send, that a node holds at one time. */
  webhookBodiesBytesMax: 64 * 1024 * 1024,
  /** Calls waiting for one entity. */
  entityQueueMax: 12_288,
  /** Partitions that one answer in a session can report as seen; those of its own call first. */
  seenPositionsMax: 256,
  /** Characters of a session's token: several times what one of 65,536 partitions takes. */
  tokenLengthMax: 1_048_576,
  /** Calls that ask calls that ask calls. */
  callDepthMax: 16,
  /** Share of a node's heap for results that are remembered for retries. */
  retryHeapShare: 0.25,
  deadlineMsDefault: 30_000,
  deadlineMsMax: 300_000,
  /** How far the watermark of a partition stays behind the clock, to allow for clocks that differ. */
  watermarkLagMs: 10_000,

  /** Bytes waiting for a slow client; beyond it, changes are replaced by one resync. */
  slowClientResyncBytes: 4 * 1024 * 1024,
  /**
   * Bytes waiting for a client or node that has stopped reading; beyond it, the connection is
   * closed.
   */
  unreadBytesMax: 128 * 1024 * 1024,

  /** Events that wait for one reader; beyond it the oldest are dropped and counted. */
  eventBacklogMax: 4_096,
  /** Readers of one node's events. */
  eventReadersMax: 64,

  /** Encoded data of one event of an entity, and the events of one run together. */
  eventBytesMax: 256 * 1024,
  emittedBytesMax: 2 * 1024 * 1024,
  /** Events that an entity keeps for readers. */
  eventsKeptDefault: 100,
  eventsKeptMax: 50_000,
  /** Bytes of them, and of those that a follower lacks; beyond it the oldest are dropped. */
  feedBytesMax: 8 * 1024 * 1024,
  /** New followers of an entity that its relays do not know yet. */
  enrolmentsMax: 65_536,

  /** Tasks of one entity, and the bytes of all that they have recorded. */
  tasksMax: 256,
  taskRecordsBytesMax: 8 * 1024 * 1024,

  /** Encoded data of one broadcast, and the broadcasts of one run. */
  broadcastBytesMax: 64 * 1024,
  broadcastsPerRunMax: 256,
  /** Broadcasts that wait in a client for one loop; beyond it the oldest are dropped. */
  broadcastBacklogBytes: 4 * 1024 * 1024,

  /** Values in the index of one function, and the characters of one that is a text. */
  indexValuesMax: 32,
  indexTextLengthMax: 1_024,
  /** Groups of one total. */
  groupsMax: 100_000,
  /** Matches of a watched search. */
  watchedMatchesMax: 10_000,

  /** Of one transaction, the called key included. */
  transactionKeysMax: 64,
  /** Half of the largest message between nodes. */
  transactionBytesMax: 8 * 1024 * 1024,

  /** The code of one deploy, with its dependencies. */
  bundleBytesMax: 64 * 1024 * 1024,

  /** Members in one membership message. */
  membersPerMessageMax: 512,
} as const;
