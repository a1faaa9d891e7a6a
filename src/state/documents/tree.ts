/**
 * What a shared type of Yjs holds, as data without ids, and the way back. It works on Yjs's items, which
 * all types have in common: so a copy keeps formatting, attributes and nested types, and nobody has to
 * know what a root is, which a document does not say.
 */
import type { AbstractType, Doc, findRootTypeKey, Item, Transaction } from "yjs";
import { requireYjs } from "../yjs.ts";

/** Any of them. */
export type SharedType = Parameters<typeof findRootTypeKey>[0];

/** Subclasses first. */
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
  /** Of an element or a hook. */
  readonly name: string;
  /** Of a map, or attributes; by key. */
  readonly entries: readonly (readonly [string, Part])[];
  readonly parts: readonly Part[];
}

export type Part =
  | Tree
  | { readonly type: "string"; readonly value: string }
  | { readonly type: "value" | "embed"; readonly value: unknown }
  | { readonly type: "format"; readonly key: string; readonly value: unknown };

/**
 * A state vector that names a past state. That state can be read for as long as all that was deleted
 * before it has been collected, and nothing since (`step.ts`).
 */
export type Past = ReadonlyMap<number, number>;

export function isTree(part: Part): part is Tree {
  return "parts" in part;
}

export function isText(type: TypeName): boolean {
  return type === "Text" || type === "XmlText";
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

/** How much of an item is visible, or was: always its beginning. */
export function lengthOf(item: Item, past?: Past): number {
  if (past === undefined) return item.deleted ? 0 : item.length;
  if (item.content instanceof requireYjs().ContentDeleted) return 0;
  return Math.max(0, Math.min(item.length, (past.get(item.id.client) ?? 0) - item.id.clock));
}

/** The item that holds the value of a key, or held it. */
export function entryOf(type: SharedType, key: string, past?: Past): Item | undefined {
  let item = type._map.get(key) ?? null;
  if (past !== undefined) {
    while (item !== null && item.id.clock >= (past.get(item.id.client) ?? 0)) item = item.left;
  }
  return item !== null && lengthOf(item, past) > 0 ? item : undefined;
}

/** Of what `entryOf` has found. */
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

/** The type that an item holds, if it holds one. */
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

/** A root that nobody has asked for by its type is told by its content. */
export function typeNameOf(type: SharedType): TypeName {
  const yjs = requireYjs();
  const known = typeNames.find((name) => type instanceof yjs[name]);
  if (known !== undefined) return known;
  for (let item = type._start; item !== null; item = item.right) if (isOfText(item)) return "Text";
  return type._start === null ? "Map" : "Array";
}

/** A root as this type, unless it has one. */
export function rootOf(document: Doc, name: string, type: TypeName): SharedType {
  const yjs = requireYjs();
  const present = document.get(name, yjs.AbstractType);
  if (present.constructor !== yjs.AbstractType) return present;
  const root = document.get(name, yjs[type] as typeof AbstractType) as SharedType;
  // Yjs forgets that it has formatting, and would then skip it when it looks for a position.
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

/** An empty type like this one. */
export function shellOf({ type, name }: Tree): SharedType {
  const yjs = requireYjs();
  return (
    type === "XmlElement" || type === "XmlHook" ? new yjs[type](name) : new yjs[type]()
  ) as SharedType;
}

/** Writes parts as items of one client. Yjs's cached positions are not updated. */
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

  /** @returns the last item written, or `after` */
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

/** @param run one part, or several strings or values */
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
