/**
 * Converts the content of a Yjs shared type to data without ids, and back. It works on Yjs's items,
 * which all types have in common. So a copy keeps formatting, attributes and nested types, and does
 * not need a root's type, which documents do not record.
 */
import type { AbstractType, Doc, findRootTypeKey, Item, Transaction } from "yjs";
import type { SharedKindName } from "../../model/documents.ts";
import { requireYjs } from "../yjs.ts";

/** Any Yjs shared type, such as a text, an array or a map. */
export type SharedType = Parameters<typeof findRootTypeKey>[0];

/**
 * The names of Yjs's shared types. Subclasses come first, so that `instanceof` finds them first.
 */
const typeNames = [
  "XmlText",
  "XmlElement",
  "XmlFragment",
  "XmlHook",
  "Text",
  "Array",
  "Map",
] as const;
export type TypeName = (typeof typeNames)[number];

export interface Tree {
  readonly type: TypeName;
  /** The name of an XML element or hook; "" for other types. */
  readonly name: string;
  /** The entries of a map or the attributes of an XML element, sorted by key. */
  readonly entries: readonly (readonly [string, Part])[];
  readonly parts: readonly Part[];
}

export type Part =
  | Tree
  | { readonly type: "string"; readonly value: string }
  | { readonly type: "value" | "embed"; readonly value: unknown }
  | { readonly type: "format"; readonly key: string; readonly value: unknown };

/**
 * A Yjs state vector that identifies an earlier state of a document. A state vector does not record
 * deletions. So that state is readable only if everything deleted before it has been
 * garbage-collected, and nothing deleted since (`step.ts`).
 */
export type Past = ReadonlyMap<number, number>;

export function isTree(part: Part): part is Tree {
  return "parts" in part;
}

export function isText(type: TypeName): boolean {
  return type === "Text" || type === "XmlText";
}

/**
 * Tells from a root's first content what kind of field it is. Returns `undefined` if it is empty.
 * @param likely the answer for content that this kind can hold, since editors may write anything, and
 *   for content that has been deleted
 */
export function kindOfRoot(
  root: SharedType | undefined,
  likely?: SharedKindName,
): SharedKindName | undefined {
  if (root === undefined) return undefined;
  const hasEntries = root._map.values().some((item) => !item.deleted);
  if (hasEntries && likely === "document") return likely;
  const content = firstContentOf(root);
  const isEmptied = root._start !== null || root._map.size > 0;
  if (content === undefined) return hasEntries ? "document" : isEmptied ? likely : undefined;
  const { ContentEmbed, ContentString, ContentType } = requireYjs();
  if (content instanceof ContentString || content instanceof ContentEmbed) return "text";
  return content instanceof ContentType && likely === "text" ? likely : "list";
}

function firstContentOf(type: SharedType): Item["content"] | undefined {
  let item = type._start;
  while (item !== null && (item.deleted || !item.countable)) item = item.right;
  return item?.content;
}

export function treeOf(type: SharedType, past?: Past): Tree {
  const parts: Part[] = [];
  for (let item = type._start; item !== null; item = item.right) {
    const length = lengthOf(item, past);
    if (length > 0) for (const part of partsOf(item, [0, length], past)) parts.push(part);
  }
  const entries = [...type._map.keys()].sort().flatMap((key) => {
    const item = entryOf(type, key, past);
    return item === undefined ? [] : [[key, valueOf(item, past)] as const];
  });
  const { nodeName, hookName } = type as { nodeName?: string; hookName?: string };
  return { type: typeNameOf(type), name: nodeName ?? hookName ?? "", entries, parts };
}

/** The length of a Yjs item's visible prefix, now or in the state `past`. */
export function lengthOf(item: Item, past?: Past): number {
  if (past === undefined) return item.deleted ? 0 : item.length;
  if (item.content instanceof requireYjs().ContentDeleted) return 0;
  return Math.max(0, Math.min(item.length, (past.get(item.id.client) ?? 0) - item.id.clock));
}

/** The Yjs item that holds a map key's value, now or in the state `past`. */
export function entryOf(type: SharedType, key: string, past?: Past): Item | undefined {
  let item = type._map.get(key) ?? null;
  if (past !== undefined) {
    while (item !== null && item.id.clock >= (past.get(item.id.client) ?? 0)) item = item.left;
  }
  return item !== null && lengthOf(item, past) > 0 ? item : undefined;
}

/** The value in a map entry's Yjs item, now or in the state `past`. */
export function valueOf(item: Item, past?: Past): Part {
  const length = lengthOf(item, past);
  return partsOf(item, [length - 1, length], past)[0]!;
}

