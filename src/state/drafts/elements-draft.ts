/**
 * The draft of a set, value map or record: the elements that the current turn has written or removed,
 * layered over the committed ones.
 */
import type { SetOf, ValueMap } from "../../definition/kinds.ts";
import { losesArguments, tooManyArguments } from "../../definition/calling/one-input.ts";
import type { Value } from "../../model/value.ts";
import { canonicalKey } from "../crdt/canonical-key.ts";
import { entryGrowth } from "./cell-draft.ts";
import { seenInCell, winner } from "../crdt/cell-entry.ts";
import { copyOf } from "../../model/copy-value.ts";
import { LeanMap } from "../../model/lean-map.ts";
import { asCell, asDict, type DictNode, type StateNode } from "../crdt/dict-node.ts";
import type { DraftNode, Place } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";
import { pathBelow, type RemoveOperation } from "../operation.ts";
import type { OperationList } from "../operation-list.ts";
import { recordOf, setOf, storedInRecord, type RecordFields } from "../crdt/plain-node.ts";
import { RecordHandle } from "./record-handle.ts";
import { removalAt } from "../crdt/removal.ts";
import type { Seen } from "../crdt/seen.ts";
import { showValue, storeValue, valueBytes } from "../crdt/stored-value.ts";

interface Change {
  /** The element's new value, or `undefined` if it was removed. */
  readonly value: Value | undefined;
  readonly seen: Seen;
  /** The estimated size of this change, which counts towards the turn's write limit. */
  readonly bytes: number;
}

export class ElementsDraft implements DraftNode {
  readonly place: Place;
  #changes: LeanMap<string, Change> | undefined;
  #cleared: RemoveOperation | undefined;

  constructor(place: Place) {
    this.place = place;
  }

  get isPresent(): boolean {
    return !this.keys().next().done;
  }

  get size(): number {
    const children = this.#committed();
    let size = children?.size ?? 0;
    for (const [key, change] of this.#changes ?? []) {
      const was = children?.has(key) === true ? 1 : 0;
      size += (change.value === undefined ? 0 : 1) - was;
    }
    return size;
  }

  has(key: string): boolean {
    const change = this.#changes?.get(key);
    return change === undefined ? this.#committed()?.has(key) === true : change.value !== undefined;
  }

  get(key: string): Value | undefined {
    const stored = this.#stored(key);
    return stored === undefined ? undefined : showValue(stored);
  }

