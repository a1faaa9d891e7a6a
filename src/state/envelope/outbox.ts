/**
 * The outbox of an entity: calls that its handlers sent and that are not yet known to have arrived.
 * It is part of the replicated state, so the next primary delivers what is left. An entry's number
 * is derived from its commit's sequence number, so each writer's numbers are unique and increasing.
 * This lets outboxes merge like observed-remove sets.
 */
import { traceparentBytes } from "../../codec/traceparent-bytes.ts";
import { DataError } from "../../model/data-error.ts";
import { hybridTimeToMs, type HybridTime } from "../../model/time.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import { OldRefusals } from "./old-refusals.ts";
import { ParkedSends, type FailedSend, type Losses, type SendFailure } from "./parked-sends.ts";
import { SendSet } from "./send-set.ts";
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

/** Names the group that a call is counted in, if any. The name must depend only on the call. */
type GroupOf = (call: SendRequest) => string | undefined;

/** The members of an outbox that tell how full it is. */
export type OutboxFill = Pick<Outbox, "count" | "bytes" | "loadsBy">;

export class Outbox {
  /** In a transaction's private copy of a key, the outbox without that transaction's sends. */
  beforeTransaction: OutboxFill | undefined = undefined;
  #pending = SendSet.empty;
  /** The totals that `loadsBy` has been asked for. A clone starts without them. */
  #loads: Map<GroupOf, Map<string, SendLoad>> | undefined = undefined;
  #oldRefusals = OldRefusals.none;
  #parked = ParkedSends.none;
  #bytes = 0;

  /** Builds an outbox from entries in any order and failed sends. */
  static of(entries: OutboxEntry[], oldRefusals: OldRefusals, parked = ParkedSends.none): Outbox {
    const outbox = new Outbox();
    for (const entry of entries) outbox.add(entry);
    outbox.#oldRefusals = oldRefusals;
    outbox.#parked = parked;
    return outbox;
  }

  /**
   * Calls to be delivered, oldest first. Each target receives its calls in this order. Every access
   * builds the list, so code that runs for each commit uses `count`, `pending` or `loadsBy`.
   */
  get entries(): readonly OutboxEntry[] {
    return this.#pending.addedSince(SendSet.empty);
  }

  /** A snapshot of the calls to be delivered. */
  get pending(): SendSet {
    return this.#pending;
  }

  /** The number of calls to be delivered. */
  get count(): number {
    return this.#pending.count;
  }

  /** The failed sends, oldest first. Every access builds the list. */
  get failed(): readonly FailedSend[] {
    return [...eachFailed(this)];
  }

  get parked(): ParkedSends {
    return this.#parked;
  }

  get failedCount(): number {
    return this.#parked.sends.count + this.#oldRefusals.shown.length;
  }

  get oldRefusals(): OldRefusals {
    return this.#oldRefusals;
  }

  /** Estimated encoded bytes of the entries to be delivered. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The number and size of the waiting calls in each group that has any. They are counted once for
   * each `groupOf` and then kept up to date, so pass the same function every time.
   */
  loadsBy(groupOf: GroupOf): ReadonlyMap<string, SendLoad> {
    let loads = this.#loads?.get(groupOf);
    if (loads === undefined) {
      loads = new Map();
      for (const entry of this.entries) addLoad(loads, groupOf(entry), 1, sendBytes(entry));
      if (this.count > 0) (this.#loads ??= new Map()).set(groupOf, loads);
    }
    return loads;
  }

  get(id: SendId): OutboxEntry | undefined {
    return this.#pending.get(id);
  }

  getFailed(id: SendId): FailedSend | undefined {
    return (
      this.#parked.sends.get(id) ?? this.#oldRefusals.shown.find((send) => isSameSend(send, id))
    );
  }

  add(entry: OutboxEntry): void {
    const before = this.#pending;
    this.#pending = before.with(entry);
    if (this.#pending !== before) this.#tally(entry, 1);
  }

  /** Removes a pending or parked send. */
  remove(id: SendId): void {
    this.#parked = this.#parked.without(id);
    this.#removePending(id);
  }

  /** Stops delivering a send and keeps it for an operator, unless it has been removed. */
  park(id: SendId, { failedAt, code, message, isRefusal }: SendFailure): void {
    const entry = this.get(id) ?? this.#parked.sends.get(id);
    if (entry === undefined) return;
    this.#removePending(id);
    // The input may be a view, which would keep a much larger buffer alive.
    const input = new Uint8Array(entry.input);
    this.#parked = this.#parked.with({
      ...entry,
      input,
      failedAt,
      code,
      message,
      ...(isRefusal && { isRefusal }),
    });
  }

  noteLosses(losses: Losses): void {
    this.#parked = this.#parked.withLosses(losses);
  }

  #removePending(id: SendId): void {
    this.#pending = this.#pending.without(id, (removed) => this.#tally(removed, -1));
    if (this.#pending.count === 0) this.#loads = undefined;
  }

  addOldRefusal(failed: FailedSend): void {
    this.#oldRefusals = this.#oldRefusals.with(failed);
  }

  /** Discards old refusals, even if they have not reached this copy yet. */
  discardOldRefusals(refusals: readonly TimedSend[]): void {
    this.#oldRefusals = this.#oldRefusals.without(refusals);
  }

