/** What a broker's adapter must do. `conformance.ts` checks it. */
import type { Value } from "../model/value.ts";

/**
 * Reads messages of the type `M` from a log. The position is kept in the cluster, so reading must not
 * consume anything: the same request may come again. What a method throws is reported, and it is called
 * again later. A `LatticeError` with the code `invalid_argument` also makes `start` and `seek` fail.
 */
export interface SourceAdapter<M> {
  read(request: ReadRequest): Promise<Batch<M> | Loss>;
  /** The position behind the message with this id, or behind the `"newest"` one. */
  locate(id: string, request: PartitionRequest): Promise<string>;
}

export interface PartitionRequest {
  /** The key of the source. */
  readonly partition: string;
  /** Aborted when nobody waits for the answer any longer. */
  readonly signal: AbortSignal;
}

export interface ReadRequest extends PartitionRequest {
  /** A position that this adapter has returned. `undefined`: begin with the oldest message. */
  readonly after: string | undefined;
  /** At most so many messages. */
  readonly limit: number;
  /** If there is no message, it may wait so long for one. */
  readonly waitMs: number;
}

export interface Batch<M> {
  /** In order, without gaps. */
  readonly entries: readonly BatchEntry<M>[];
  /** Behind all of them. */
  readonly position: string;
  /** How many more there are, as far as is known. */
  readonly lag: number;
}

export interface BatchEntry<M> {
  /** The broker's own name for it, which `locate` takes. */
  readonly id: string;
  /** Behind it. It should hold the log's identity, so that a log that was made anew is noticed. */
  readonly position: string;
  readonly message: M;
}

/** Unread messages are gone, or the log is no longer the same. The source stops. */
export interface Loss {
  /** What has happened, for operators. */
  readonly lost: string;
  /** The id of the last message that was read. Without it, operators are shown the position. */
  readonly lastId?: string;
  /** The id to `seek` to, so that all remaining messages are read and none twice. @default "oldest" */
  readonly resumeAfter?: string;
}

export interface SinkAdapter {
  /**
   * Resolves when the other side has stored the message. If it throws, the same message comes again later.
   * The messages of one key come one after the other.
   *
   * An error may have the property `retryAfterMs`: the least time until the key's next attempt, up to a
   * day. `Infinity` stops the key until an operator calls `resend`.
   */
  publish(message: OutgoingMessage, signal: AbortSignal): Promise<Rejection | void>;
}

export interface OutgoingMessage {
  /** Printable ASCII; the same whenever the message is repeated. */
  readonly id: string;
  /** Of the sink. */
  readonly key: string;
  /** When it reached the sink, in milliseconds since the epoch. */
  readonly at: number;
  readonly data: Value;
  /** `data` as JSON, with bytes as `{"$bytes":"AQID"}`. */
  readonly json: string;
}

/** The other side refuses this message. The sink sets it aside and publishes the next one. */
export interface Rejection {
  /** Why, for operators. */
  readonly rejected: string;
}