  /** A copy of the value under `key`, which is safe to pass to user code. */
  copy(key: string, isWritable: boolean, stored = this.#stored(key)): Value | undefined {
    if (typeof stored !== "object" || stored === null) return stored;
    if (!isWritable) return copyOf(stored);
    return this.place.copies.ofStored(this.place, key, stored, () => this.#stored(key));
  }

  keys(): IterableIterator<string> {
    return this.#walk((key) => (this.has(key) ? key : undefined));
  }

  values(isWritable: boolean): IterableIterator<Value> {
    return this.#walk((key, node) => this.copy(key, isWritable, this.#stored(key, node)));
  }

  entries(
    read = (key: string): Value | undefined => this.get(key),
  ): IterableIterator<[string, Value]> {
    return this.#walk((key) => {
      const value = read(key);
      return value === undefined ? undefined : [key, value];
    });
  }

  /**
   * Reads the committed keys first, then the keys that this turn added.
   * @param read returns `undefined` for a key that has been removed
   */
  *#walk<T>(read: (key: string, node?: StateNode) => T | undefined): IterableIterator<T> {
    this.place.scope.checkReadable();
    const children = this.#committed();
    for (const entry of children?.entries() ?? []) {
      // Passing the node saves looking it up again.
      const item = read(entry[0], this.#committed() === children ? entry[1] : undefined);
      if (item !== undefined) yield item;
    }
    for (const [key, { value }] of this.#changes ?? []) {
      if (value !== undefined && children?.has(key) !== true) yield read(key)!;
    }
  }

  /** Writes an element. The state takes ownership of `value`, so the caller must not modify it. */
  write(key: string, value: Value): void {
    const bytes = entryGrowth + key.length + valueBytes(value);
    this.#count(key, bytes);
    const seen = seenInCell(asCell(this.#committed()?.get(key)), this.place.scope.writer);
    this.#changes ??= new LeanMap();
    this.#changes.set(key, { value, seen, bytes });
  }

  remove(key: string): void {
    this.place.scope.noteRemoval(this.place.path, key);
    this.#count(key, 0);
    const cell = asCell(this.#committed()?.get(key));
    if (cell === undefined) {
      this.#changes?.delete(key);
      return;
    }
    const seen = seenInCell(cell, this.place.scope.writer);
    this.#changes ??= new LeanMap();
    this.#changes.set(key, { value: undefined, seen, bytes: 0 });
  }

  clear(): void {
    this.place.scope.noteRemoval(this.place.path);
    this.#cleared ??= removalAt(this.place.scope, this.place.path, this.place.committed());
    this.#dropChanges();
  }

  rewrite(): void {
    const changes = [...(this.#changes ?? [])].flatMap(([key, { value }]) =>
      value === undefined ? [] : [[key, value] as const],
    );
    if (this.place.kind.kind !== "record")
      for (const [key, value] of changes) this.write(key, this.place.written(value, key));
    else if (changes.length > 0) new RecordHandle(this, true).update(recordOf(changes));
  }

  reset(): void {
    this.#dropChanges();
    this.#cleared = undefined;
  }

  collect(operations: OperationList): void {
    if (this.#cleared !== undefined) operations.push(this.#cleared);
    this.#changes?.forEach(({ value, seen, bytes }, key) => {
      const path = pathBelow(this.place.path, key);
      operations.push(
        value === undefined
          ? { type: "remove", path, seen, floors: [] }
          : { type: "write", path, seen, value, bytes: bytes - entryGrowth - key.length },
      );
    });
  }

  plain(): Value {
    const { kind } = this.place;
    if (kind.kind === "record") return showValue(this.fields());
    return kind.kind === "set" ? setOf([...this.entries()]) : recordOf(this.entries());
  }

  handle(isWritable: boolean): SetOf<Value> | ValueMap<Value> | RecordHandle {
    const { kind } = this.place.kind;
    if (kind === "record") return new RecordHandle(this, isWritable);
    return kind === "set" ? new SetHandle(this, isWritable) : new ValueMapHandle(this, isWritable);
  }

  /** All fields of a record, with this turn's changes. Copy them before passing them to user code. */
  fields(): RecordFields {
    return this.place.readAgain(this.storedFields()) as RecordFields;
  }

  /** Like `fields`, but without running the record's schema. */
  storedFields(): RecordFields {
    const committed = storedInRecord(this.place.kind, asDict(this.place.committed()));
    if (this.#changes === undefined) return committed;
    const fields = { ...committed };
    for (const [name, { value }] of this.#changes) fields[name] = value!;
    return fields;
  }

  #stored(key: string, node?: StateNode): Value | undefined {
    const change = this.#changes?.get(key);
    if (change !== undefined) return this.place.readOwn(change.value);
    const cell = asCell(node ?? this.#committed()?.get(key));
    return cell === undefined ? undefined : this.place.readAgain(winner(cell).value, key);
  }

  /**
   * Counts a write's bytes towards the turn's size limit. If the turn has already written to `key`,
   * the earlier write no longer counts.
   */
  #count(key: string, bytes: number): void {
    this.place.scope.grow(bytes - (this.#changes?.get(key)?.bytes ?? 0));
  }

  #dropChanges(): void {
    this.#changes?.forEach(({ bytes }) => this.place.scope.grow(-bytes));
    this.#changes = undefined;
  }

  #committed(): DictNode["children"] | undefined {
    return this.#cleared === undefined ? asDict(this.place.committed())?.children : undefined;
  }
}

export class SetHandle implements SetOf<Value> {
  readonly #draft: ElementsDraft;
  readonly #isWritable: boolean;

  constructor(draft: ElementsDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get size(): number {
    this.#draft.place.scope.checkReadable();
    return this.#draft.size;
  }

  has(value: Value): boolean {
    this.#draft.place.scope.checkReadable();
    return this.#draft.has(canonicalKey(storeValue(value, this.#draft.place.label)));
  }

  values(): IterableIterator<Value> {
    return this.#draft.values(this.#isWritable);
  }

  add(value: Value, ...extra: unknown[]): void {
    const element = this.#element(value, extra);
    this.#draft.write(canonicalKey(element), element);
  }

  delete(value: Value, ...extra: unknown[]): void {
    this.#draft.remove(canonicalKey(this.#element(value, extra)));
  }

  clear(): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    this.#draft.clear();
  }

  toJSON(): Value {
    return this.#draft.plain();
  }

  #element(value: Value, extra: readonly unknown[]): Value {
    const { scope, label } = this.#draft.place;
    scope.checkWritable(this.#isWritable);
    if (losesArguments(value, extra))
      throw tooManyArguments(label, "a set takes one element at a time");
    return storeValue(value, label);
  }
}
guardHandles(SetHandle, "use add(value) or delete(value) on a set");

export class ValueMapHandle implements ValueMap<Value> {
  readonly #draft: ElementsDraft;
  readonly #isWritable: boolean;

  constructor(draft: ElementsDraft, isWritable: boolean) {
    this.#draft = draft;
    this.#isWritable = isWritable;
  }

  get size(): number {
    this.#draft.place.scope.checkReadable();
    return this.#draft.size;
  }

  get(key: string): Value | undefined {
    this.#draft.place.scope.checkReadable();
    return this.#draft.copy(key, this.#isWritable);
  }

  has(key: string): boolean {
    this.#draft.place.scope.checkReadable();
    return this.#draft.has(key);
  }

  keys(): IterableIterator<string> {
    return this.#draft.keys();
  }

  values(): IterableIterator<Value> {
    return this.#draft.values(this.#isWritable);
  }

  entries(): IterableIterator<[string, Value]> {
    return this.#draft.entries((key) => this.#draft.copy(key, this.#isWritable));
  }

  set(key: string, value: Value): void {
    const { scope, label, path } = this.#draft.place;
    scope.checkWritable(this.#isWritable);
    this.#draft.place.checkKey(key);
    const stored = storeValue(value, `${label}.${key}`);
    this.#draft.write(key, this.#draft.place.written(stored, key, value));
    scope.copies?.noteWrite([...path, key], value, stored);
  }

  delete(key: string): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    // Reject a number that matches a string key, since the delete would silently do nothing.
    if (typeof key === "number" && this.#draft.has(String(key))) this.#draft.place.checkKey(key);
    this.#draft.remove(key);
  }

  clear(): void {
    this.#draft.place.scope.checkWritable(this.#isWritable);
    this.#draft.clear();
  }

  toJSON(): Value {
    return this.#draft.plain();
  }
}
guardHandles(ValueMapHandle, "use set(key, value) on a map");
