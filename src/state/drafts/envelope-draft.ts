/**
 * A turn's changes to the entity's outbox, event feed and deduplication records. The record of the
 * turn's own result is kept elsewhere, so few turns have any such changes.
 */
import { DataError } from "../../model/data-error.ts";
import { fullOutbox, LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import {
  carriesEvent,
  eventBytes,
  eventCallsMax,
  type Feed,
  type StoredEvent,
} from "../envelope/feed.ts";
import { sendOperation, type EndOperation, type Operation } from "../operation.ts";
import type { OperationList } from "../operation-list.ts";
import {
  checkOutboxRoom,
  outboxBytesMax,
  outboxRoom,
  sendBytes,
  sendsMax,
  sendsPerCommitMax,
  waitForRoomMs,
  type LoggedLoad,
  type OutboxEntry,
  type OutboxFill,
} from "../envelope/outbox.ts";
import type { FailedSend, SendFailure } from "../envelope/parked-sends.ts";
import { hasSpareRoom } from "../envelope/spare-room.ts";
import { collectFields, type WholeEnvelope } from "../whole-state.ts";
import type { Scope } from "./scope.ts";
import { requestOf, type SendId, type SendRequest } from "../envelope/send.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import { ledgerChange } from "../envelope/ledger.ts";

const noLoad: LoggedLoad = { count: 0, bytes: 0 };

/** What the turn's commit will have. */
interface NextCommit {
  readonly sequence: number;
  readonly hybridTime: HybridTime;
}

type Cause = Pick<SendFailure, "code" | "message">;

export class EnvelopeDraft {
  readonly emitted: StoredEvent[] = [];
  feed: Feed | undefined = undefined;
  readonly #scope: Scope;
  readonly #commit: NextCommit;
  readonly #operations: Operation[] = [];
  #adopted: WholeEnvelope["apart"] | undefined = undefined;
  #sends = 0;
  #sendBytes = 0;
  #emittedBytes = 0;

  constructor(scope: Scope, commit: NextCommit) {
    this.#scope = scope;
    this.#commit = commit;
  }

  /** Whether the turn has sent a call or emitted an event. */
  get hasOutput(): boolean {
    return this.#sends > 0 || this.emitted.length > 0;
  }

  /**
   * Makes a caller's deduplication records expire no later than `ended.until`, for all its calls
   * with numbers less than `ended.below`.
   */
  endCalls({ caller, below, until }: Omit<EndOperation, "type">): void {
    this.#add({ type: "end", caller, below, until });
  }

  /**
   * Buffers an event, to be added to the entity's feed when the turn ends.
   * @throws DataError `too_large` if the turn emits too many bytes
   */
  emit(event: StoredEvent): void {
    const bytes = this.#emittedBytes + eventBytes(event);
    if (bytes > limits.emittedBytesMax) {
      const most = `${limits.emittedBytesMax} bytes of events`;
      throw new DataError("too_large", "ctx.emit", `one run emits at most ${most}: use several`);
    }
    this.#emittedBytes = bytes;
    this.emitted.push(event);
  }

  /** Whether the outbox has room for all of `requests`. */
  canSend(...requests: readonly SendRequest[]): boolean {
    let count = this.#sends;
    let bytes = this.#scope.entity.outbox.bytes + this.#sendBytes;
    return requests.every((request) => {
      count += 1;
      bytes += sendBytes(request);
      return bytes <= outboxBytesMax && count + this.#placesTaken(request) <= sendsMax;
    });
  }

  /**
   * Puts a call into the outbox.
   * @throws LatticeError `overloaded` if it is full
   */
  send(request: SendRequest, room = outboxRoom, logged = noLoad): void {
    const bytes = this.#sendBytes + sendBytes(request);
    const { outbox } = this.#scope.entity;
    const waiting = {
      count: this.#placesTaken(request) + logged.count,
      bytes: outbox.bytes + logged.bytes,
    };
    const before = outbox.beforeTransaction;
    const deliverable = before && {
      count: this.#placesTaken(request, before) + logged.count,
      bytes: before.bytes + logged.bytes,
    };
    const sent = { count: this.#sends + 1, bytes };
    const full = checkOutboxRoom(sent, waiting, deliverable ?? waiting, room);
    if (full !== undefined && !hasSpareRoom(outbox, request, sent, room))
      throw this.#overloaded(full, logged);
    this.#add(sendOperation(this.#sends, request));
    this.#sends += 1;
    this.#sendBytes = bytes;
  }

  #overloaded(why: string, logged: LoggedLoad): LatticeError {
    const now = this.#commit.hybridTime;
    const [oldest = logged.oldest] = this.#scope.entity.outbox.pending;
    const retryAfterMs = waitForRoomMs(oldest?.hybridTime ?? now, now);
    return new LatticeError("overloaded", why, { retryAfterMs, data: fullOutbox });
  }

  /** Adds a call that is parked at once, and so needs no room. */
  parkUnsent(request: SendRequest, cause: Cause, isRefusal = false): SendId {
    const index = this.#sends++;
    this.#add(sendOperation(index, request));
    this.#sendBytes += sendBytes(request);
    const number = this.#commit.sequence * sendsPerCommitMax + index;
    const id = { writer: this.#scope.writer, number };
    this.park(id, cause, isRefusal);
    return id;
  }

  /** Puts sends from the partition's log into the outbox, where they keep their ids. */
  moveIn(entries: readonly OutboxEntry[]): void {
    this.#add({ type: "outbox", entries, failed: [], isMove: true });
  }

  /** Removes delivered calls from the outbox. */
  confirm(ids: readonly SendId[]): void {
    if (ids.length === 0) return;
    const pairs: number[] = [];
    for (const { writer, number } of ids) pairs.push(writer, number);
    this.#add({ type: "confirm", ids: pairs });
  }

  /** Stops delivering a call that has failed, and keeps it until it is retried or discarded. */
  park(id: SendId, { code, message }: Cause, isRefusal = false): void {
    const failedAt = this.#commit.hybridTime;
    this.#park(id, { failedAt, code, message, ...(isRefusal && { isRefusal }) });
  }

  #park({ writer, number }: SendId, failure: SendFailure): void {
    this.#add({ type: "park", writer, number, ...failure });
  }

  /** Writes an entry of the ledger, or removes it. */
  writeLedger(id: string, value: Value | undefined): void {
    this.#add(ledgerChange(this.#scope.entity, this.#scope.writer, id, value));
  }

  /** Discards a failed send. Returns false if there is none with this id. */
  discardFailed(id: SendId): boolean {
    return this.#discard(id) !== undefined;
  }

  /**
   * Moves a failed send back into the outbox. Returns false if there is none with this id.
   * @throws LatticeError `overloaded` if the outbox is full
   */
  resendFailed(id: SendId): boolean {
    const failed = this.#discard(id);
    if (failed !== undefined) this.send(requestOf(failed));
    return failed !== undefined;
  }

  #discard(id: SendId): FailedSend | undefined {
    const { outbox } = this.#scope.entity;
    const send = outbox.getFailed(id);
    if (send === undefined) return undefined;
    if (outbox.parked.sends.has(id)) {
      this.confirm([id]);
      return send;
    }
    const refusals = outbox.oldRefusals.refusalsOf(send);
    const named = refusals.map(({ writer, number, hybridTime }) => ({
      writer,
      number,
      hybridTime,
    }));
    this.#add({ type: "discard", refusals: named });
    return send;
  }

  /**
   * Imports the deduplication records, outgoing calls and event feed that the entity had in another
   * cluster. This entity must have none of its own.
   */
  adopt({ records, entries: pending, failed, parked, apart }: WholeEnvelope): void {
    const entries = [...pending, ...parked.sends];
    for (const call of records) this.#add({ type: "record", call });
    if (entries.length + failed.length > 0) this.#add({ type: "outbox", entries, failed });
    for (const send of parked.sends) this.#park(send, send);
    if (parked.losses.total > 0) this.#add({ type: "losses", ...parked.losses });
    this.#adopted = apart;
  }

  collect(operations: OperationList): void {
    // Only counters need the sequence number, and these fields have none.
    if (this.#adopted !== undefined) collectFields(this.#adopted, operations, 0);
    for (const operation of this.#operations) operations.push(operation);
    this.feed?.collect(operations, this.#scope.writer);
  }

  /**
   * How many of the `sendsMax` places that a turn could fill with calls like `request` are taken.
   * Events and other calls are counted separately, so that neither kind can block the other.
   */
  #placesTaken(request: SendRequest, outbox: OutboxFill = this.#scope.entity.outbox): number {
    if (this.#scope.entity.feedIfAny === undefined) return outbox.count;
    const events = outbox.loadsBy(kindOf).get("event")?.count ?? 0;
    if (!carriesEvent(request)) return outbox.count - events;
    return Math.max(0, sendsMax - (eventCallsMax - events));
  }

  #add(operation: Operation): void {
    this.#operations.push(operation);
  }
}

function kindOf(call: SendRequest): "event" | undefined {
  return carriesEvent(call) ? "event" : undefined;
}
