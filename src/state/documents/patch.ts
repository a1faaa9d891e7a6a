/**
 * A patch describes changes to a document by content: what was inserted and removed, and what
 * surrounded it. Unlike a Yjs update, it contains no ids, so it still applies after the document
 * has been replaced by a fresh one (`apply-patch.ts`).
 */
import { hashText } from "../../model/hash-text.ts";
import { requireYjs } from "../yjs.ts";
import type { Step } from "./step.ts";
import { contextLength, type TextEdit } from "./text-edit.ts";
import {
  entryOf,
  isText,
  lengthOf,
  nestedIn,
  partsOf,
  treeOf,
  typeNameOf,
  valueOf,
  type Part,
  type Past,
  type SharedType,
  type TypeName,
} from "./tree.ts";
import { charactersOf, embedCharacter, plainOfPart, stringOf } from "./values.ts";

/** Patches to apply in order, each with the name of the document root that it changes. */
export type Patches = readonly (readonly [string, Patch])[];

export interface Patch {
  readonly type: TypeName;
  /** The patches of nested Yjs types, each with its map key or its position in the list. */
  readonly nested: readonly (readonly [string | ElementPlace, Patch])[];
  /** The changed map entries with their new values. `null` marks a deleted key. */
  readonly entries: readonly (readonly [string, Part | null])[];
  readonly text: readonly RichEdit[];
  readonly list: readonly ListEdit[];
}

export type Attributes = Readonly<Record<string, unknown>>;

export interface RichEdit extends TextEdit {
  /** The inserted pieces with their formatting. Absent if the insertion is plain text. */
  readonly runs?: readonly (readonly [Part, Attributes])[];
  /** If set, the edit applies this formatting to the text in `removed` instead of deleting it. */
  readonly format?: Attributes;
}

/**
 * A range of list elements, identified by their hashes and those of the two neighbours. A neighbour
 * is `null` at either end of the list.
 */
export interface Place {
  readonly index: number;
  readonly before: number | null;
  readonly elements: readonly number[];
  readonly after: number | null;
}

export interface ElementPlace extends Place {
  /**
   * Words that occur in this list element but not in its neighbours. They help to find the element
   * again after other edits.
   */
  readonly traits: readonly string[];
}

/** An edit that replaces a range of list elements with the `inserted` ones. */
export interface ListEdit extends Place {
  readonly inserted: readonly Part[];
  /**
   * For each element that the edit removes, the number of equal elements that remain in the list.
   * Absent in patches stored by older versions.
   */
  readonly twinCounts?: readonly number[];
}

/**
 * A piece of a Yjs text or list, marked as kept, inserted or removed. Nested types are read lazily.
 */
export interface Cell {
  readonly change: "kept" | "inserted" | "removed";
  readonly content: Part | { readonly type: "shared"; readonly shared: SharedType };
}

const traitsMax = 64;
export const noChanges = { nested: [], entries: [], text: [], list: [] } as const;

export function patchesOf(step: Pick<Step, "document" | "roots" | "past">): Patches {
  const { document, roots, past } = step;
  return [...roots].flatMap((name) => {
    const patch = patchOf(document.share.get(name), past);
    return patch === undefined ? [] : [[name, patch] as const];
  });
}

function patchOf(shared: SharedType | undefined, past: Past): Patch | undefined {
  if (shared === undefined) return undefined;
  const cells = cellsOf(shared, past);
  const nested = nestedPatches(cells, past);
  const entries: [string, Part | null][] = [];
  for (const key of shared._map.keys()) {
    const [was, is] = [entryOf(shared, key, past), entryOf(shared, key)];
    const patch = was === is ? patchOf(nestedIn(is), past) : undefined;
    if (patch !== undefined) nested.push([key, patch]);
    if (was !== is) entries.push([key, is === undefined ? null : valueOf(is)]);
  }
  const { text, list } = editsOf(shared, cells, past);
  const isChanged = nested.length + entries.length + text.length + list.length > 0;
  return isChanged ? { type: typeNameOf(shared), nested, entries, text, list } : undefined;
}

