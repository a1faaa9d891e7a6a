/**
 * One caller's dedupe records, sorted by call. Records of calls that the caller will not repeat are
 * ignored, and removed once they outnumber the rest, which keeps the amortized cost per record
 * constant.
 *
 * A sending key usually has one record, without a result, which each of its calls replaces. This
 * *mark* is overwritten in place, because a new record would outlive the young generation.
 */
import type { HybridTime } from "../../model/time.ts";
import {
  bytesOfCall,
  compareCalls,
  firstOf,
  isSettled,
  recordOf,
  type CallName,
  type CallRecord,
  type EndedCall,
  type Settled,
} from "./call-record.ts";
import type { CopyOnWriteToken } from "../crdt/copy-on-write.ts";
import { isBareSuccess } from "./outcome.ts";

/**
 * While a caller has at most this many call records, those that it has acknowledged are pruned
 * whenever a record is added.
 */
const fewMax = 8;
/** Sorts after every character of a path. */
const afterAll = "\x7f";

type Mark = { -readonly [P in keyof CallRecord]: CallRecord[P] };

export class CallerRecords implements Settled {
  readonly token: CopyOnWriteToken;
  received = 0;
  settled = 0;
  /** The latest time until which any of this caller's recorded calls may be retried. */
  until = -Infinity;
  bytes = 0;
  #records: CallRecord[] = [];
  /** The size of the records after the last pruning. They are pruned again when it has doubled. */
  #keptBytes = 0;
  /** The only record, if it is a mark and nobody else refers to it. */
  #mark: Mark | undefined = undefined;

  /** Creates an empty list of records, which only the holder of `token` may change in place. */
  constructor(token: CopyOnWriteToken) {
    this.token = token;
  }

  /** Returns records that the holder of `token` may modify: these if it owns them, else a copy. */
  ownedBy(token: CopyOnWriteToken): CallerRecords {
    if (this.token === token) return this;
    this.#mark = undefined;
    const copy = new CallerRecords(token);
    copy.received = this.received;
    copy.settled = this.settled;
    copy.until = this.until;
    copy.bytes = this.bytes;
    copy.#records = this.#records.slice();
    copy.#keptBytes = this.#keptBytes;
    return copy;
  }

  get count(): number {
    return this.#records.length;
  }

  /** The records of the calls whose answers the caller has not acknowledged, in call order. */
  get records(): readonly CallRecord[] {
    this.#mark = undefined;
    return this.#records.filter((record) => !isSettled(record, this));
  }

  /** Finds a call's record, even if the caller has already acknowledged the answer. Do not keep it. */
  find(call: Omit<CallName, "caller">): CallRecord | undefined {
    const record = this.#mark ?? this.#records[this.#placeOf(call)];
    return record !== undefined && compareCalls(record, call) === 0 ? record : undefined;
  }

  /** Counts the records of the call `number` whose paths begin with `prefix`. */
  countBelow(number: number, prefix: string): number {
    const end = this.#placeOf({ number, path: prefix + afterAll });
    return end - this.#placeOf({ number, path: prefix });
  }

  /** Returns the paths of those records. */
  pathsBelow(number: number, prefix: string): string[] {
    const paths = [];
    for (let at = this.#placeOf({ number, path: prefix }); ; at++) {
      const record = this.#records[at];
      if (record?.number !== number || !record.path.startsWith(prefix)) return paths;
      paths.push(record.path);
    }
  }

  numberBelow(limit: number): number | undefined {
    return this.#records[this.#placeOf({ number: limit, path: "" }) - 1]?.number;
  }

  /** Whether a direct call with a number above `number` has a record. */
  hasAbove(number: number): boolean {
    const records = this.#records;
    for (let at = records.length - 1; at >= 0 && records[at]!.number > number; at--)
      if (records[at]!.path === "") return true;
    return false;
  }

