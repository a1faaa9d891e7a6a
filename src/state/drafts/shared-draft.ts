/**
 * The draft of a text, list or document field, each a root type of the entity's Yjs document. Reads
 * use the committed document until the first edit borrows a working document for the turn, so
 * handles store paths rather than Yjs objects.
 */
import type * as Yjs from "yjs";
import type { Document, DocumentPath, List, Text } from "../../definition/kinds.ts";
import { isRecord } from "../../definition/checks/options.ts";
import { sharedTypes, type SharedKindName } from "../../model/documents.ts";
import { typeOf } from "../../model/shown.ts";
import { checkValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { copyOf } from "../../model/copy-value.ts";
import { anyItem, type Steps } from "./copies.ts";
import { DocumentDraft } from "../documents/document-draft.ts";
import { DocumentSection } from "../documents/document-section.ts";
import { deleteText, insertText } from "../documents/text.ts";
import { deleteAll, rootOf } from "../documents/tree.ts";
import { isEmpty, plainOfElement, plainOfRoot, toShared, toStored } from "../documents/values.ts";
import type { DraftNode, Place } from "./draft-node.ts";
import { guardHandles, handedOut } from "./field-handle.ts";
import type { Scope } from "./scope.ts";
import { loadedYjs, requireYjs } from "../yjs.ts";

interface Shared {
  readonly text: Yjs.Text;
  readonly list: Yjs.Array<unknown>;
  readonly document: Yjs.Map<unknown>;
}

export class SharedDraft implements DraftNode {
  readonly place: Place;
  readonly #kind: SharedKindName;

  constructor(place: Place) {
    this.place = place;
    this.#kind = place.kind.kind as SharedKindName;
  }

  get isPresent(): boolean {
    return !isEmpty(this.plain());
  }

  /** Discards this turn's edits of all text, list and document fields, which share one document. */
  reset(): void {
    this.place.scope.document = undefined;
  }

  /** Does nothing, because `Draft` collects the edits of all document fields together. */
  collect(): void {
    return;
  }

  plain(): Value {
    const { scope, label } = this.place;
    return plainOfRoot(readDocument(scope)?.share.get(label), sharedTypes[this.#kind]);
  }

  handle(isWritable: boolean): Text | List<Value> | Document<Value> {
    const root = new Location(this.place, [], isWritable);
    if (this.#kind === "text") return new TextHandle(root);
    return this.#kind === "list" ? new ListHandle(root, toStored) : new DocumentHandle(root);
  }
}

/**
 * Opens the entity's document for a turn to edit. An expired entity's document is emptied rather
 * than replaced, so that other copies can still merge with it.
 */
export function openDocument(scope: Scope): DocumentDraft {
  if (scope.document !== undefined) return scope.document;
  const { entity, writer, isBlank, isDeleted } = scope;
  const section = isDeleted ? new DocumentSection(entity.name) : entity.documents;
  scope.document = new DocumentDraft(entity.name, section, writer);
  if (isBlank && !isDeleted) scope.document.edit().transact(deleteAll);
  return scope.document;
}

function readDocument({ document, isBlank, entity }: Scope): Yjs.Doc | undefined {
  if (document !== undefined) return document.working.document;
  return isBlank ? undefined : entity.documents.read();
}

/** A path to a text, list or document field, or to a value nested inside one. */
class Location {
  readonly #place: Place;
  readonly #steps: Steps;
  readonly #isWritable: boolean;

  constructor(place: Place, steps: Steps, isWritable: boolean) {
    this.#place = place;
    this.#steps = steps;
    this.#isWritable = isWritable;
  }

  below(path: DocumentPath): Location {
    const steps: Steps = Array.isArray(path) ? path : [path];
    if (steps.length === 0) throw this.refusal("a path needs a key");
    for (const step of steps) if (!Number.isInteger(step)) this.#place.checkKey(step);
    return new Location(this.#place, [...this.#steps, ...steps], this.#isWritable);
  }

  /** The Yjs type or stored value at this location, or `undefined` if there is none. */
  find(): unknown {
    this.#place.scope.checkReadable();
    const document = readDocument(this.#place.scope);
    return document && this.#steps.reduce(childOf, this.#rootIn(document));
  }

  plain(): Value | undefined {
    const found = this.find();
    return found === undefined ? undefined : plainOfElement(found);
  }

  /** A copy of the value at this location for user code, or `empty` if there is no value. */
  copy(empty?: Value): Value | undefined {
    const read = (): Value | undefined => {
      const plain = this.plain();
      return plain === undefined ? empty : plain;
    };
    const plain = read();
    if (typeof plain !== "object" || !this.#isWritable) return plain;
    return this.#place.copies.ofComposed(this.#place, this.#steps, plain, read);
  }

  /** Notes that the handler has replaced or removed all that was here. */
  noteWrite(given?: unknown, checked?: Value): void {
    const { scope, path } = this.#place;
    scope.copies?.noteWrite([...path, ...this.#steps], given, checked && copyOf(checked));
  }

  handOut<T>(handle: T): T {
    return handedOut(handle);
  }

  /**
   * The text or list at this location, as a Yjs type or a plain value. Throws for any other kind.
   */
  sequence(kind: "text" | "list"): { readonly length: number } {
    const found = this.find() ?? emptyOf[kind];
    if (isLike(found, kind) || isShared(found, kind)) return found as { length: number };
    throw this.refusal(`it holds no ${kind} there`);
  }

  /**
   * The Yjs type at this location, for editing. It is created, or converted from a plain value, if
   * needed.
   */
  open<K extends SharedKindName>(kind: K): Shared[K] {
    this.#place.scope.checkWritable(this.#isWritable);
    openDocument(this.#place.scope).edit();
    const found = this.find() ?? emptyOf[kind];
    if (isShared(found, kind)) return found as Shared[K];
    if (!isLike(found, kind)) throw this.refusal(`it holds no ${kind} there`);
    const plain = this.checked(plainOfElement(found));
    const shared = typeof plain === "string" ? new (requireYjs().Text)(plain) : toShared(plain);
    this.put(shared);
    return shared as Shared[K];
  }

  /** Stores `element` at this location, or deletes the current value if it is `undefined`. */
  put(element: unknown): void {
    this.#place.scope.checkWritable(this.#isWritable);
    if (element === undefined && this.find() === undefined) return;
    const parent = new Location(this.#place, this.#steps.slice(0, -1), this.#isWritable);
    const step = this.#steps.at(-1)!;
    if (typeof step === "number") {
      parent.checkRange("list", step, 1);
      parent.open("list").delete(step);
      if (element === undefined) parent.below([anyItem]).noteWrite();
      else parent.open("list").insert(step, [element]);
    } else if (element === undefined) parent.open("document").delete(step);
    else parent.open("document").set(step, element);
  }

  /**
   * Validates a value to be stored here, counting this location's depth towards the nesting limit.
   */
  checked(value: unknown): Value {
    const whole = checkValue(
      this.#steps.reduce((inner) => [inner], value),
      this.#place.label,
    );
    return this.#steps.reduce<Value>((outer) => (outer as readonly Value[])[0]!, whole);
  }

  checkRange(kind: "text" | "list", index: number, length: number): void {
    this.#place.scope.checkWritable(this.#isWritable);
    const most = this.sequence(kind).length;
    const isRange = Number.isInteger(index) && Number.isInteger(length) && index >= 0;
    if (isRange && length >= 0 && index + length <= most) return;
    const range = `${index} … ${index + length}`;
    const parts = kind === "text" ? "characters" : "items";
    throw this.refusal(`${range} is outside the ${kind}, which has ${most} ${parts}`);
  }

  refusal(problem: string): Error {
    return this.#place.refusal(problem);
  }

  #rootIn(document: Yjs.Doc): unknown {
    const { label, kind } = this.#place;
    return rootOf(document, label, sharedTypes[kind.kind as SharedKindName]);
  }
}

const emptyOf = { text: "", list: [], document: {} } as const;

function isShared(found: unknown, kind: SharedKindName): boolean {
  const yjs = loadedYjs();
  return yjs !== undefined && found instanceof yjs[sharedTypes[kind]];
}

function isLike(found: unknown, kind: SharedKindName): boolean {
  if (kind !== "document")
    return kind === "text" ? typeof found === "string" : Array.isArray(found);
  return (
    isRecord(found) && !(found instanceof Uint8Array || found instanceof requireYjs().AbstractType)
  );
}

function childOf(parent: unknown, step: string | number): unknown {
  const kind = typeof step === "string" ? "document" : "list";
  if (typeof step === "number" && step < 0) return undefined;
  if (isShared(parent, kind)) return (parent as { get(at: typeof step): unknown }).get(step);
  return isLike(parent, kind) && Object.hasOwn(parent as object, step)
    ? Reflect.get(parent as object, step)
    : undefined;
}

class TextHandle implements Text {
  readonly #at: Location;

  constructor(at: Location) {
    this.#at = at;
  }

  get length(): number {
    return this.#at.sequence("text").length;
  }

  toString(): string {
    return this.length === 0 ? "" : (this.#at.plain() as string);
  }

  insert(index: number, text: string): void {
    this.#at.checkRange("text", index, 0);
    if (typeof text !== "string") throw this.#at.refusal(`cannot insert ${typeOf(text)}`);
    insertText(this.#at.open("text"), index, text);
  }

  delete(index: number, length: number): void {
    this.#at.checkRange("text", index, length);
    if (length > 0) deleteText(this.#at.open("text"), index, length);
  }

  toJSON(): string {
    return this.toString();
  }
}
guardHandles(TextHandle, "use insert(index, text) or delete(index, length) on a text");

class ListHandle<T> implements List<T> {
  readonly #at: Location;
  readonly #store: (value: Value) => unknown;

  constructor(at: Location, store: (value: Value) => unknown) {
    this.#at = at;
    this.#store = store;
  }

  get length(): number {
    return this.#at.sequence("list").length;
  }

  get(index: number): T | undefined {
    return Number.isInteger(index) ? (this.#at.below([index]).copy() as T | undefined) : undefined;
  }

  toArray(): T[] {
    this.#at.sequence("list");
    return (this.#at.copy([]) ?? []) as T[];
  }

  insert(index: number, ...items: T[]): void {
    this.#at.checkRange("list", index, 0);
    const values = this.#at.checked(items) as readonly Value[];
    this.#at.open("list").insert(index, values.map(this.#store));
  }

  push(...items: T[]): void {
    this.insert(this.length, ...items);
  }

  delete(index: number, count = 1): void {
    this.#at.checkRange("list", index, count);
    if (count === this.length) this.#at.noteWrite();
    else this.#at.below([anyItem]).noteWrite();
    if (count > 0) this.#at.open("list").delete(index, count);
  }

  toJSON(): Value {
    return this.#at.plain() ?? [];
  }
}
guardHandles(ListHandle, "use push(item), insert(index, item) or delete(index) on a list");

class DocumentHandle implements Document<Value> {
  readonly #at: Location;

  constructor(at: Location) {
    this.#at = at;
  }

  get value(): Value {
    return this.#at.copy({})!;
  }

  get(path: DocumentPath): never {
    return this.#at.below(path).copy() as never;
  }

  set(path: DocumentPath, value: unknown): void {
    const at = this.#at.below(path);
    const checked = at.checked(value);
    at.put(toShared(checked));
    at.noteWrite(value, checked);
  }

  delete(path: DocumentPath): void {
    this.#at.below(path).put(undefined);
  }

  text(path: DocumentPath): Text {
    return this.#at.handOut(new TextHandle(this.#at.below(path)));
  }

  list<T>(path: DocumentPath): List<T> {
    return this.#at.handOut(new ListHandle(this.#at.below(path), toShared));
  }

  toJSON(): Value {
    return this.#at.plain() ?? {};
  }
}
guardHandles(DocumentHandle, "use set(path, value) on a document");
