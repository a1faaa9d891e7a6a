/**
 * The dedupe table of an entity: which calls have run, and with what outcome, so that a repeated
 * call gets the first result instead of running again (RIFL: Lee et al., SOSP 2015). It is
 * replicated with the state that it protects, and only commits add to it.
 *
 * A record can go once its call cannot be repeated: the caller has confirmed the answer, or the
 * call's end is below the partition's watermark (`replication/README.md`). Copies may remove such a
 * record late and at different times; until then it is ignored.
 *
 * Most entities remember only the last call of one caller. This *lone* record is stored in the
 * table object itself and overwritten by the next one, so that calls create no garbage.
 *
 * Day records (`day-records.ts`) have an inner table of their own. They may be many, and other calls
 * would otherwise pay for copying and sweeping them.
 */
import { hybridTimeToMs, type HybridTime } from "../../model/time.ts";
import {
  bytesOfCall,
  compareCalls,
  isSettled,
  recordOf,
  type CallName,
  type CallRecord,
  type EndedCall,
  type Settled,
} from "./call-record.ts";
import { CallerRecords } from "./caller-records.ts";
import { isDayName } from "./day-records.ts";
import { highHalf, joinHalves, lowHalf } from "../encoding/halves.ts";
import { LayeredMap } from "../crdt/layered-map.ts";
import { ownOutcome, type Outcome } from "./outcome.ts";
import { newToken, noToken, type CopyOnWriteToken } from "../crdt/copy-on-write.ts";
import { bytesOfShort, shortBytesMax, shortHead, shortTail } from "../encoding/short-bytes.ts";

export type DedupeLookup =
  /** The call has already run. A retry with the same `digest` gets this outcome. */
  | ({ readonly type: "hit" } & Pick<CallRecord, "outcome" | "digest" | "until">)
  /** A late duplicate of a call that its caller already has the answer to: it must not run. */
  | { readonly type: "forgotten" }
  | { readonly type: "new" };

const isNew: DedupeLookup = { type: "new" };
const isForgotten: DedupeLookup = { type: "forgotten" };
/**
 * How many callers are sampled to estimate when the records of an eighth of all callers will have
 * expired. The next sweep of call records is scheduled for that time.
 */
const sampleSize = 64;

export class DedupeTable {
  /** The call records by caller, or `undefined` while the table holds at most one record. */
  #callers: LayeredMap<CallerRecords> | undefined = undefined;
  /**
   * The copy-on-write token: records that carry it belong to this table and may be changed in
   * place. It is `noToken` while a clone shares the records.
   */
  #token: CopyOnWriteToken = noToken;
  #bytes = 0;
  /**
   * The next sweep for expired call records is due once the expiry cutoff (the watermark) passes
   * this time.
   */
  #expireAt = 0;
  /**
   * The caller of the table's only call record, which is stored directly in the table's fields. It
   * is `undefined` if the table is empty or uses the `#callers` map.
   */
  #caller: string | undefined = undefined;
  #path = "";
  #number = 0;
  #received = 0;
  #settled = 0;
  #untilHigh = 0;
  #untilLow = 0;
  #digestHigh = 0;
  #digestLow = 0;
  #timeHigh = 0;
  #timeLow = 0;
  /**
   * If the table has a single call record with a short result, this integer encodes that result's
   * length and first bytes.
   */
  #shortHead = 0;
  #shortTail = 0;
  #outcome: Outcome | undefined = undefined;
  /** The table of the day records. Only its private methods are called with their names. */
  #days: DedupeTable | undefined = undefined;

  /** Builds a dedupe table from records in any order. */
  static of(records: readonly CallRecord[]): DedupeTable {
    const table = new DedupeTable();
    for (const record of records) table.#tableFor(record.caller).#add(record);
    return table;
  }

