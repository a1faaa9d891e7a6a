/**
 * The draft of a table: the rows that the current turn has written or deleted, by encoded key.
 * Tables are immutable, so for ranges and counts the draft applies its changes to a version of its
 * own. It does so on demand, and a turn that only appends never builds one.
 */
import { utf8Length } from "../../codec/utf8.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import type { RowKey, RowPage, RowRange, Table } from "../../definition/table.ts";
import { DataError } from "../../model/data-error.ts";
import type { Value } from "../../model/value.ts";
import { seenInCell, winner, type CellEntry } from "../crdt/cell-entry.ts";
import { asTable } from "../crdt/dict-node.ts";
import type { Seen } from "../crdt/seen.ts";
import { storeValue } from "../crdt/stored-value.ts";
import type { RemoveOperation } from "../operation.ts";
import { checkBoundTypes } from "../tables/bound-types.ts";
import { decodeRowKey, encodeRowKey, tableRefusal } from "../tables/row-key.ts";
import { rowPage } from "../tables/row-page.ts";
import {
  parseConditions,
  parsePage,
  parseRange,
  rangeRowsMax,
  type Bounds,
  type Range,
} from "../tables/row-range.ts";
import { TableNode } from "../tables/table-node.ts";
import { copyOf } from "../../model/copy-value.ts";
import type { DraftNode, Place } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";
import type { OperationList } from "../operation-list.ts";
import { removalAt } from "../crdt/removal.ts";
import { checkRowSize, tableLimits } from "./table-budget.ts";

interface Change {
  /** The row's new value, or `undefined` if the row was deleted. */
  readonly value: Value | undefined;
  readonly encoded: Uint8Array | undefined;
  readonly seen: Seen;
  /** What the change counts toward the limit on writes; 0 for a delete. */
  readonly writtenBytes: number;
  /** What the change adds to the commit. */
  readonly changedBytes: number;
}

type ReadEntry = Pick<CellEntry, "writer" | "sequence" | "value">;

/** The most that an encoded operation takes besides its path, its value and what it has seen. */
const operationBytes = 8;

export class TableDraft implements DraftNode {
  readonly place: Place;
  /** The collections are made on first use, because most drafts only answer a query. */
  #changes: Map<string, Change> | undefined;
  #cleared: RemoveOperation | undefined;
  /** The committed table from which `#own` derives. A merge may replace it during an `await`. */
  #base: TableNode | undefined;
  #own = TableNode.empty;
  /** The number of rows in `#base` with all changes. */
  #size = 0;
  /** The keys of the changes that `#own` lacks. */
  #unapplied: Set<string> | undefined;
  /**
   * The committed entries whose values the handler has read. `Copies` recognizes a value by its
   * identity, while a table decodes it anew for each read.
   */
  #readEntries: Map<string, ReadEntry> | undefined;

  constructor(place: Place) {
    this.place = place;
  }

  get isPresent(): boolean {
    return this.size > 0;
  }

  get size(): number {
    this.#rebase();
    return this.#size;
  }

  /** How many bytes this turn adds to the stored table. */
  get growth(): number {
    return this.current().bytes - (asTable(this.place.committed())?.bytes ?? 0);
  }