export function partsOf(
  { content }: Item,
  [from, to]: readonly [number, number],
  past?: Past,
): readonly Part[] {
  const yjs = requireYjs();
  if (content instanceof yjs.ContentString)
    return [{ type: "string", value: content.str.slice(from, to) }];
  if (content instanceof yjs.ContentType) return [treeOf(content.type, past)];
  if (content instanceof yjs.ContentEmbed) return [{ type: "embed", value: content.embed }];
  if (content instanceof yjs.ContentFormat)
    return [{ type: "format", key: content.key, value: content.value }];
  return content
    .getContent()
    .slice(from, to)
    .map((value: unknown) => ({ type: "value", value }));
}

/** The nested shared type that a Yjs item holds, if any. */
export function nestedIn(item: Item | undefined): SharedType | undefined {
  return item?.content instanceof requireYjs().ContentType ? item.content.type : undefined;
}

export function isOfText({ content }: Item): boolean {
  const { ContentString, ContentFormat, ContentEmbed } = requireYjs();
  return (
    content instanceof ContentString ||
    content instanceof ContentFormat ||
    content instanceof ContentEmbed
  );
}

/**
 * The name of a shared type's class. For a root that is still untyped, it is inferred from content.
 */
export function typeNameOf(type: SharedType): TypeName {
  const yjs = requireYjs();
  const known = typeNames.find((name) => type instanceof yjs[name]);
  if (known !== undefined) return known;
  for (let item = type._start; item !== null; item = item.right) if (isOfText(item)) return "Text";
  return type._start === null ? "Map" : "Array";
}

/** Returns a document's root, giving it the class `type` if it is still untyped. */
export function rootOf(document: Doc, name: string, type: TypeName): SharedType {
  const yjs = requireYjs();
  const present = document.get(name, yjs.AbstractType);
  if (present.constructor !== yjs.AbstractType) return present;
  const root = document.get(name, yjs[type] as typeof AbstractType) as SharedType;
  // Typing a root makes Yjs forget that it has formatting, which position lookups would then skip.
  const isFormatted = "_hasFormatting" in present;
  return isFormatted ? Object.assign(root, { _hasFormatting: true, _searchMarker: null }) : root;
}

/** Deletes all content of a document. */
export function deleteAll(transaction: Transaction): void {
  for (const root of transaction.doc.share.values()) {
    for (let item = root._start; item !== null; item = item.right) item.delete(transaction);
    for (const item of root._map.values()) item.delete(transaction);
    root._searchMarker?.splice(0);
  }
}

/** Creates an empty Yjs shared type with the class and name of the given tree. */
export function shellOf({ type, name }: Tree): SharedType {
  const yjs = requireYjs();
  return (
    type === "XmlElement" || type === "XmlHook" ? new yjs[type](name) : new yjs[type]()
  ) as SharedType;
}

/**
 * Writes content into a Yjs document under one client id. It does not update the search markers in
 * which Yjs caches index positions.
 */
export class TreeWriter {
  readonly #transaction: Transaction;
  readonly #client: number;

  constructor(transaction: Transaction, client: number) {
    this.#transaction = transaction;
    this.#client = client;
  }

  fill(empty: SharedType, { entries, parts }: Tree): void {
    for (const [key, part] of entries) this.set(empty, key, part);
    this.insert(empty, null, parts);
  }

  set(parent: SharedType, key: string, part: Part): void {
    this.#write({ parent, key, left: parent._map.get(key) ?? null }, [part]);
  }

  /**
   * Inserts `parts` after an item. Returns the last item written, or `after` if there are no parts.
   */
  insert(parent: SharedType, after: Item | null, parts: readonly Part[]): Item | null {
    let left = after;
    for (let from = 0, to = 1; from < parts.length; from = to, to += 1) {
      const { type } = parts[from]!;
      while ((type === "string" || type === "value") && parts[to]?.type === type) to += 1;
      left = this.#write({ parent, key: null, left }, parts.slice(from, to));
    }
    return left;
  }

  #write(
    { parent, key, left }: { parent: SharedType; key: string | null; left: Item | null },
    run: readonly Part[],
  ): Item {
    const yjs = requireYjs();
    const id = yjs.createID(this.#client, yjs.getState(this.#transaction.doc.store, this.#client));
    const right = left?.right ?? null;
    const item = new yjs.Item(
      id,
      left,
      left?.lastId ?? null,
      right,
      right?.id ?? null,
      parent,
      key,
      // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- Yjs uses that class as an interface
      contentOf(run),
    );
    item.integrate(this.#transaction, 0);
    if (isTree(run[0]!)) this.fill(nestedIn(item)!, run[0]);
    return item;
  }
}

/** Builds the content of one Yjs item from a single part, or from several strings or values. */
function contentOf(run: readonly Part[]) {
  const yjs = requireYjs();
  const first = run[0]!;
  if (isTree(first)) return new yjs.ContentType(shellOf(first));
  if (first.type === "format") return new yjs.ContentFormat(first.key, first.value as object);
  if (first.type === "embed") return new yjs.ContentEmbed(first.value as object);
  const values = run.map((part) => (part as typeof first).value);
  return first.type === "string"
    ? new yjs.ContentString(values.join(""))
    : new yjs.ContentAny(values);
}