  /** Records a call if it only moves the caller's mark forward, and returns whether it did. */
  moveMark(call: EndedCall, hybridTime: HybridTime): boolean {
    if (!isMark(call) || isSettled(call, this) || isSettled(call, call)) return false;
    const mark = (this.#mark ??= this.#ownMark());
    if (mark === undefined || !isSettled(mark, call)) return false;
    this.received = Math.max(this.received, call.received);
    this.settled = Math.max(this.settled, call.settled);
    this.until = Math.max(this.until, call.until);
    mark.number = call.number;
    mark.received = call.received;
    mark.settled = call.settled;
    mark.until = this.until;
    mark.digest = call.digest;
    mark.hybridTime = hybridTime;
    return true;
  }

  /** If the only record is a mark, replaces it with a copy that may be changed, and returns that. */
  #ownMark(): Mark | undefined {
    const only = this.count === 1 ? this.#records[0] : undefined;
    if (only === undefined || !isMark(only)) return undefined;
    return (this.#records[0] = recordOf(only, only.hybridTime));
  }

  add(record: CallRecord): void {
    this.#mark = undefined;
    this.received = Math.max(this.received, record.received);
    this.settled = Math.max(this.settled, record.settled);
    this.until = Math.max(this.until, record.until);
    if (this.#isReplacedBy(record)) {
      // Most callers have one record. An array that was pushed to would reserve room for 17.
      this.#records = [record];
      this.bytes = this.#keptBytes = bytesOfCall(record);
      return;
    }
    const at = this.#placeOf(record);
    const known = this.#records[at];
    if (known !== undefined && compareCalls(known, record) === 0) {
      const first = firstOf(known, record);
      this.bytes += bytesOfCall(first) - bytesOfCall(known);
      this.#records[at] = {
        ...first,
        // Copies are rebuilt from the records alone, so keep the highest values of both.
        received: Math.max(known.received, record.received),
        settled: Math.max(known.settled, record.settled),
        until: Math.max(known.until, record.until),
      };
      return;
    }
    // Most calls arrive in the order of their numbers.
    if (at === this.#records.length) this.#records.push(record);
    else this.#records.splice(at, 0, record);
    this.bytes += bytesOfCall(record);
    const isDue = this.#records.length <= fewMax || this.bytes > 2 * this.#keptBytes;
    if (isDue) this.expire(-Infinity);
  }

  /** Caps the expiry time at `until` for every record whose call number is less than `below`. */
  endBelow(below: number, until: number): void {
    const records = this.#records;
    this.#mark = undefined;
    this.until = 0;
    for (let at = 0; at < records.length; at++) {
      const record = records[at]!;
      if (record.number < below && record.until > until)
        records[at] = recordOf(record, record.hybridTime, until);
      this.until = Math.max(this.until, records[at]!.until);
    }
  }

  /** Drops the records of calls that are settled, or can no longer be retried at the time `watermark`. */
  expire(watermark: number): void {
    this.#mark = undefined;
    this.#records = this.#records.filter((record) => {
      const isKept = record.until >= watermark && !isSettled(record, this);
      if (!isKept) this.bytes -= bytesOfCall(record);
      return isKept;
    });
    this.#keptBytes = this.bytes;
  }

  /** Whether `record` is needed, and the caller has no other record or one that is settled. */
  #isReplacedBy(record: CallRecord): boolean {
    if (this.count > 1 || isSettled(record, this)) return false;
    return this.count === 0 || isSettled(this.#records[0]!, this);
  }

  /** The index where the call's record is, or would be. */
  #placeOf(call: Omit<CallName, "caller">): number {
    const records = this.#records;
    let end = records.length;
    if (end === 0 || compareCalls(records[end - 1]!, call) < 0) return end;
    let start = 0;
    while (start < end) {
      const middle = (start + end) >>> 1;
      if (compareCalls(records[middle]!, call) < 0) start = middle + 1;
      else end = middle;
    }
    return start;
  }
}

function isMark({ path, outcome }: EndedCall): boolean {
  return path === "" && isBareSuccess(outcome);
}