function editsOf(
  shared: SharedType,
  cells: readonly Cell[],
  past: Past,
): Pick<Patch, "text" | "list"> {
  if (cells.every(({ change }) => change === "kept")) return noChanges;
  if (!isText(typeNameOf(shared))) return { text: [], list: listEdits(cells, past) };
  return { text: textEdits(spansOf(cells), stringOf(shared, past), stringOf(shared)), list: [] };
}

export function cellsOf(type: SharedType, past?: Past): readonly Cell[] {
  const cells: Cell[] = [];
  for (let item = type._start; item !== null; item = item.right) {
    const [was, is] = [lengthOf(item, past), lengthOf(item)];
    const shared = nestedIn(item);
    const ranges = [
      [is > 0 ? "kept" : "removed", 0, was],
      ["inserted", was, is],
    ] as const;
    for (const [change, from, to] of ranges) {
      if (from >= to) continue;
      const contents = shared ? [{ type: "shared", shared } as const] : partsOf(item, [from, to]);
      for (const content of contents) cells.push({ change, content });
    }
  }
  return cells;
}

/**
 * Whether a piece of Yjs content is a list element or embedded object that already existed before
 * the change being described.
 */
export function isElement({ change, content: { type } }: Cell): boolean {
  return change !== "inserted" && type !== "string" && type !== "format";
}

function fingerprintOf(cell: Cell, past: Past): number {
  return hashText(jsonOf(cell, past));
}

export function jsonOf(cell: Cell | undefined, past?: Past): string {
  return cell === undefined ? "" : JSON.stringify(plainOfPart(partOf(cell, past)));
}

function traitsOf(elements: readonly Cell[], at: number, past: Past): readonly string[] {
  const wordsAt = (index: number): readonly string[] =>
    jsonOf(elements[index], past).match(/[\p{L}\p{N}]{1,8}/gu) ?? [];
  const common = new Set([...wordsAt(at - 1), ...wordsAt(at + 1)]);
  return [...new Set(wordsAt(at))].filter((word) => !common.has(word)).slice(0, traitsMax);
}

function partOf({ content }: Cell, past?: Past): Part {
  return content.type === "shared" ? treeOf(content.shared, past) : content;
}

function placeOf(cells: readonly Cell[], [from, to]: readonly [number, number], past: Past): Place {
  const print = (cell: Cell | undefined): number | null =>
    cell ? fingerprintOf(cell, past) : null;
  const elements = cells
    .slice(from, to)
    .filter(isElement)
    .map((cell) => fingerprintOf(cell, past));
  return { index: from, before: print(cells[from - 1]), elements, after: print(cells[to]) };
}

function nestedPatches(cells: readonly Cell[], past: Past): Patch["nested"][number][] {
  const elements = cells.filter(isElement);
  return elements.flatMap(({ change, content }, at) => {
    if (change !== "kept" || content.type !== "shared") return [];
    const patch = patchOf(content.shared, past);
    if (patch === undefined) return [];
    return [
      [
        { ...placeOf(elements, [at, at + 1], past), traits: traitsOf(elements, at, past) },
        patch,
      ] as const,
    ];
  });
}

function listEdits(cells: readonly Cell[], past: Past): readonly ListEdit[] {
  const edits: ListEdit[] = [];
  let removedCount = 0;
  let keptCounts: ReadonlyMap<number, number> | undefined;
  const twinCountOf = (print: number): number =>
    (keptCounts ??= keptCountsOf(cells, past)).get(print) ?? 0;
  for (const [from, to] of changedRanges(cells)) {
    const place = placeOf(cells, [from, to], past);
    const inserted = cells.slice(from, to).filter(({ change }) => change === "inserted");
    edits.push({
      ...place,
      index: from - removedCount,
      inserted: inserted.map((cell) => partOf(cell)),
      twinCounts: place.elements.map(twinCountOf),
    });
    removedCount += place.elements.length;
  }
  return edits;
}

/** Counts the list elements that a change keeps, by fingerprint. */
function keptCountsOf(cells: readonly Cell[], past: Past): ReadonlyMap<number, number> {
  const counts = new Map<number, number>();
  for (const cell of cells) {
    if (cell.change !== "kept") continue;
    const print = fingerprintOf(cell, past);
    counts.set(print, (counts.get(print) ?? 0) + 1);
  }
  return counts;
}