  /** The estimated memory size of the records. A single record with a short result counts as 0. */
  get bytes(): number {
    const dayBytes = this.#days?.bytes ?? 0;
    if (this.#callers !== undefined) return this.#bytes + dayBytes;
    return (this.#outcome === undefined ? 0 : bytesOfCall(this.#lone())) + dayBytes;
  }

  /** The part of `bytes` that day records take. */
  get dayBytes(): number {
    return this.#days === undefined ? 0 : this.#days.bytes;
  }

  /** The day records, in no order. */
  get dayRecords(): CallRecord[] {
    return this.#days === undefined ? [] : this.#days.#all();
  }

  /** Returns the table that holds a caller's records, if there are any. */
  #tableOf(caller: string): DedupeTable {
    return this.#days !== undefined && isDayName(caller) ? this.#days : this;
  }

  /** Returns the table that takes a caller's records. */
  #tableFor(caller: string): DedupeTable {
    return isDayName(caller) ? (this.#days ??= new DedupeTable()) : this;
  }

  /**
   * Looks up whether a call has already run. `settled` is the acknowledgement sent with the call.
   */
  lookup(caller: string, call: Omit<CallName, "caller">, settled: Settled): DedupeLookup {
    return isSettled(call, settled) ? isForgotten : this.#tableOf(caller).#lookup(caller, call);
  }

  #lookup(caller: string, call: Omit<CallName, "caller">): DedupeLookup {
    if (this.#callers !== undefined) {
      const records = this.#callers.get(caller);
      if (records === undefined) return isNew;
      return isSettled(call, records) ? isForgotten : resultOf(records.find(call));
    }
    if (caller !== this.#caller) return isNew;
    if (call.number < this.#settled) return isForgotten;
    if (call.path === "" && call.number < this.#received) return isForgotten;
    const isSame = call.number === this.#number && call.path === this.#path;
    return isSame ? resultOf(this.#lone()) : isNew;
  }

  /** Counts the records of a call whose paths begin with `prefix`. */
  countBelow(caller: string, number: number, prefix: string): number {
    if (this.#callers === undefined) return this.pathsBelow(caller, number, prefix).length;
    return this.#callers.get(caller)?.countBelow(number, prefix) ?? 0;
  }

  /** Returns the paths of those records. */
  pathsBelow(caller: string, number: number, prefix: string): string[] {
    if (this.#callers !== undefined)
      return this.#callers.get(caller)?.pathsBelow(number, prefix) ?? [];
    const isOfCall = number === this.#number && caller === this.#caller;
    return isOfCall && this.#path.startsWith(prefix) ? [this.#path] : [];
  }

  /** Returns the highest number below `limit` that a record of the caller has. */
  numberBelow(caller: string, limit: number): number | undefined {
    if (this.#callers !== undefined) return this.#callers.get(caller)?.numberBelow(limit);
    return caller === this.#caller && this.#number < limit ? this.#number : undefined;
  }

  /** Whether a direct call of the caller with a number above `number` has a record. */
  hasAbove(caller: string, number: number): boolean {
    if (this.#callers !== undefined) return this.#callers.get(caller)?.hasAbove(number) === true;
    return this.#number > number && this.#path === "" && caller === this.#caller;
  }

  /** Whether the table has any record of a caller. */
  knows(caller: string): boolean {
    const table = this.#tableOf(caller);
    return table.#caller === caller || table.#callers?.get(caller) !== undefined;
  }

  /**
   * Records a call's outcome, and drops the records of earlier calls whose answers this call
   * acknowledges. Late duplicates of those calls are now recognized by the new record, so it is
   * kept at least as long as the dropped records would have been.
   */
  record(call: EndedCall, hybridTime: HybridTime): void {
    const table = this.#tableFor(call.caller);
    // Copies sweep day records hours apart, and must agree on an idempotency key that is used anew.
    if (table !== this) table.#dropIfOver(call.caller, hybridTimeToMs(hybridTime));
    table.#record(call, hybridTime);
  }

  #dropIfOver(caller: string, now: number): void {
    if (this.#caller === caller && this.#until < now) this.#clear();
    const records = this.#callers?.get(caller);
    if (records === undefined || records.until >= now) return;
    this.#ownCallers().delete(caller);
    this.#bytes -= records.bytes;
  }

  #record(call: EndedCall, hybridTime: HybridTime): void {
    const records = this.#callers?.get(call.caller);
    if (records?.token === this.#token && records.moveMark(call, hybridTime)) {
      this.#expireAt = Math.min(this.#expireAt, records.until);
      return;
    }
    const loneUntil = this.#caller === call.caller ? this.#until : 0;
    const until = Math.max(call.until, records?.until ?? loneUntil);
    if (this.#isReplacedBy(call)) this.#become(call, until, hybridTime);
    else this.#add(recordOf(call, hybridTime, until));
  }

  /**
   * Caps the expiry time at `until` for every record of `caller` whose call number is less than
   * `below`.
   */
  endBelow(caller: string, below: number, until: number): void {
    this.#tableOf(caller).#endBelow(caller, below, until);
  }

  #endBelow(caller: string, below: number, until: number): void {
    if (this.#callers !== undefined) {
      const records = this.#callers.get(caller);
      if (records !== undefined) this.#own(caller, records).endBelow(below, until);
      this.#expireAt = Math.min(this.#expireAt, until);
    } else if (this.#caller === caller && this.#number < below) {
      this.#setUntil(Math.min(this.#until, until));
    }
  }

  /** Drops the records of calls that can no longer be retried at the time `watermark`. */
  expire(watermark: number): void {
    this.#days?.expire(watermark);
    if (this.#callers === undefined) {
      if (this.#caller !== undefined && this.#until < watermark) this.#clear();
      return;
    }
    if (watermark <= this.#expireAt) return;
    const sample: number[] = [];
    const step = Math.ceil(this.#callers.size / sampleSize);
    let place = 0;
    for (const [caller, records] of [...this.#callers]) {
      if (records.until < watermark) {
        this.#ownCallers().delete(caller);
        this.#bytes -= records.bytes;
        continue;
      }
      place += 1;
      if (place % step === 0) sample.push(records.until);
      // A caller's newest record expires last, so a single record needs no further check.
      if (records.count === 1) continue;
      const before = records.bytes;
      const own = this.#own(caller, records);
      own.expire(watermark);
      this.#bytes += own.bytes - before;
    }
    this.#expireAt = sample.sort((a, b) => a - b)[Math.floor(sample.length / 8)] ?? 0;
    this.#shrink();
  }

  /** Whether none of the recorded calls can still be retried at the time `watermark`. */
  isOver(watermark: number): boolean {
    if (this.#days?.isOver(watermark) === false) return false;
    if (this.#callers === undefined) return this.#caller === undefined || this.#until < watermark;
    for (const { until } of this.#callers.values()) if (until >= watermark) return false;
    return true;
  }

  /** Adds the records of another copy of the table. */
  merge(other: DedupeTable): void {
    for (const record of other.records()) this.#tableFor(record.caller).#add(record);
  }

  clone(): DedupeTable {
    const copy = new DedupeTable();
    copy.#callers = this.#callers;
    this.#token = noToken;
    copy.#bytes = this.#bytes;
    copy.#expireAt = this.#expireAt;
    copy.#caller = this.#caller;
    copy.#path = this.#path;
    copy.#number = this.#number;
    copy.#received = this.#received;
    copy.#settled = this.#settled;
    copy.#untilHigh = this.#untilHigh;
    copy.#untilLow = this.#untilLow;
    copy.#digestHigh = this.#digestHigh;
    copy.#digestLow = this.#digestLow;
    copy.#timeHigh = this.#timeHigh;
    copy.#timeLow = this.#timeLow;
    copy.#shortHead = this.#shortHead;
    copy.#shortTail = this.#shortTail;
    copy.#outcome = this.#outcome;
    copy.#days = this.#days?.clone();
    return copy;
  }

  /** The records of calls that may still be retried at `watermark`, sorted by caller and call. */
  records(watermark = 0): CallRecord[] {
    const records = this.#days === undefined ? this.#all() : this.#all().concat(this.dayRecords);
    return records.filter(({ until }) => until >= watermark).sort(compareRecords);
  }

  #all(): CallRecord[] {
    if (this.#callers === undefined) return this.#caller === undefined ? [] : [this.#lone()];
    return [...this.#callers.values()].flatMap((caller) => caller.records);
  }

  /**
   * Whether `call` would become the table's only record: either the table is empty, or `call`
   * acknowledges the one call recorded so far.
   */
  #isReplacedBy(call: EndedCall): boolean {
    if (this.#callers !== undefined) return false;
    if (this.#caller === undefined) return true;
    if (this.#caller !== call.caller) return false;
    const isCovered = this.#number < call.settled;
    const isReceived = this.#path === "" && this.#number < call.received;
    // What the lone record declares as settled must stay known.
    return (
      (isCovered || isReceived) && call.received >= this.#received && call.settled >= this.#settled
    );
  }

  get #until(): number {
    return joinHalves(this.#untilHigh, this.#untilLow);
  }

  #setUntil(until: number): void {
    this.#untilHigh = highHalf(until);
    this.#untilLow = lowHalf(until);
  }

  /**
   * Builds a `CallRecord` from the single record that is stored directly in the table's fields.
   * That record must exist.
   */
  #lone(): CallRecord {
    const short = (): Uint8Array => bytesOfShort(this.#shortHead, this.#shortTail);
    return {
      caller: this.#caller!,
      number: this.#number,
      path: this.#path,
      received: this.#received,
      settled: this.#settled,
      until: this.#until,
      digest: joinHalves(this.#digestHigh, this.#digestLow),
      outcome: this.#outcome ?? { type: "ok", value: short() },
      hybridTime: joinHalves(this.#timeHigh, this.#timeLow),
    };
  }

  /** Stores a call as the table's only record, directly in the table's fields. */
  #become(call: EndedCall, until: number, hybridTime: HybridTime): void {
    const { digest, outcome } = call;
    // The strings are usually equal, and keeping the old ones creates no garbage.
    if (this.#caller !== call.caller) this.#caller = call.caller;
    if (this.#path !== call.path) this.#path = call.path;
    this.#number = call.number;
    this.#received = call.received;
    this.#settled = call.settled;
    this.#setUntil(until);
    this.#digestHigh = highHalf(digest);
    this.#digestLow = lowHalf(digest);
    this.#timeHigh = highHalf(hybridTime);
    this.#timeLow = lowHalf(hybridTime);
    if (
      outcome.type === "ok" &&
      outcome.seen === undefined &&
      outcome.value.length <= shortBytesMax
    ) {
      this.#shortHead = shortHead(outcome.value);
      this.#shortTail = shortTail(outcome.value);
      if (this.#outcome !== undefined) this.#outcome = undefined;
    } else {
      this.#outcome = ownOutcome(outcome);
    }
  }

  #clear(): void {
    this.#caller = undefined;
    this.#outcome = undefined;
  }

  /**
   * Adds a record. An empty table stores it directly in its own fields; otherwise it goes into the
   * map of callers.
   */
  #add(record: CallRecord): void {
    if (this.#callers === undefined && this.#caller === undefined) {
      this.#become(record, record.until, record.hybridTime);
      return;
    }
    const { caller } = record;
    const known = this.#spread().get(caller);
    const before = known?.bytes ?? 0;
    const records = this.#own(caller, known);
    records.add(record);
    this.#bytes += records.bytes - before;
    this.#expireAt = Math.min(this.#expireAt, record.until);
    if (this.#callers?.size === 1 && records.count === 1) this.#shrink();
  }

  /**
   * Returns the map of records by caller. If there is none yet, creates it and moves the table's
   * single record into it.
   */
  #spread(): LayeredMap<CallerRecords> {
    if (this.#callers !== undefined) return this.#callers;
    this.#callers = new LayeredMap<CallerRecords>();
    this.#token = newToken();
    this.#bytes = 0;
    this.#expireAt = 0;
    const record = this.#lone();
    this.#clear();
    const records = this.#own(record.caller, undefined);
    records.add(record);
    this.#bytes = records.bytes;
    return this.#callers;
  }

  /** Returns the map of callers for modification, copying it first if a clone shares it. */
  #ownCallers(): LayeredMap<CallerRecords> {
    if (this.#token === noToken) {
      this.#token = newToken();
      this.#callers = this.#callers!.fork();
    }
    return this.#callers!;
  }

  /** Returns a caller's records for modification, creating or copying them if necessary. */
  #own(caller: string, known: CallerRecords | undefined): CallerRecords {
    const callers = this.#ownCallers();
    const own = known?.ownedBy(this.#token) ?? new CallerRecords(this.#token);
    if (own !== known) callers.set(caller, own);
    return own;
  }

  /**
   * Drops the map of callers if at most one record is left, and stores that record directly in the
   * table's fields.
   */
  #shrink(): void {
    if (this.#callers === undefined || this.#callers.size > 1) return;
    const [only] = this.#callers.values();
    if (only !== undefined && only.count > 1) return;
    const record = only?.records[0];
    this.#callers = undefined;
    this.#bytes = 0;
    if (only === undefined || record === undefined) return;
    const { received, settled, until } = only;
    this.#become({ ...record, received, settled }, until, record.hybridTime);
  }
}

function resultOf(record: CallRecord | undefined): DedupeLookup {
  if (record === undefined) return isNew;
  return { type: "hit", outcome: record.outcome, digest: record.digest, until: record.until };
}

function compareRecords(a: CallRecord, b: CallRecord): number {
  if (a.caller !== b.caller) return a.caller < b.caller ? -1 : 1;
  return compareCalls(a, b);
}
