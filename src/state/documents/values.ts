/**
 * Converts between Yjs content and plain values. Editors can store things that are not a `Value`.
 */
import type { Doc } from "yjs";
import { utf8Length } from "../../codec/utf8.ts";
import { maxValueDepth, setProperty, type Value } from "../../model/value.ts";
import { valueBytes } from "../crdt/stored-value.ts";
import { requireYjs } from "../yjs.ts";
import { insertText } from "./text.ts";
import {
  isText,
  isTree,
  lengthOf,
  treeOf,
  type Part,
  type Past,
  type SharedType,
  type Tree,
  type TypeName,
} from "./tree.ts";

/** The placeholder for an embed in a plain string, so that indexes match those of the Yjs text. */
export const embedCharacter = "\u{fffc}";
/** The maximum encoded overhead of a Yjs item: two ids and a header. */
const itemBytes = 24;

/** The plain value of a document's root. A missing root gives the empty value of `type`. */
export function plainOfRoot(root: SharedType | undefined, type: TypeName, past?: Past): Value {
  if (root === undefined) return plainOfPart({ type, name: "", entries: [], parts: [] });
  return isText(type) ? stringOf(root, past) : plainOfPart({ ...treeOf(root, past), type });
}

export function stringOf(text: SharedType, past?: Past): string {
  const { ContentString } = requireYjs();
  let string = "";
  for (let item = text._start; item !== null; item = item.right) {
    const length = item.countable ? lengthOf(item, past) : 0;
    if (length === 0) continue;
    const { content } = item;
    string +=
      content instanceof ContentString
        ? content.str.slice(0, length)
        : embedCharacter.repeat(length);
  }
  return string;
}

/**
 * Converts document content to a plain value without formatting. Unsupported or too deeply nested
 * content becomes `null`.
 */
export function plainOfPart(part: Part, depth = 0): Value {
  if (!isTree(part)) return fromStored(part.value, depth);
  if (isText(part.type)) return part.parts.map(charactersOf).join("");
  if (depth > maxValueDepth) return null;
  const children = (below: number): Value => part.parts.map((one) => plainOfPart(one, below));
  const entries = (below: number): Value =>
    Object.fromEntries(part.entries.map(([key, one]) => [key, plainOfPart(one, below)]));
  if (part.type === "Map" || part.type === "XmlHook") return entries(depth + 1);
  if (part.type !== "XmlElement") return children(depth + 1);
  return { name: part.name, attributes: entries(depth + 2), children: children(depth + 2) };
}

export function charactersOf(part: Part): string {
  if (part.type === "string") return part.value;
  return part.type === "format" ? "" : embedCharacter;
}

/** Converts an element of a Yjs map or array to a plain value. */
export function plainOfElement(element: unknown): Value {
  const isShared = element instanceof requireYjs().AbstractType;
  return isShared ? plainOfPart(treeOf(element)) : fromStored(element, 0);
}

/** Whether a string, an array or an object is empty. */
export function isEmpty(plain: Value): boolean {
  return (typeof plain === "string" ? plain : Object.keys(plain as object)).length === 0;
}

/**
 * Adds a plain value to the document's root type `name`: a string is appended to a text, an array
 * to an array, and an object's entries are set in a map.
 */
export function appendPlain(document: Doc, name: string, plain: Value): void {
  if (typeof plain === "string")
    insertText(document.getText(name), document.getText(name).length, plain);
  else if (Array.isArray(plain)) document.getArray(name).push(plain.map(toStored));
  else {
    for (const [key, value] of Object.entries(plain as Readonly<Record<string, Value>>)) {
      document.getMap(name).set(key, toShared(value));
    }
  }
}

/** Converts objects and arrays to Yjs maps and arrays, whose elements merge individually. */
export function toShared(value: Value): unknown {
  const yjs = requireYjs();
  if (!isContainer(value)) return toStored(value);
  if (!Array.isArray(value))
    return new yjs.Map(Object.entries(value).map(([key, one]) => [key, toShared(one)]));
  // `Array.from` of Yjs spreads its items, which overflows the stack if they are many.
  const array = new yjs.Array<unknown>();
  for (const one of value as readonly Value[]) array.push([toShared(one)]);
  return array;
}

/**
 * Copies a value for Yjs to store atomically. Escapes `__proto__` keys, which Yjs would misread.
 */
export function toStored(value: Value): Value {
  if (!isContainer(value)) return value instanceof Uint8Array ? new Uint8Array(value) : value;
  if (Array.isArray(value)) return value.map(toStored);
  const entries = Object.entries(value);
  return Object.fromEntries(
    entries.map(([key, one]) => [key.replace(/^__proto__~*$/, "$&~"), toStored(one)]),
  );
}

function fromStored(stored: unknown, depth: number): Value {
  if (typeof stored !== "object" || stored === null) return scalarOf(stored);
  if (stored instanceof Uint8Array) return new Uint8Array(stored);
  if (depth > maxValueDepth) return null;
  if (Array.isArray(stored)) return stored.map((one) => fromStored(one, depth + 1));
  const record: Record<string, Value> = {};
  for (const [key, one] of Object.entries(stored)) {
    if (one !== undefined)
      setProperty(record, key.replace(/^(__proto__~*)~$/, "$1"), fromStored(one, depth + 1));
  }
  return record;
}

function scalarOf(stored: unknown): Value {
  const isValue =
    typeof stored === "string" || typeof stored === "boolean" || Number.isFinite(stored);
  return isValue ? (stored as Value) : null;
}

function isContainer(value: Value): value is Exclude<Value & object, Uint8Array> {
  return typeof value === "object" && value !== null && !(value instanceof Uint8Array);
}

/** The encoded size of a tree without edit history: exact for plain text, otherwise estimated. */
export function bytesOf({ name, entries, parts }: Tree): number {
  let bytes = name.length;
  for (const [key, part] of entries) bytes += itemBytes + utf8Length(key) + bytesOfPart(part);
  for (const part of parts) bytes += bytesOfPart(part);
  return bytes;
}

function bytesOfPart(part: Part): number {
  if (isTree(part)) return itemBytes + bytesOf(part);
  if (part.type === "string") return utf8Length(part.value);
  const bytes = valueBytes(fromStored(part.value, 0));
  if (part.type === "value") return bytes;
  return itemBytes + bytes + (part.type === "format" ? part.key.length : 0);
}
