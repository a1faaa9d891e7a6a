/**
 * The outbox of an entity: calls that its handlers sent and that are not yet known to have arrived.
 * It is part of the replicated state, so the next primary delivers what is left. An entry's number
 * is derived from its commit's sequence number, so each writer's numbers are unique and increasing.
 * This lets outboxes merge like observed-remove sets.
 */
import { traceparentBytes } from "../../codec/traceparent-bytes.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import { FailedSends, type FailedSend } from "./failed-sends.ts";
import { compareSends, isSameSend, type SendId, type SendRequest, type TimedSend } from "./send.ts";

export const sendsMax = 1_024;
/** An outbox's size limit: half of the largest message between nodes, so that any commit fits. */
export const outboxBytesMax = 8 * 1024 * 1024;
/**
 * The most sends in one commit. It is part of the protocol, because a send's number is its commit's
 * sequence × this limit + its index.
 */
export const sendsPerCommitMax = 1_024;

/** A send that awaits delivery. Its `hybridTime` is the timestamp of the commit that sent it. */
export interface OutboxEntry extends TimedSend, SendRequest {}

export class Outbox {
  /** The pending sends, oldest first. The array is never modified, so that clones can share it. */
  #entries: readonly OutboxEntry[] = [];
  #failures = FailedSends.none;
  #bytes = 0;

  /** Builds an outbox from entries in any order and failed sends. */
  static of(entries: OutboxEntry[], failures: FailedSends): Outbox {
    const outbox = new Outbox();
    outbox.#put(entries);
    outbox.#failures = failures;
    return outbox;
  }

  /** Calls to be delivered, oldest first. Each target receives its calls in this order. */
  get entries(): readonly OutboxEntry[] {
    return this.#entries;
  }

  /** The permanently refused sends, oldest first. */
  get failed(): readonly FailedSend[] {
    return this.#failures.shown;
  }

  /**
   * The outgoing calls that were permanently refused, including tombstones for those that were
   * discarded.
   */
  get failures(): FailedSends {
    return this.#failures;
  }

  /** Estimated encoded bytes of the entries to be delivered. */
  get bytes(): number {
    return this.#bytes;
  }

  get(id: SendId): OutboxEntry | undefined {
    return this.#entries[this.#indexOf(id)];
  }

  add(entry: OutboxEntry): void {
    const last = this.#entries.at(-1);
    if (last !== undefined && compareSends(last, entry) > 0) {
      this.#put([...this.#entries, entry]);
      return;
    }
    this.#entries = [...this.#entries, entry];
    this.#bytes += sendBytes(entry);
  }

  remove(id: SendId): void {
    const index = this.#indexOf(id);
    const removed = this.#entries[index];
    if (removed === undefined) return;
    this.#entries = this.#entries.toSpliced(index, 1);
    this.#bytes -= sendBytes(removed);
  }

  fail(failed: FailedSend): void {
    this.#failures = this.#failures.with(failed);
  }

  /** Discards refused sends, even if their refusals have not reached this copy yet. */
  discard(refusals: readonly TimedSend[]): void {
    this.#failures = this.#failures.without(refusals);
  }

  /**
   * Merges in another copy of the outbox. If one side lacks a call that its version vector covers,
   * it has removed that call, and the call stays removed.
   */
  merge(vector: CausalVector, other: Outbox, otherVector: CausalVector): void {
    const missing = (entries: readonly OutboxEntry[], id: SendId): boolean =>
      !entries.some((entry) => isSameSend(entry, id));
    const mine = this.#entries.filter(
      (entry) => !missing(other.#entries, entry) || !coversSend(otherVector, entry),
    );
    const theirs = other.#entries.filter(
      (entry) => missing(this.#entries, entry) && !coversSend(vector, entry),
    );
    this.#put([...mine, ...theirs]);
    this.#failures = this.#failures.joined(other.#failures);
  }

  clone(): Outbox {
    const copy = new Outbox();
    copy.#entries = this.#entries;
    copy.#failures = this.#failures;
    copy.#bytes = this.#bytes;
    return copy;
  }

  /**
   * The index of an entry, or −1. Searches from the front, because older calls usually arrive
   * first.
   */
  #indexOf(id: SendId): number {
    return this.#entries.findIndex((entry) => isSameSend(entry, id));
  }

  #put(entries: OutboxEntry[]): void {
    this.#entries = entries.sort(compareSends);
    this.#bytes = entries.reduce((sum, entry) => sum + sendBytes(entry), 0);
  }
}

/** Whether `vector` includes the commit that made the send `id`. */
function coversSend(vector: CausalVector, id: SendId): boolean {
  return vector.covers(id.writer, sequenceOfSend(id));
}

/** The sequence number of the commit that added a call to the outbox. */
export function sequenceOfSend({ number }: SendId): number {
  return Math.floor(number / sendsPerCommitMax);
}

/** The estimated encoded size of a call's outbox entry, in bytes. */
export function sendBytes(request: SendRequest): number {
  const { functionName, key, operation, input, trace, principal = "" } = request;
  const names = functionName.length + key.length + operation.length;
  return (
    24 + names + principal.length + input.length + (trace === undefined ? 0 : traceparentBytes)
  );
}

/** The number and total size of a group of sends. */
export interface SendLoad {
  readonly count: number;
  readonly bytes: number;
}

/**
 * Checks that a turn's sends fit into the outbox.
 * @throws LatticeError `overloaded` if `sent` does not fit next to the waiting calls, `too_large`
 *   if it can never fit
 */
export function checkOutboxRoom(sent: SendLoad, waiting: SendLoad): void {
  const isTooMuch = (count: number, bytes: number): boolean =>
    count > sendsMax || bytes > outboxBytesMax;
  if (!isTooMuch(sent.count + waiting.count, sent.bytes + waiting.bytes)) return;
  const room = `${sendsMax} calls of ${outboxBytesMax} bytes together`;
  if (isTooMuch(sent.count, sent.bytes)) {
    const problem = `one turn can send ${room}: send less, or the rest in a later turn`;
    throw new DataError("too_large", "ctx.send", problem);
  }
  const message = `the outbox is full: it holds ${room}; send less per turn, or wait until its targets can be reached`;
  throw new LatticeError("overloaded", message, { retryAfterMs: 1_000 });
}
