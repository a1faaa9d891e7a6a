/** What a broker's adapter must do. `conformance.ts` checks it. */
import type { Value } from "../model/value.ts";

/**
 * Reads messages of the type `M` from a log. The position is kept in the cluster, so reading must not
 * consume anything: the same request may come again. What a method throws is reported, and it is called
 * again later. A `LatticeError` with the code `invalid_argument` also makes `start` and `seek` fail.
 */
export interface SourceAdapter<M> {
  read(request: ReadRequest): Promise<Batch<M> | Loss>;
  /** Returns the position just after the message with this id, or after the `"newest"` one. */
  locate(id: string, request: PartitionRequest): Promise<string>;
}

export interface PartitionRequest {
  /** The partition to read, which is the key of the source. */
  readonly partition: string;
  /** Aborted when nobody waits for the answer any longer. */
  readonly signal: AbortSignal;
}

export interface ReadRequest extends PartitionRequest {
  /** A position that this adapter has returned. `undefined`: begin with the oldest message. */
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

/** Unread messages are gone, or the log is no longer the same. The source stops. */
export interface Loss {
  /** A description of the loss, for operators. */
  readonly lost: string;
  /** The id of the last message that was read. Without it, operators are shown the position. */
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
