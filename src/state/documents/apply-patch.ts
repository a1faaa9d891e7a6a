/**
 * Makes the changes of a patch in a document that others may have changed. What was inserted gets in,
 * unless the type that held it is gone; what was removed goes where it is still as it was.
 */
import type { Array as SharedArray, Doc, Text, Transaction } from "yjs";
import { requireYjs } from "../yjs.ts";
import { cellsOf, fingerprintOf, isElement } from "./patch.ts";
import type { Cell, ListEdit, Patch, Patches, Place, RichEdit } from "./patch.ts";
import { placeEdit } from "./text-edit.ts";
import { deleteText, edgeBefore, insertText } from "./text.ts";
import { entryOf, isTree, nestedIn, rootOf, shellOf, TreeWriter, typeNameOf } from "./tree.ts";
import type { Part, SharedType } from "./tree.ts";
import { charactersOf, stringOf } from "./values.ts";

export function applyPatches(document: Doc, patches: Patches): void {
  document.transact((transaction) => {
    for (const [name, patch] of patches)
      apply(transaction, rootOf(document, name, patch.type), patch);
  });
}

function apply(transaction: Transaction, type: SharedType, patch: Patch): void {
  const writer = new TreeWriter(transaction, transaction.doc.clientID);
  const isLookedUp = patch.nested.length + patch.list.length > 0;
  const elements = isLookedUp ? cellsOf(type).filter(isElement) : [];
  // Taken first: the patch knows the elements as they were before it.
  const prints = elements.map((cell) => fingerprintOf(cell));
  for (const [at, inner] of patch.nested) {
    const nested =
      typeof at === "string" ? nestedIn(entryOf(type, at)) : sharedIn(elements[find(prints, at)]);
    if (nested !== undefined && typeNameOf(nested) === inner.type)
      apply(transaction, nested, inner);
  }
  for (const [key, part] of patch.entries) {
    if (part === null) entryOf(type, key)?.delete(transaction);
    else writer.set(type, key, part);
  }
  if (type instanceof requireYjs().Text) editText(writer, type, patch.text);
  else if ("insert" in type) editList(writer, type as SharedArray<unknown>, prints, patch.list);
}

function sharedIn(cell: Cell | undefined): SharedType | undefined {
  return cell?.content.type === "shared" ? cell.content.shared : undefined;
}

function editText(writer: TreeWriter, text: Text, edits: readonly RichEdit[]): void {
  // "+" for each character that earlier edits have inserted: a misplaced one must not touch these.
  let marks = "-".repeat(text.length);
  for (const edit of edits) {
    const { index, removed } = placeEdit(stringOf(text), edit);
    for (const [from, to] of removed) {
      if (marks.slice(from, to).includes("+")) continue;
      const start = edgeBefore(text, from);
      if (edit.format === undefined) deleteText(text, from, to - from);
      else text.format(from, to - from, edit.format);
      marks = marks.slice(0, start) + marks.slice(start + marks.length - text.length);
    }
    let at = edgeBefore(text, Math.min(index, text.length));
    while (marks[at] === "+") at += 1;
    insertRuns(writer, text, at, edit);
    marks = marks.slice(0, at) + "+".repeat(text.length - marks.length) + marks.slice(at);
  }
}

function insertRuns(writer: TreeWriter, text: Text, index: number, edit: RichEdit): void {
  let at = index;
  if (edit.runs === undefined) insertText(text, at, edit.inserted);
  for (const [part, attributes] of edit.runs ?? []) {
    const element = elementOf(part);
    if (part.type === "string") text.insert(at, part.value, { ...attributes });
    else text.insertEmbed(at, Object(element) as object, { ...attributes });
    if (isTree(part)) writer.fill(element as SharedType, part);
    at += charactersOf(part).length;
  }
}

function editList(
  writer: TreeWriter,
  list: SharedArray<unknown>,
  fingerprints: readonly number[],
  edits: readonly ListEdit[],
): void {
  let prints = [...fingerprints];
  for (const edit of edits) {
    let index = startOf(prints, edit);
    for (const print of edit.elements) {
      const at = nearest(prints, print, index);
      if (at < 0) continue;
      list.delete(at);
      prints.splice(at, 1);
      if (at < index) index -= 1;
    }
    const elements = edit.inserted.map(elementOf);
    list.insert(index, elements);
    edit.inserted.forEach((part, at) => {
      if (isTree(part)) writer.fill(elements[at] as SharedType, part);
    });
    prints = [...prints.slice(0, index), ...elements.map(() => NaN), ...prints.slice(index)];
  }
}

function elementOf(part: Part): unknown {
  if (isTree(part)) return shellOf(part);
  return typeof part.value === "bigint" ? null : (part.value ?? null);
}

/** Where a place begins now. */
function startOf(prints: readonly number[], { index, before, elements, after }: Place): number {
  if (before === null) return 0;
  const previous = nearest(prints, before, index - 1);
  if (previous >= 0) return previous + 1;
  const next = after === null ? prints.length : nearest(prints, after, index + elements.length);
  return next < 0 ? Math.min(index, prints.length) : Math.max(0, next - elements.length);
}

/** The element of a place: by its content, or by its neighbours if that has changed; else −1. */
function find(prints: readonly number[], place: Place): number {
  const start = startOf(prints, place);
  const same = nearest(prints, place.elements[0]!, start);
  if (same >= 0) return same;
  return prints[start] === place.after || prints[start] === place.before ? -1 : start;
}

function nearest(prints: readonly number[], print: number, near: number): number {
  for (let away = 0; away <= Math.max(near, prints.length); away += 1) {
    if (prints[near + away] === print) return near + away;
    if (prints[near - away] === print) return near - away;
  }
  return -1;
}
