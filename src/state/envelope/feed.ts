/**
 * The feed of an entity: the events that it has emitted, and how far its followers have come. It is
 * part of the envelope, so that the last event of a deleted entity still arrives. Its form is a map
 * of maps of cells, which travels and merges like other state:
 *
 *     head        ""       [id, first, next, bytes, stamp before the first, missed, cursors]
 *     <id>        number   [type, data, stamp, principal, trace]
 *     unplaced    dot      the same, of a fork
 *     …                    tables of `features/events`
 *
 * Only primaries number events and remove anything, and their commits are applied in the order of the
 * stream. A fork adds to `unplaced` alone; whoever leads after the merge gives these their places.
 */
import type { WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import { entriesOf, seenInCell, winner, type CellEntry } from "../crdt/cell-entry.ts";
import type { Contents } from "../crdt/contents.ts";
import { asCell, asDict, type DictNode } from "../crdt/dict-node.ts";
import { feedField } from "../crdt/field-tag.ts";
import type { OperationList } from "../drafts/operation-list.ts";

export interface StoredEvent {
  readonly type: string;
  /** Encoded; empty for none. */
  readonly data: Uint8Array;
  /** Of the commit that gave it its place. */
  readonly stamp: HybridTime;
  /** On whose behalf, and in which span, it was emitted; "" for none. */
  readonly principal: string;
  readonly trace: string;
}

/** How far the events have been passed on to one follower. */
export interface FeedCursor {
  /** The first event that has not been passed on entirely. */
  readonly next: number;
  /** The last recipient that has it; "" for none. */
  readonly after: string;
}

type EventTuple = readonly [string, Uint8Array, HybridTime, string, string];
type HeadTuple = readonly [
  id: string,
  first: number,
  next: number,
  bytes: number,
  stampBefore: HybridTime,
  missedCount: number,
  cursors: readonly (readonly [follower: string, next: number, after: string])[],
];

const headTable = "head";
const unplacedTable = "unplaced";
/** What an event takes beside its data. */
const eventOverheadBytes = 128;

/** A feed as it is stored, with the changes of one turn on top. */
export class Feed {
  /** The stamp and the writer of its first commit: no other feed has the same. */
  readonly id: string;
  /** Events are numbered from 1; those from `first` to below `next` are kept. */
  #first: number;
  #next: number;
  #bytes: number;
  #stampBefore: HybridTime;
  #missedCount: number;
  readonly #cursors = new Map<string, FeedCursor>();
  #hasMoved = false;
  /** There are other heads than this one: see `#absorb`. */
  #hasRivals: boolean;
  readonly #stored: DictNode | undefined;
  readonly #changes = new Map<string, Map<string, Value | undefined>>();

  /** The stamp and the writer are those of the commit that changes it, if there is one. */
  constructor(contents: Contents | undefined, stamp: HybridTime = 0, writer: WriterId = 0) {
    this.#stored = asDict(contents?.get(feedField));
    this.#hasRivals = this.#cell(headTable, "")?.next !== undefined;
    const head = (this.get(headTable, "") as HeadTuple | undefined) ?? firstHead(stamp, writer);
    [this.id, this.#first, this.#next, this.#bytes, this.#stampBefore, this.#missedCount] = head;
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

  /** Estimated, of the kept events. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Events that were dropped before a follower had them. */
  get missedCount(): number {
    return this.#missedCount;
  }

  /** By follower. */
  get cursors(): ReadonlyMap<string, FeedCursor> {
    return this.#cursors;
  }

  /** The first event that some follower lacks. */
  get firstAwaited(): number {
    let first = this.#next;
    for (const { next } of this.#cursors.values()) first = Math.min(first, next);
    return first;
  }

  /** A merge has brought events that have no place yet. */
  get hasUnplaced(): boolean {
    return this.#hasRivals || !this.isEmpty(unplacedTable);
  }

  /** It holds more than events which have been passed on. */
  get isNeeded(): boolean {
    const tables = [...(this.#stored?.children.keys() ?? [])];
    const holdsMore = tables.some((table) => table !== headTable && table !== this.id);
    return holdsMore || this.firstAwaited < this.#next;
  }

  event(number: number): StoredEvent | undefined {
    const value = this.get(this.id, String(number));
    return value === undefined ? undefined : eventOf(value);
  }

  /** Of a kept event, or of the one before them. */
  stampOf(number: number): HybridTime | undefined {
    return number === this.#first - 1 ? this.#stampBefore : this.event(number)?.stamp;
  }

  append(event: StoredEvent): void {
    this.set(this.id, String(this.#next++), valueOf(event));
    this.#bytes += eventBytes(event);
    this.#hasMoved = true;
  }

  /** In a fork. @param index among the events of its commit */
  addUnplaced(event: StoredEvent, writer: WriterId, index: number): void {
    const order = [event.stamp, writer, index].map((part) => part.toString(36).padStart(11, "0"));
    this.set(unplacedTable, order.join(""), valueOf(event));
  }

  /**
   * Appends what merges have brought, the oldest first.
   * @param bytesMax after so much the rest is left for another commit
   */
  place(stamp: HybridTime, bytesMax: number): void {
    if (!this.hasUnplaced) return;
    for (const { value } of entriesOf(this.#cell(headTable, ""))) this.#absorb(value as HeadTuple);
    this.#hasRivals = false;
    const full = this.#bytes + bytesMax;
    for (const key of this.keys(unplacedTable).sort()) {
      if (this.#bytes >= full) return;
      this.append({ ...eventOf(this.get(unplacedTable, key)!), stamp });
      this.remove(unplacedTable, key);
    }
  }

  /** Two clusters have met, each with a feed: of the one that lost, what followers await is kept. */
  #absorb([id, , next, , , , cursors]: HeadTuple): void {
    this.#hasMoved = true;
    if (id === this.id) return;
    const awaited = Math.min(next, ...cursors.map(([, own]) => own));
    for (const key of this.keys(id)) {
      if (Number(key) >= awaited) this.addUnplaced(eventOf(this.get(id, key)!), 0, Number(key));
      this.remove(id, key);
    }
  }

  dropFirst(): void {
    const event = this.event(this.#first)!;
    if (this.#first >= this.firstAwaited) this.#missedCount += 1;
    this.remove(this.id, String(this.#first++));
    this.#bytes -= eventBytes(event);
    this.#stampBefore = event.stamp;
    this.#hasMoved = true;
  }

  /** @param cursor `undefined`: it follows no longer */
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

  /** In no order. */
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

  /** Before the changes of this turn. */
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

  #head(): HeadTuple {
    const cursors = [...this.#cursors].map(
      ([name, { next, after }]) => [name, next, after] as const,
    );
    const kept = [this.#first, this.#next, this.#bytes, this.#stampBefore] as const;
    return [this.id, ...kept, this.#missedCount, cursors];
  }

  #table(table: string): DictNode["children"] | undefined {
    return asDict(this.#stored?.children.get(table))?.children;
  }

  #cell(table: string, key: string): CellEntry | undefined {
    return asCell(this.#table(table)?.get(key));
  }
}

export function eventBytes({ data }: StoredEvent): number {
  return eventOverheadBytes + data.length;
}

function firstHead(stamp: HybridTime, writer: WriterId): HeadTuple {
  return [`${stamp.toString(36)}.${writer.toString(36)}`, 1, 1, 0, 0, 0, []];
}

function valueOf({ type, data, stamp, principal, trace }: StoredEvent): EventTuple {
  return [type, data, stamp, principal, trace];
}

function eventOf(value: Value): StoredEvent {
  const [type, data, stamp, principal, trace] = value as EventTuple;
  return { type, data, stamp, principal, trace };
}