function* changedRanges(cells: readonly Cell[]): Generator<readonly [number, number]> {
  for (let from = 0, to = 0; from < cells.length; from = to += 1) {
    while (to < cells.length && cells[to]!.change !== "kept") to += 1;
    if (to > from) yield [from, to];
  }
}

/** A run of characters or an embed, with its position and formatting before and after a change. */
interface Span extends Cell {
  readonly length: number;
  readonly was: Position;
  readonly is: Position;
}

interface Position {
  readonly index: number;
  readonly attributes: Attributes;
}

function spansOf(cells: readonly Cell[]): readonly Span[] {
  const spans: Span[] = [];
  let was: Position = { index: 0, attributes: {} };
  let is = was;
  for (const { change, content } of cells) {
    const { length } = content.type === "shared" ? embedCharacter : charactersOf(content);
    const next = ({ index, attributes }: Position): Position => ({
      index: index + length,
      attributes:
        content.type === "format" ? { ...attributes, [content.key]: content.value } : attributes,
    });
    if (length > 0) spans.push({ change, content, length, was, is });
    if (change !== "inserted") was = next(was);
    if (change !== "removed") is = next(is);
  }
  return spans;
}

/**
 * The edits that turn `old` into `present`, from left to right. Each edit's left context comes from
 * the new text, and its right context from the old.
 */
function textEdits(spans: readonly Span[], old: string, present: string): readonly RichEdit[] {
  const editOf = (from: number, to: number): TextEdit => {
    const { was, is } = spans[from]!;
    const end = spans[to]?.was.index ?? old.length;
    return {
      index: is.index,
      removed: old.slice(was.index, end),
      inserted: present.slice(is.index, spans[to]?.is.index),
      before: withoutHalves(present.slice(Math.max(0, is.index - contextLength), is.index)),
      after: withoutHalves(old.slice(end, end + contextLength)),
    };
  };
  const ends = new Map(changedRanges(spans));
  return spans.flatMap(({ change, was, is }, at): readonly RichEdit[] => {
    const to = ends.get(at);
    if (to !== undefined) return [{ ...editOf(at, to), ...richRuns(spans.slice(at, to)) }];
    const format = change === "kept" ? differenceOf(was.attributes, is.attributes) : undefined;
    return format === undefined ? [] : [{ ...editOf(at, at + 1), inserted: "", format }];
  });
}

/** Removes unpaired surrogates, which would not survive encoding as UTF-8. */
function withoutHalves(context: string): string {
  return context.replace(/\p{Surrogate}/gu, "");
}

function richRuns(spans: readonly Span[]): Pick<RichEdit, "runs"> {
  const inserted = spans.filter(({ change }) => change === "inserted");
  const isPlain = ({ content, is }: Span): boolean =>
    content.type === "string" && Object.keys(is.attributes).length === 0;
  return inserted.every(isPlain)
    ? {}
    : { runs: inserted.map((span) => [partOf(span), span.is.attributes]) };
}

function differenceOf(was: Attributes, is: Attributes): Attributes | undefined {
  const changed = Object.keys({ ...was, ...is }).filter(
    (key) => JSON.stringify(was[key] ?? null) !== JSON.stringify(is[key] ?? null),
  );
  return changed.length === 0
    ? undefined
    : Object.fromEntries(changed.map((key) => [key, is[key] ?? null]));
}

/** Encodes patches inside a Yjs update, which can carry any value that a document can hold. */
export function encodePatches(patches: Patches): Uint8Array {
  const yjs = requireYjs();
  const carrier = new yjs.Doc({ guid: "" });
  carrier.clientID = 0;
  carrier.getArray().push([patches]);
  return yjs.encodeStateAsUpdate(carrier);
}

export function decodePatches(bytes: Uint8Array): Patches {
  const yjs = requireYjs();
  const carrier = new yjs.Doc({ guid: "" });
  yjs.applyUpdate(carrier, bytes);
  return carrier.getArray<Patches>().get(0);
}