  /** The table with this turn's changes. */
  current(): TableNode {
    this.#rebase();
    for (const key of this.#unapplied ?? []) this.#own = this.#withChange(this.#own, key);
    this.#unapplied = undefined;
    return this.#own;
  }

  has(key: string): boolean {
    const change = this.#changes?.get(key);
    return change === undefined ? this.#committed().has(key) : change.value !== undefined;
  }

  /**
   * A copy of a row's value, which is safe to pass to user code.
   * @param cell the row's cell, if the caller has already decoded it
   */
  copy(key: string, isWritable: boolean, cell?: CellEntry): Value | undefined {
    const stored = this.#stored(key, isWritable, cell);
    if (typeof stored !== "object" || stored === null) return stored;
    // A committed value has just been decoded, so nobody else holds it.
    if (!isWritable) return this.#changes?.has(key) ? copyOf(stored) : stored;
    return this.place.copies.ofStored(this.place, key, stored, () => this.#stored(key, true));
  }

  range(range: Range, isWritable: boolean): [RowKey, Value][] {
    const rows: [RowKey, Value][] = [];
    if (range.limit === 0) return rows;
    let bytes = 0;
    for (const [key, cell] of this.current().rows(range)) {
      bytes += key.length + winner(cell).bytes;
      if (bytes > tableLimits.rangeBytesMax && rows.length > 0)
        throw rangeTooLarge(this.place.label, rows.length);
      rows.push([decodeRowKey(key), this.copy(key, isWritable, cell)!]);
      if (rows.length === range.limit) break;
    }
    return rows;
  }

  /** Writes a row, or deletes it if `value` is `undefined`. The state takes ownership of `value`. */
  change(key: string, value: Value | undefined): void {
    if (value === undefined) this.place.scope.noteRemoval(this.place.path, key);
    const cell = this.#committed().rawCell(key);
    const change =
      value === undefined && cell === undefined ? none : this.#changeOf(key, value, cell);
    const earlier = this.#changes?.get(key) ?? none;
    if (change === earlier) return;
    this.#spend(change, earlier);
    this.#rebase();
    const wasPresent = (earlier === none ? cell : earlier.value) !== undefined;
    this.#size += Number(value !== undefined) - Number(wasPresent);
    if (change === none) this.#changes?.delete(key);
    else (this.#changes ??= new Map()).set(key, change);
    (this.#unapplied ??= new Set()).add(key);
  }

  clear(): void {
    const { scope, path } = this.place;
    scope.noteRemoval(path);
    const cleared = this.#cleared ?? removalAt(scope, path, this.place.committed());
    this.reset();
    this.#cleared = cleared;
  }

  rewrite(): void {
    for (const [key, { value }] of this.#changes ?? [])
      if (value !== undefined) this.change(key, this.place.written(value, key));
  }

  reset(): void {
    for (const change of this.#changes?.values() ?? []) this.#spend(none, change);
    this.#changes?.clear();
    this.#cleared = undefined;
    this.#base = undefined;
  }

  collect(operations: OperationList): void {
    if (this.#cleared !== undefined) operations.push(this.#cleared);
    for (const [key, { value, encoded, seen }] of this.#changes ?? []) {
      const path = [this.place.path[0]!, key];
      operations.push(
        value === undefined
          ? { type: "remove", path, seen, floors: [] }
          : { type: "write", path, seen, value, encoded },
      );
    }
  }

  plain(): Value {
    return { size: this.size };
  }

  handle(isWritable: boolean): Table<Value> {
    return new TableHandle(this, isWritable);
  }

  #committed(): TableNode {
    if (this.#cleared !== undefined) return TableNode.empty;
    return asTable(this.place.committed()) ?? TableNode.empty;
  }

  /** Starts over from the committed table, if that has been replaced. */
  #rebase(): void {
    const committed = this.#committed();
    if (committed === this.#base) return;
    this.#base = this.#own = committed;
    this.#size = committed.size;
    this.#unapplied = undefined;
    for (const [key, { value }] of this.#changes ?? []) {
      this.#size += Number(value !== undefined) - Number(committed.has(key));
      (this.#unapplied ??= new Set()).add(key);
    }
  }

  /** Applies the change to a row. Its entry resembles the commit's, so that the sizes agree. */
  #withChange(table: TableNode, key: string): TableNode {
    const { entity } = this.place.scope;
    // A draft that migrates for a reader has the writer 0, which no row can name.
    const writer = this.place.scope.writer || 1;
    const seen = seenInCell(table.rawCell(key), writer);
    const removal = { writer, sequence: Infinity, seen, floors: undefined };
    const { value, encoded } = this.#changes?.get(key) ?? none;
    if (value === undefined) return table.remove(key, removal);
    const { hybridTime } = entity;
    const sequence = entity.sequenceOf(writer) + 1;
    return table.write(key, removal, { writer, sequence, hybridTime, value, bytes: 0 }, encoded);
  }

  /** A row's value. With `isTracked`, it is the same object for as long as the row is unchanged. */
  #stored(key: string, isTracked: boolean, decoded?: CellEntry): Value | undefined {
    const change = this.#changes?.get(key);
    if (change !== undefined) return this.place.readOwn(change.value);
    const cell = decoded ?? this.#committed().rawCell(key);
    if (cell === undefined) return undefined;
    const { writer, sequence, value: held } = winner(cell);
    const known = isTracked ? this.#read.get(key) : undefined;
    if (known?.writer === writer && known.sequence === sequence) return known.value;
    const stored = decoded === undefined ? decodeValue(held as Uint8Array) : held;
    const value = this.place.read(stored, key);
    if (isTracked && typeof value === "object") this.#read.set(key, { writer, sequence, value });
    return value;
  }

  get #read(): Map<string, ReadEntry> {
    return (this.#readEntries ??= new Map<string, ReadEntry>());
  }

  #changeOf(key: string, value: Value | undefined, cell: CellEntry | undefined): Change {
    const seen = seenInCell(cell, this.place.scope.writer);
    const pathBytes = operationBytes + this.place.path[0]!.length + utf8Length(key);
    const encoded = value === undefined ? undefined : encodeValue(value);
    const writtenBytes = encoded === undefined ? 0 : pathBytes + encoded.length;
    checkRowSize(writtenBytes - pathBytes, this.place.label);
    const changedBytes = Math.max(pathBytes, writtenBytes) + 8 * seen.length;
    return { value, encoded, seen, writtenBytes, changedBytes };
  }

  /** Counts `change` toward the turn's limits, in place of `earlier`. */
  #spend(change: Change, earlier: Change): void {
    this.place.scope.tableBudget.spend(
      change.writtenBytes - earlier.writtenBytes,
      change.changedBytes - earlier.changedBytes,
    );
  }
}

/** The absence of a change to a row. */
const none: Change = {
  value: undefined,
  encoded: undefined,
  seen: [],
  writtenBytes: 0,
  changedBytes: 0,
};

function rangeTooLarge(table: string, fitCount: number): DataError {
  const rule = `one range may return ${tableLimits.rangeBytesMax / 1024 / 1024} MiB of rows`;
  const advice = `give a limit of at most ${Math.min(fitCount, rangeRowsMax)}, and pass the last row's key as gt or lt to read on`;
  return new DataError("too_large", undefined, `${table}: ${rule}; ${advice}`);
}

export class TableHandle implements Table<Value> {
  readonly #draft: TableDraft;
  readonly #isWritable: boolean;
  readonly #name: string;

  constructor(draft: TableDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
    this.#name = draft.place.label;
  }

  get size(): number {
    return this.#readable().size;
  }

  get(key: RowKey): Value | undefined {
    return this.#readable().copy(encodeRowKey(key, this.#name), this.#isWritable);
  }

  has(key: RowKey): boolean {
    return this.#readable().has(encodeRowKey(key, this.#name));
  }

  range(options?: RowRange): [RowKey, Value][] {
    const draft = this.#readable();
    const range = parseRange(options, this.#name);
    this.#checkTypes(options, range);
    return draft.range(range, this.#isWritable);
  }

  page(options?: object): RowPage<Value> {
    const draft = this.#readable();
    const range = parsePage(options, this.#name);
    this.#checkTypes(options, range);
    const { entity, cursors } = draft.place.scope;
    const { rows, ...rest } = rowPage(draft.current(), range, [entity.name, this.#name], cursors);
    const items = rows.map(([key, cell]) => ({
      key: decodeRowKey(key),
      value: draft.copy(key, this.#isWritable, cell)!,
    }));
    return { items, ...rest };
  }

  count(conditions?: object): number {
    const table = this.#readable().current();
    const { from, to } = parseConditions(conditions, this.#name);
    this.#checkTypes(conditions, { from, to });
    return table.rank(to) - table.rank(from);
  }

  set(key: RowKey, value: Value, extra?: unknown): void {
    if (extra !== undefined)
      throw tableRefusal(this.#name, "set takes a row key and a value; write set([a, b], value)");
    const draft = this.#writable();
    const [row, stored] = [encodeRowKey(key, this.#name), storeValue(value, this.#name)];
    draft.change(row, draft.place.written(stored, row, value));
    draft.place.scope.copies?.noteWrite([...draft.place.path, row], value, stored);
  }

  delete(key: RowKey): void {
    this.#writable().change(encodeRowKey(key, this.#name), undefined);
  }

  clear(conditions?: unknown): void {
    const draft = this.#writable();
    if (conditions !== undefined)
      throw tableRefusal(this.#name, "clear() takes no conditions; delete the rows of a range()");
    draft.clear();
  }

  toJSON(): Value {
    return this.#draft.plain();
  }

  #checkTypes(conditions: object | undefined, selected: Bounds): void {
    checkBoundTypes(this.#draft.current(), conditions, selected, this.#name);
  }

  #readable(): TableDraft {
    this.#draft.place.scope.checkReadable();
    return this.#draft;
  }

  #writable(): TableDraft {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    return this.#draft;
  }

  // Code that was written for a map or a list is told how to read a table.
  static {
    function value(this: TableHandle): never {
      throw tableRefusal(this.#name, "a table is read in pages; use range({ gt: lastKey, limit })");
    }
    for (const name of [Symbol.iterator, "keys", "values", "entries", "forEach", "toArray"])
      Object.defineProperty(this.prototype, name, { value });
  }
}
guardHandles(TableHandle, "use set(key, value) on a table");