  /**
   * Merges in another copy of the outbox. If one side lacks a call that its version vector covers,
   * it has removed that call, and the call stays removed.
   */
  merge(vector: CausalVector, other: Outbox, otherVector: CausalVector): void {
    const onlyMine = this.#missingFrom(other);
    const onlyTheirs = other.#missingFrom(this);
    for (const entry of onlyMine) if (coversSend(otherVector, entry)) this.remove(entry);
    for (const entry of onlyTheirs) if (!coversSend(vector, entry)) this.add(entry);
    if (other.#parked !== this.#parked) {
      for (const send of other.#parked.sends) this.park(send, send);
      this.noteLosses(other.#parked.losses);
    }
    this.#oldRefusals = this.#oldRefusals.joined(other.#oldRefusals);
  }

  clone(): Outbox {
    const copy = new Outbox();
    copy.#pending = this.#pending;
    copy.#oldRefusals = this.#oldRefusals;
    copy.#parked = this.#parked;
    copy.#bytes = this.#bytes;
    return copy;
  }

  /** The pending and parked sends that `other` has in neither stage. */
  #missingFrom({ pending, parked }: Outbox): OutboxEntry[] {
    return [
      ...this.#pending.addedSince(pending).filter((send) => !parked.sends.has(send)),
      ...this.#parked.sends.addedSince(parked.sends).filter((send) => !pending.has(send)),
    ];
  }

  /** Updates the totals for an entry that was added (1) or removed (−1). */
  #tally(entry: OutboxEntry, sign: 1 | -1): void {
    const bytes = sign * sendBytes(entry);
    this.#bytes += bytes;
    if (this.#loads === undefined) return;
    for (const [groupOf, loads] of this.#loads) addLoad(loads, groupOf(entry), sign, bytes);
  }
}

/** Yields the parked sends of an outbox, interleaved by `compare` with its old refusals. */
export function* eachFailed(
  { oldRefusals, parked }: Pick<Outbox, "oldRefusals" | "parked">,
  compare = compareSends,
): Generator<FailedSend> {
  const refused = [...oldRefusals.shown];
  for (const send of parked.sends) {
    while (refused.length > 0 && compare(refused[0]!, send) < 0) yield refused.shift()!;
    yield send;
  }
  yield* refused;
}

function addLoad(
  loads: Map<string, SendLoad>,
  group: string | undefined,
  count: number,
  bytes: number,
): void {
  if (group === undefined) return;
  const before = loads.get(group) ?? { count: 0, bytes: 0 };
  if (before.count + count === 0) loads.delete(group);
  else loads.set(group, { count: before.count + count, bytes: before.bytes + bytes });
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

/** The sends of a key that are in its partition's log. They take up room as if they were in the outbox. */
export interface LoggedLoad extends SendLoad {
  readonly oldest?: Pick<TimedSend, "hybridTime"> | undefined;
}

/** How far new work may fill an outbox. */
export const outboxRoom: SendLoad = { count: sendsMax, bytes: outboxBytesMax };
/**
 * How far the handler of a sent call may fill an outbox. In a cycle of sends, only the end of that
 * handler frees room, so it must be able to go on when new work is already held back.
 */
export const relayRoom: SendLoad = { count: 16 * sendsMax, bytes: 10 * 1024 * 1024 };

/**
 * Checks that a turn's sends fit into the outbox.
 * @param deliverable the part of `waiting` that can leave before a retry. The rest was sent by the
 *   turn's own transaction, which would send it again.
 * @returns why `sent` does not fit next to the waiting calls, or `undefined` if it does
 * @throws LatticeError `too_large` if it can never fit
 */
export function checkOutboxRoom(
  sent: SendLoad,
  waiting: SendLoad,
  deliverable: SendLoad,
  room = outboxRoom,
): string | undefined {
  if (sent.count > sendsPerCommitMax || sent.bytes > outboxBytesMax) {
    const most = `${sendsPerCommitMax} calls of ${outboxBytesMax} bytes together`;
    const problem = `one turn can send ${most}: send less, or the rest in a later turn`;
    throw new DataError("too_large", "ctx.send", problem);
  }
  const isTooMany = sent.count + waiting.count > room.count;
  if (!isTooMany && sent.bytes + waiting.bytes <= room.bytes) return undefined;
  const ownCount = sent.count + waiting.count - deliverable.count;
  if (ownCount > room.count || sent.bytes + waiting.bytes - deliverable.bytes > room.bytes) {
    const most = `${room.count} calls of ${room.bytes} bytes together`;
    const advice = "split the transaction, or send from several keys";
    const problem = `in one transaction, a key can send ${most}: ${advice}`;
    throw new DataError("too_large", "ctx.send", problem);
  }
  const limit = isTooMany ? `${room.count} calls` : `${room.bytes} bytes`;
  return `the outbox is full: it would exceed its limit of ${limit}; send less per turn, call this key less often, or wait until its targets can be reached`;
}

/**
 * How long a caller should wait for room: twice as long as the oldest call has waited, which is about
 * what the rest will take. So a busy key is not left idle, and a stuck one uses up few retries.
 * @param oldest when the oldest waiting call was sent
 */
export function waitForRoomMs(oldest: HybridTime, now: HybridTime): number {
  return Math.min(Math.max(2 * hybridTimeToMs(now - oldest), 100), 1_000);
}
