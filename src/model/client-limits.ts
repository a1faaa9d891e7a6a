/** The part of `limits` that clients need. It stands apart to keep the rest out of browsers' bundles. */
export const clientLimits = {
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
  /** The maximum size of one frame, and so one message, between nodes. */
  nodeFrameBytesMax: 16 * 1024 * 1024,
  /**
   * The maximum size of a message on a control channel: a larger one would delay probes behind it.
   */
  controlMessageBytesMax: 16 * 1024,
  /** The maximum size of the first frame of a connection, before the peer is known. */
  helloFrameBytesMax: 8 * 1024,
  /** The maximum number of calls in flight per connection. */
  callsPerConnectionMax: 1_024,
  /** A reply can report a position in every partition of the largest cluster, and a few about its own. */
  seenPositionsMax: 65_536 + 8,
  /** The maximum length of a session token: several times what 65,536 partitions need. */
  tokenLengthMax: 1_048_576,
  /** The maximum nesting depth of `ctx.get` calls, and the maximum length of a pipe. */
  callDepthMax: 16,
  deadlineMsDefault: 30_000,
  deadlineMsMax: 300_000,
  /**
   * The maximum number of bytes queued for a client or node that has stopped reading. Beyond it,
   * the connection is closed.
   */
  unreadBytesMax: 128 * 1024 * 1024,
  /** The maximum number of readers of one node's events. */
  eventReadersMax: 64,
  /**
   * The bytes of broadcasts that a client buffers for one reader; beyond it the oldest are dropped.
   */
  broadcastBacklogBytes: 4 * 1024 * 1024,
  /** The most watches that a node serves, and the most that it forwards to others. */
  watchesPerNodeMax: 100_000,
  /** The most items of a page, and the most keys in one request of `queryMany`. */
  pageItemsMax: 1_024,
} as const;
