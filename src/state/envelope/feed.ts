/**
 * The feed of an entity: the events that it has emitted, and each subscriber's progress. It
 * survives the entity's deletion, so that the last event still arrives. It is stored as a map of
 * maps of cells, which replicates and merges like other state:
 *
 *     head        ""       [id, first, next, bytes, stamp before the first, missed, cursors, aside?]
 *     head        deleted  the timestamp up to which the events are those of a deleted key
 *     <id>        number   [type, data, stamp, principal, trace, task?]
 *     <id> pins   number   how many deliveries of that event were set aside
 *     unplaced    dot      an event emitted in degraded service, not yet numbered
 *     …                    tables of `features/events`
 *
 * Readers see the events from `first` to `next`. A pinned event stays when `first` passes it.
 *
 * Only primaries number events and remove anything, and their commits are applied in log order. A
 * node in degraded service only notes a deletion and adds to `unplaced`, and the primary numbers those
 * events after the merge.
 */
import type { WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import {
  entriesOf,
  seenInCell,
  winner,
  type CellEntry,
  type EntryFields,
} from "../crdt/cell-entry.ts";
import type { Contents } from "../crdt/contents.ts";
import { asCell, asDict, type DictNode } from "../crdt/dict-node.ts";
import { feedField } from "../crdt/field-tag.ts";
import type { OperationList } from "../operation-list.ts";
import type { Operation } from "../operation.ts";
import type { SendRequest } from "./send.ts";

/** The most calls with events in an outbox. They do not count toward the limit on other calls. */
export const eventCallsMax = 16_384;

export interface StoredEvent {
  readonly type: string;
  /** The event's encoded payload. Empty if there is none. */
  readonly data: Uint8Array;
  /** The timestamp of the commit that appended the event to the feed. */
  readonly stamp: HybridTime;
  /** The principal on whose behalf the event was emitted, or "" for none. */
  readonly principal: string;
  readonly trace: string;
  /** The task that emitted the event, and the timestamp of that task's first event. */
  readonly task?: readonly [id: string, since: HybridTime];
}

/** The progress of delivering an entity's events to one subscriber. */
export interface FeedCursor {
  /** The number of the first event that has not been delivered to all its recipients. */
  readonly next: number;
  /**
   * If an event has reached only some of its recipients, the last one that got it; otherwise "".
   */
  readonly after: string;
}

/** The events that must not be dropped: all from a number on, and some pinned ones. */
export interface HeldEvents {
  readonly from: number;
  readonly pinned: ReadonlySet<number>;
}

type EventTuple = readonly [string, Uint8Array, HybridTime, string, string, StoredEvent["task"]?];
type HeadTuple = readonly [
  id: string,
  first: number,
  next: number,
  bytes: number,
  stampBefore: HybridTime,
  missedCount: number,
  cursors: readonly (readonly [follower: string, next: number, after: string])[],
  asideBytes?: number,
];

export const headTable = "head";
const deletedKey = "deleted";
const pinsTable = "pins";
const unplacedTable = "unplaced";
/** Matches the tables that only say who follows whom (`features/events/messages.ts`). */
const subscriptionTables = /^(relays |members$|source$)/;
/** The estimated size of a stored event, excluding its payload. */
const eventOverheadBytes = 128;
const smallEventBytesMax = 1024;

/** An entity's stored event feed, overlaid with the changes of one turn. */
export class Feed {
  /** The feed's unique id, made of the timestamp and the writer of its first commit. */
  readonly id: string;
  /** The number of the oldest retained event. Events are numbered consecutively from 1. */
  #first: number;
  #next: number;
  #bytes: number;
  #asideBytes: number;
  #stampBefore: HybridTime;
  #missedCount: number;
  readonly #cursors = new Map<string, FeedCursor>();
  #hasMoved = false;
  /**
   * Whether an earlier release, which merged clusters, has left this entity with several event feeds
   * that have yet to be combined.
   */
  #hasRivals: boolean;
  readonly #stored: DictNode | undefined;
  readonly #changes = new Map<string, Map<string, Value | undefined>>();

  /** Opens a stored feed. A new feed gets its id from the current commit's `stamp` and `writer`. */
  constructor(contents: Contents | undefined, stamp: HybridTime = 0, writer: WriterId = 0) {
    this.#stored = asDict(contents?.get(feedField));
    this.#hasRivals = this.#cell(headTable, "")?.next !== undefined;
    const head = (this.get(headTable, "") as HeadTuple | undefined) ?? firstHead(stamp, writer);
    [this.id, this.#first, this.#next, this.#bytes, this.#stampBefore, this.#missedCount] = head;
    this.#asideBytes = head[7] ?? 0;
    for (const [follower, next, after] of head[6]) this.#cursors.set(follower, { next, after });
  }

  get beganAt(): HybridTime {
    return parseInt(this.id, 36);
  }

  get first(): number {
    return this.#first;
  }

  get next(): number {
    return this.#next;
  }

  /** The estimated size of the events from `first` on. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The estimated size of the pinned events before `first`, and of the queues that pin events. */
  get asideBytes(): number {
    return this.#asideBytes;
  }

  get totalBytes(): number {
    return this.#bytes + this.#asideBytes;
  }

  /** The number of stored events, before this turn's changes. */
  get count(): number {
    return this.sizeOf(this.id);
  }

  /** The number of pinned events, before this turn's changes. */
  get pinnedCount(): number {
    return this.sizeOf(this.ownTable(pinsTable));
  }

  /** The number of events that were dropped before every follower had received them. */
  get missedCount(): number {
    return this.#missedCount;
  }

  /** When the entity was last deleted, or 0. After a split, each side may have written a time. */
  get deletedAt(): HybridTime {
    const stored = entriesOf(this.#cell(headTable, deletedKey)).map(({ value }) => value);
    return Math.max(0, ...(stored as HybridTime[]));
  }

  /** Each follower's position in the feed, by the follower's name. */
  get cursors(): ReadonlyMap<string, FeedCursor> {
    return this.#cursors;
  }

  /** The number of the first event that some follower has not received yet. */
  get firstAwaited(): number {
    let first = this.#next;
    for (const { next } of this.#cursors.values()) first = Math.min(first, next);
    return first;
  }

  /**
   * Whether a merge has brought in events that have yet to be numbered and appended to the feed.
   */
  get hasUnplaced(): boolean {
    return this.#hasRivals || !this.isEmpty(unplacedTable);
  }

  /** Whether the feed holds anything besides delivered events, and so must be kept. */
  get isNeeded(): boolean {
    const tables = [...(this.#stored?.children.keys() ?? [])];
    const holdsMore = tables.some((table) => table !== headTable && table !== this.id);
    return holdsMore || this.firstAwaited < this.#next;
  }

  /** Whether the feed has nothing to deliver: it holds only delivered events and subscriptions. */
  get isIdle(): boolean {
    if (this.#hasRivals || this.firstAwaited < this.#next) return false;
    return [...(this.#stored?.children.keys() ?? [])].every(
      (table) => table === headTable || table === this.id || subscriptionTables.test(table),
    );
  }

  event(number: number): StoredEvent | undefined {
    const value = this.get(this.id, String(number));
    return value === undefined ? undefined : eventOf(value);
  }

  /**
   * The timestamp of event `number`, if it is retained or directly precedes the retained events.
   */
  stampOf(number: number): HybridTime | undefined {
    if (number < this.#first - 1) return undefined;
    return number === this.#first - 1 ? this.#stampBefore : this.event(number)?.stamp;
  }

  /** Finds by binary search the first retained event whose timestamp is at least `stamp`, or `next`. */
  firstSince(stamp: HybridTime): number {
    let [low, high] = [this.#first, this.#next];
    if (low === high || this.stampOf(low)! >= stamp) return low;
    while (low < high) {
      const middle = low + ((high - low) >>> 1);
      if (this.stampOf(middle)! >= stamp) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Marks the events up to the timestamp `at` as those of a deleted entity. */
  noteDeletion(at: HybridTime): void {
    this.set(headTable, deletedKey, at);
  }

  /** The events that a commit has emitted, given the feed as it was just before that commit. */
  emittedSince(before: Feed): readonly StoredEvent[] {
    const waiting = this.keys(unplacedTable).filter((key) => !before.#cell(unplacedTable, key));
    // Events that had been waiting for a number come first.
    const placedCount = before.sizeOf(unplacedTable) + waiting.length - this.sizeOf(unplacedTable);
    const values = waiting.sort().map((key) => this.get(unplacedTable, key));
    for (let number = before.next + placedCount; number < this.next; number += 1)
      values.push(this.get(this.id, String(number)));
    return values.filter((value) => value !== undefined).map(eventOf);
  }

  append(event: StoredEvent): void {
    this.set(this.id, String(this.#next++), valueOf(event));
    this.#bytes += eventBytes(event);
    this.#hasMoved = true;
  }

  /**
   * Stores an event without a sequence number, for degraded service, as only a primary may number
   * events. `index` is the event's position in its commit.
   */
  addUnplaced(event: StoredEvent, writer: WriterId, index: number): void {
    const order = [event.stamp, writer, index].map((part) => part.toString(36).padStart(11, "0"));
    this.set(unplacedTable, order.join(""), valueOf(event));
  }

  /**
   * Numbers the unnumbered events that were merged in from other copies, and appends them to the
   * feed, oldest first.
   * @param bytesMax once this many bytes are appended, the rest is left for another commit
   */
  place(stamp: HybridTime, bytesMax: number): void {
    if (!this.hasUnplaced) return;
    for (const { value } of entriesOf(this.#cell(headTable, ""))) this.#absorb(value as HeadTuple);
    this.#hasRivals = false;
    const full = this.#bytes + bytesMax;
    const { deletedAt } = this;
    for (const key of this.keys(unplacedTable).sort()) {
      if (this.#bytes >= full) return;
      const event = eventOf(this.get(unplacedTable, key)!);
      // An event of a deleted entity stays before the deletion, unless timestamps would go back.
      const isOld = Math.max(event.stamp, this.stampOf(this.#next - 1)!) <= deletedAt;
      this.append({ ...event, stamp: isOld ? deletedAt : stamp });
      this.remove(unplacedTable, key);
    }
  }

  /**
   * Removes a second event feed that a merge of two clusters left on this entity, and moves its
   * undelivered events to this feed.
   */
  #absorb([id, , next, , , , cursors]: HeadTuple): void {
    this.#hasMoved = true;
    if (id === this.id) return;
    const awaited = Math.min(next, ...cursors.map(([, own]) => own));
    for (const key of this.keys(id)) {
      if (Number(key) >= awaited || this.get(`${id} ${pinsTable}`, key) !== undefined)
        this.addUnplaced(eventOf(this.get(id, key)!), 0, Number(key));
      this.remove(id, key);
    }
    for (const table of this.#stored!.children.keys()) {
      if (table.startsWith(`${id} `)) for (const key of this.keys(table)) this.remove(table, key);
    }
  }

  /** Names a table that refers to this feed's event numbers, and so must not mix with a rival's. */
  ownTable(name: string): string {
    return `${this.id} ${name}`;
  }

  /** Keeps an event until `unpin` has been called as often as this, or the feed is full. */
  pin(number: number): void {
    this.set(this.ownTable(pinsTable), String(number), this.#pinsOf(number) + 1);
  }

  unpin(number: number): void {
    const pins = this.#pinsOf(number);
    if (pins > 1) this.set(this.ownTable(pinsTable), String(number), pins - 1);
    else if (pins === 1) this.#release(number);
  }

  /** Adds to `asideBytes`, or subtracts from it. */
  charge(bytes: number): void {
    this.#asideBytes += bytes;
    this.#hasMoved = true;
  }

  /**
   * Drops the oldest events, even those that followers wait for, until `totalBytes` is at most
   * `bytesMax`. Returns the number after the last pinned event that it dropped, or 0.
   */
  shrinkTo(bytesMax: number, held: HeldEvents): number {
    let end = 0;
    const pinned = this.keys(this.ownTable(pinsTable)).map(Number);
    for (const number of pinned.sort((a, b) => a - b)) {
      if (number >= held.from) break;
      while (this.totalBytes > bytesMax && this.#first <= number) this.dropFirst();
      if (this.totalBytes <= bytesMax) break;
      if (held.pinned.has(number)) continue;
      if (number < this.firstAwaited) this.#missedCount += 1;
      this.#release(number);
      end = number + 1;
    }
    while (this.totalBytes > bytesMax && this.#first < held.from) this.dropFirst();
    return end;
  }

  /** Moves `first` past an event, and removes that event unless it is pinned. */
  dropFirst(): void {
    const number = this.#first++;
    const event = this.event(number)!;
    if (number >= this.firstAwaited) this.#missedCount += 1;
    if (this.#pinsOf(number) > 0) this.charge(eventBytes(event));
    else this.remove(this.id, String(number));
    this.#bytes -= eventBytes(event);
    this.#stampBefore = event.stamp;
    this.#hasMoved = true;
  }

  /** Gives a follower a cursor after the newest event, unless it has one. */
  addCursor(follower: string): void {
    if (!this.#cursors.has(follower)) this.move(follower, { next: this.#next, after: "" });
  }

  /** Sets a follower's cursor, or removes the follower if `cursor` is `undefined`. */
  move(follower: string, cursor: FeedCursor | undefined): void {
    if (cursor === undefined) this.#cursors.delete(follower);
    else this.#cursors.set(follower, cursor);
    this.#hasMoved = true;
  }

  get(table: string, key: string): Value | undefined {
    const changes = this.#changes.get(table);
    if (changes?.has(key) === true) return changes.get(key);
    const cell = this.#cell(table, key);
    return cell && winner(cell).value;
  }

  /** Up to `most` keys of one of the feed's tables, in no particular order. */
  keys(table: string, most = Infinity): string[] {
    const changes = this.#changes.get(table);
    const keys: string[] = [];
    for (const key of this.#table(table)?.keys() ?? []) {
      if (keys.length >= most) break;
      if (changes?.has(key) !== true) keys.push(key);
    }
    for (const [key, value] of changes ?? []) {
      if (value !== undefined && keys.length < most) keys.push(key);
    }
    return keys;
  }

  /** The number of entries in one of the feed's tables, before this turn's changes. */
  sizeOf(table: string): number {
    return this.#table(table)?.size ?? 0;
  }

  isEmpty(table: string): boolean {
    return this.#changes.has(table) ? this.keys(table, 1).length === 0 : this.sizeOf(table) === 0;
  }

  set(table: string, key: string, value: Value | undefined): void {
    const changes = this.#changes.get(table) ?? new Map<string, Value | undefined>();
    this.#changes.set(table, changes.set(key, value));
  }

  remove(table: string, key: string): void {
    this.set(table, key, undefined);
  }

  collect(operations: OperationList, writer: WriterId): void {
    if (this.#hasMoved) this.set(headTable, "", this.#head());
    for (const [table, changes] of this.#changes) {
      for (const [key, value] of changes) {
        const cell = this.#cell(table, key);
        const path = [feedField, table, key];
        const seen = seenInCell(cell, writer);
        if (value !== undefined) operations.push({ type: "write", path, seen, value });
        else if (cell !== undefined) operations.push({ type: "remove", path, seen, floors: [] });
      }
    }
  }

  #pinsOf(number: number): number {
    return (this.get(this.ownTable(pinsTable), String(number)) as number | undefined) ?? 0;
  }

  /** Removes all pins of an event, and the event too if only they have kept it. */
  #release(number: number): void {
    this.remove(this.ownTable(pinsTable), String(number));
    const event = number < this.#first ? this.event(number) : undefined;
    if (event === undefined) return;
    this.charge(-eventBytes(event));
    this.remove(this.id, String(number));
  }

  #head(): Value {
    const cursors = [...this.#cursors].map(
      ([name, { next, after }]) => [name, next, after] as const,
    );
    const kept = [this.#first, this.#next, this.#bytes, this.#stampBefore] as const;
    const head = [this.id, ...kept, this.#missedCount, cursors] satisfies HeadTuple;
    return this.#asideBytes === 0 ? head : [...head, this.#asideBytes];
  }

  #table(table: string): DictNode["children"] | undefined {
    return asDict(this.#stored?.children.get(table))?.children;
  }

  #cell(table: string, key: string): CellEntry | undefined {
    return asCell(this.#table(table)?.get(key));
  }
}

/** Whether a call delivers an event to a follower or a relay (`features/events/messages.ts`). */
export function carriesEvent({ operation }: SendRequest): boolean {
  if (operation.startsWith("(on)") || operation.startsWith("(heard)")) return true;
  return operation === "(relay)" || operation === "(reroute)";
}

/** Whether an operation comes from `Feed.noteDeletion`. */
export function notesDeletion(operation: Operation): boolean {
  if (operation.type !== "write") return false;
  const [field, table, key] = operation.path;
  return field === feedField && table === headTable && key === deletedKey;
}

/** Whether an entry of a feed is an event whose objects would take more memory than its payload. */
export function isSmallEvent(entry: EntryFields): boolean {
  if (entry.bytes > smallEventBytesMax) return false;
  const { value } = entry;
  return Array.isArray(value) && value[1] instanceof Uint8Array;
}

export function eventBytes({ data }: StoredEvent): number {
  return eventOverheadBytes + data.length;
}

function firstHead(stamp: HybridTime, writer: WriterId): HeadTuple {
  return [`${stamp.toString(36)}.${writer.toString(36)}`, 1, 1, 0, 0, 0, []];
}

function valueOf({ type, data, stamp, principal, trace, task }: StoredEvent): Value {
  const tuple = [type, data, stamp, principal, trace] satisfies EventTuple;
  return task === undefined ? tuple : [...tuple, task];
}

function eventOf(value: Value): StoredEvent {
  const [type, data, stamp, principal, trace, task] = value as EventTuple;
  if (task === undefined) return { type, data, stamp, principal, trace };
  return { type, data, stamp, principal, trace, task };
}
