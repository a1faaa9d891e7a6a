/**
 * The interfaces that a message broker's adapter implements. `conformance.ts` tests adapters
 * against them.
 */
import type { Value } from "../model/value.ts";

/**
 * Reads messages of type `M` from a broker's log. The cluster stores the read position and may
 * repeat a request, so reading must not consume messages. If a method throws, the error is reported
 * and the call is retried later. A `LatticeError` with the code `invalid_argument` also makes the
 * source's `start` and `seek` fail.
 */
export interface SourceAdapter<M> {
  read(request: ReadRequest): Promise<Batch<M> | Loss>;
  /** Returns the position just after the message with this id, or after the `"newest"` one. */
  locate(id: string, request: PartitionRequest): Promise<string>;
}

export interface PartitionRequest {
  /**
   * The partition of the broker's log to read. Each key of a source reads the partition of the same
   * name.
   */
  readonly partition: string;
  /** Aborted when the result of the request is no longer needed. */
  readonly signal: AbortSignal;
}

export interface ReadRequest extends PartitionRequest {
  /**
   * The position to read after, as returned earlier by this adapter; `undefined` starts at the
   * oldest message.
   */
  readonly after: string | undefined;
  /** The maximum number of messages to return. */
  readonly limit: number;
  /** How long the adapter may wait for a message if there is none. */
  readonly waitMs: number;
}

export interface Batch<M> {
  /** The messages that were read, in order and without gaps. */
  readonly entries: readonly BatchEntry<M>[];
  /** The position just after the batch, where the next read starts. */
  readonly position: string;
  /** The number of messages left after this batch, as far as is known. */
  readonly lag: number;
}

export interface BatchEntry<M> {
  /** The broker's id of the message, as `locate` accepts it. */
  readonly id: string;
  /**
   * The position just after this message. It should include the log's identity, so that a recreated
   * log is detected.
   */
  readonly position: string;
  readonly message: M;
}

/**
 * The result of `read` when unread messages were deleted or the log was replaced. It stops the
 * source.
 */
export interface Loss {
  /** A description of the loss, for operators. */
  readonly lost: string;
  /**
   * The id of the last message that was read, which is shown to operators. If it is omitted, they
   * see the read position instead.
   */
  readonly lastId?: string;
  /** The id to `seek` to, so that all remaining messages are read and none twice. @default "oldest" */
  readonly resumeAfter?: string;
}

export interface SinkAdapter {
  /**
   * Resolves when the destination has stored the message. If it throws, the same message comes
   * again later. The messages of one key come one after the other.
   *
   * An error may have the property `retryAfterMs`: the least time until the key's next attempt, up
   * to a day. `Infinity` stops the key until an operator calls `resend`.
   */
  publish(message: OutgoingMessage, signal: AbortSignal): Promise<Rejection | void>;
}

export interface OutgoingMessage {
  /** The message's id, in printable ASCII. It stays the same on every retry. */
  readonly id: string;
  /** The sink key that queued the message. */
  readonly key: string;
  /** When the message reached the sink, in milliseconds since the epoch. */
  readonly at: number;
  readonly data: Value;
  /** `data` as JSON, with bytes as `{"$bytes":"AQID"}`. */
  readonly json: string;
}

/**
 * The result of `publish` when the destination permanently refuses a message. The sink sets it
 * aside and publishes the next one.
 */
export interface Rejection {
  /** The reason why the message was refused, for operators. */
  readonly rejected: string;
}
