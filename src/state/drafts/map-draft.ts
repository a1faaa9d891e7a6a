/**
 * The draft of a map whose values are CRDTs. Each entry has its own draft, created on first use.
 */
import type { MapKind, MapOf, RegisterView } from "../../definition/kinds.ts";
import type { Value } from "../../model/value.ts";
import { copyOf } from "../../model/copy-value.ts";
import { LeanMap } from "../../model/lean-map.ts";
import { winner } from "../crdt/cell-entry.ts";
import { asCell, asDict, isPresent, type DictNode, type StateNode } from "../crdt/dict-node.ts";
import type { AnyKind } from "../any-kind.ts";
import { handleOf, Place, type Container, type DraftNode } from "./draft-node.ts";
import { guardHandles } from "./field-handle.ts";
import { pathBelow, type RemoveOperation } from "../operation.ts";
import type { OperationList } from "../operation-list.ts";
import { plainOfNode, recordOf } from "../crdt/plain-node.ts";
import { removalAt } from "../crdt/removal.ts";

/** Creates the draft of a map's entry. It is passed in because maps can contain maps. */
export type MakeDraft = (place: Place) => DraftNode;

export class MapDraft implements DraftNode, Container {
  readonly place: Place;
  readonly #make: MakeDraft;
  readonly childKind: AnyKind;
  #children: LeanMap<string, DraftNode> | undefined;
  #removals: Map<string, RemoveOperation> | undefined;
  #cleared: RemoveOperation | undefined;

  constructor(place: Place, make: MakeDraft) {
    this.place = place;
    this.#make = make;
    this.childKind = (place.kind as MapKind<unknown, unknown>).of;
  }

  get isPresent(): boolean {
    return !this.keys().next().done;
  }

  get size(): number {
    const dict = this.#cleared === undefined ? asDict(this.place.committed()) : undefined;
    let size = dict?.presentCount ?? 0;
    for (const key of this.#removals?.keys() ?? [])
      size -= Number(isPresent(dict?.children.get(key)));
    return size + this.#growth();
  }

  /** How many entries this turn's changes within entries have filled, less those they emptied. */
  #growth(): number {
    let count = 0;
    for (const [key, child] of this.#children ?? [])
      count += Number(child.isPresent) - Number(isPresent(this.committedChild(key)));
    return count;
  }

  committedChild(key: string): StateNode | undefined {
    if (this.#removals?.has(key) === true) return undefined;
    return this.#committed()?.get(key);
  }

  has(key: string): boolean {
    const child = this.#children?.get(key);
    return child === undefined ? isPresent(this.committedChild(key)) : child.isPresent;
  }

  get(key: string): Value | undefined {
    const child = this.#children?.get(key);
    if (child !== undefined) return child.isPresent ? child.plain() : undefined;
    const node = this.committedChild(key);
    return isPresent(node) ? this.place.readAll(plainOfNode(this.childKind, node), key) : undefined;
  }

  /** A copy of the value under `key`, which is safe to pass to user code. */
  copy(key: string, isWritable: boolean): Value | undefined {
    if (this.childKind.kind === "register") return this.#copyOfRegister(key, isWritable);
    const plain = this.get(key);
    if (typeof plain !== "object") return plain;
    if (!isWritable) return copyOf(plain);
    return this.place.copies.ofComposed(this.place, [key], plain, () => this.get(key));
  }

  /** Iterates over the committed keys first, then over the keys that this turn added. */
  *keys(): IterableIterator<string> {
    this.place.scope.checkReadable();
    const committed = this.#committed();
    for (const key of committed?.keys() ?? []) {
      if (this.has(key)) yield key;
    }
    for (const [key, child] of this.#children ?? []) {
      if (committed?.has(key) !== true && child.isPresent) yield key;
    }
  }

  at(key: string): DraftNode {
    let child = this.#children?.get(key);
    if (child === undefined) {
      const { scope, path } = this.place;
      child = this.#make(new Place(scope, this.childKind, pathBelow(path, key), this));
      this.#children ??= new LeanMap();
      this.#children.set(key, child);
    }
    return child;
  }

  remove(key: string): void {
    this.place.scope.noteRemoval(this.place.path, key);
    const node = this.committedChild(key);
    this.#children?.get(key)?.reset();
    const removal = removalAt(this.place.scope, [...this.place.path, key], node);
    if (removal === undefined) return;
    this.#removals ??= new Map();
    this.#removals.set(key, removal);
  }

  clear(): void {
    this.place.scope.noteRemoval(this.place.path);
    this.#cleared ??= removalAt(this.place.scope, this.place.path, this.place.committed());
    this.#removals = undefined;
    this.#children?.forEach((child) => child.reset());
  }

  rewrite(): void {
    this.#children?.forEach((child) => child.rewrite?.());
  }

  reset(): void {
    this.#cleared = undefined;
    this.#removals = undefined;
    this.#children?.forEach((child) => child.reset());
  }

  collect(operations: OperationList, sequence: number): void {
    if (this.#cleared !== undefined) operations.push(this.#cleared);
    if (this.#removals !== undefined)
      for (const removal of this.#removals.values()) operations.push(removal);
    this.#children?.forEach((child) => child.collect(operations, sequence));
  }

  plain(): Value {
    const entries: [string, Value | undefined][] = [];
    for (const key of this.keys()) entries.push([key, this.get(key)]);
    return recordOf(entries);
  }

  handle(isWritable: boolean): MapOf<unknown, Value | undefined> {
    return new MapHandle(this, isWritable);
  }

  #copyOfRegister(key: string, isWritable: boolean): Value | undefined {
    if (!this.has(key)) return undefined;
    if (this.#children?.get(key) === undefined && this.childKind["~schema"] === undefined) {
      const stored = winner(asCell(this.committedChild(key))!).value;
      if (!isWritable || typeof stored !== "object") return copyOf(stored);
    }
    return (this.at(key).handle(isWritable) as RegisterView<Value>).value;
  }

  #committed(): DictNode["children"] | undefined {
    return this.#cleared === undefined ? asDict(this.place.committed())?.children : undefined;
  }
}

export class MapHandle implements MapOf<unknown, Value | undefined> {
  readonly #draft: MapDraft;
  readonly #isWritable: boolean;

  constructor(draft: MapDraft, isWritable: boolean) {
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

  *values(): IterableIterator<Value | undefined> {
    for (const key of this.#draft.keys()) yield this.#draft.copy(key, this.#isWritable);
  }

  *entries(): IterableIterator<[string, Value | undefined]> {
    for (const key of this.#draft.keys()) yield [key, this.#draft.copy(key, this.#isWritable)];
  }

  at(key: string): unknown {
    this.#draft.place.scope.checkReadable();
    this.#draft.place.checkKey(key);
    return handleOf(this.#draft.at(key), this.#isWritable);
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
guardHandles(MapHandle, "use the methods of at(key) on this map");
