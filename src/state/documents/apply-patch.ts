/**
 * Applies a patch to a document that may have changed since the patch was made. Insertions are kept
 * unless their containing type is gone. Removals apply only to content that is unchanged.
 */
import type { Array as SharedArray, Doc, Text, Transaction } from "yjs";
import { hashText } from "../../model/hash-text.ts";
import { requireYjs } from "../yjs.ts";
import {
  cellsOf,
  isElement,
  jsonOf,
  type Cell,
  type ElementPlace,
  type ListEdit,
  type Patch,
  type Patches,
  type Place,
  type RichEdit,
} from "./patch.ts";
import { cutsPair, placeEdit } from "./text-edit.ts";
import {
  entryOf,
  isTree,
  nestedIn,
  rootOf,
  shellOf,
  TreeWriter,
  typeNameOf,
  type Part,
  type SharedType,
} from "./tree.ts";
import { charactersOf, stringOf } from "./values.ts";

export function applyPatches(document: Doc, patches: Patches): void {
  document.transact((transaction) => {
    for (const [name, patch] of patches)
      apply(transaction, rootOf(document, name, patch.type), patch);
  });
}

/** Creates the maps, lists and texts that patches change and that are missing from their maps. */
export function createContainers(document: Doc, patches: Patches): void {
  document.transact((transaction) => {
    const writer = new TreeWriter(transaction, document.clientID);
    const createIn = (parent: SharedType | undefined, { nested }: Patch): void => {
      for (const [key, inner] of nested) {
        if (parent === undefined || typeof key !== "string") continue;
        if (entryOf(parent, key) === undefined)
          writer.set(parent, key, { type: inner.type, name: "", entries: [], parts: [] });
        createIn(nestedIn(entryOf(parent, key)), inner);
      }
    };
    for (const [name, patch] of patches) createIn(rootOf(document, name, patch.type), patch);
  });
}

function apply(transaction: Transaction, type: SharedType, patch: Patch): void {
  const writer = new TreeWriter(transaction, transaction.doc.clientID);
  const isLookedUp = patch.nested.length + patch.list.length > 0;
  const elements = isLookedUp ? cellsOf(type).filter(isElement) : [];
  // Fingerprint the elements first, because the patch refers to them as they were before it.
  const jsons = elements.map((cell) => jsonOf(cell));
  const prints = jsons.map(hashText);
  for (const [at, inner] of patch.nested) {
    const nested =
      typeof at === "string"
        ? nestedIn(entryOf(type, at))
        : sharedIn(elements[find(prints, jsons, at)]);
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
  let string = stringOf(text);
  // "+" marks the characters that earlier edits inserted, which a misplaced edit must not touch.
  let marks = "-".repeat(string.length);
  const note = (from: number, to: number, inserted: string): void => {
    string = string.slice(0, from) + inserted + string.slice(to);
    marks = marks.slice(0, from) + "+".repeat(inserted.length) + marks.slice(to);
  };
  const edgeOf = (at: number): number =>
    cutsPair(string, at) ? at - 1 : Math.min(at, string.length);
  for (const edit of edits) {
    const { index, removed } = placeEdit(string, edit);
    for (const range of removed) {
      const [from, to] = [edgeOf(range[0]), edgeOf(range[1])];
      if (marks.slice(from, to).includes("+")) continue;
      if (edit.format === undefined) {
        text.delete(from, to - from);
        note(from, to, "");
      } else text.format(from, to - from, edit.format);
    }
    let at = edgeOf(index);
    while (marks[at] === "+") at += 1;
    insertRuns(writer, text, at, edit);
    note(at, at, edit.inserted);
  }
}

function insertRuns(writer: TreeWriter, text: Text, index: number, edit: RichEdit): void {
  let at = index;
  if (edit.runs === undefined) text.insert(at, edit.inserted);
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
    for (const [nth, print] of edit.elements.entries()) {
      const at = nearest(prints, print, index);
      if (at < 0 || hasGone(prints, index, edit, nth)) continue;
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

/**
 * Whether the `nth` element that a list edit removes is already gone from the list. If so, any
 * equal element still in the list is a different one, and must not be removed in its place.
 * @param index the current start of the edited range
 */
function hasGone(prints: readonly number[], index: number, edit: ListEdit, nth: number): boolean {
  const { before, elements, after, twinCounts } = edit;
  const [print, twinCount] = [elements[nth], twinCounts?.[nth] ?? 0];
  if (twinCount === 0) return false;
  const found = prints[index] ?? null;
  if (found !== print && found === after) return true;
  if (found === print && print !== before && print !== after) return false;
  // The position is ambiguous, so count the equal elements.
  return prints.filter((other) => other === print).length <= twinCount;
}

function elementOf(part: Part): unknown {
  if (isTree(part)) return shellOf(part);
  return typeof part.value === "bigint" ? null : (part.value ?? null);
}

/** Finds the current start of a range of list elements, by its neighbours' fingerprints. */
function startOf(prints: readonly number[], { index, before, elements, after }: Place): number {
  if (before === null) return 0;
  const previous = nearest(prints, before, index - 1);
  if (previous >= 0) return previous + 1;
  const next = after === null ? prints.length : nearest(prints, after, index + elements.length);
  return next < 0 ? Math.min(index, prints.length) : Math.max(0, next - elements.length);
}

/**
 * The current index of the element that `place` describes: an exact match, or else the most similar
 * element between its old neighbours. Returns −1 if none fits.
 */
function find(prints: readonly number[], jsons: readonly string[], place: ElementPlace): number {
  const { index, before, after, traits } = place;
  const start = startOf(prints, place);
  const same = nearest(prints, place.elements[0]!, start);
  if (same >= 0) return same;
  const from = before === null ? 0 : nearest(prints, before, index - 1) + 1;
  const next = after === null ? -1 : prints.indexOf(after, from);
  const candidates = jsons.slice(from, next < 0 ? undefined : next).map((json, at) => ({
    at: from + at,
    score: traits.filter((word) => json.includes(word)).length,
  }));
  const [best, second] = candidates.sort(
    (a, b) => b.score - a.score || Math.abs(a.at - start) - Math.abs(b.at - start),
  );
  return best !== undefined && (second === undefined || best.score >= traits.length / 3)
    ? best.at
    : -1;
}

function nearest(prints: readonly number[], print: number, near: number): number {
  for (let away = 0; away <= Math.max(near, prints.length); away += 1) {
    if (prints[near + away] === print) return near + away;
    if (prints[near - away] === print) return near - away;
  }
  return -1;
}
