/**
 * Edits Yjs texts without splitting surrogate pairs. Yjs replaces the halves of a split pair, but
 * not on all replicas at the same time.
 */
import type { Text, Transaction } from "yjs";
import { requireYjs } from "../yjs.ts";

/** Inserts into a Yjs text. An index inside a surrogate pair moves to the start of the pair. */
export function insertText(text: Text, index: number, inserted: string): void {
  text.insert(edgeBefore(text, index), inserted.replace(/\p{Surrogate}/gu, "\u{fffd}"));
}

export function deleteText(text: Text, index: number, length: number): void {
  const from = edgeBefore(text, index);
  const to = isInPair(text, index + length) ? index + length + 1 : index + length;
  text.delete(from, to - from);
}

function edgeBefore(text: Text, index: number): number {
  return isInPair(text, index) ? index - 1 : index;
}

/** Whether `index` falls between the two halves of a surrogate pair. */
function isInPair(text: Text, index: number): boolean {
  if (index <= 0 || index >= text.length) return false;
  const yjs = requireYjs();
  const { item: id } = yjs.createRelativePositionFromTypeIndex(text, index);
  if (id === null || text.doc === null) return false;
  const { content, id: first } = yjs.getItem(text.doc.store, id);
  if (!(content instanceof yjs.ContentString)) return false;
  const code = content.str.charCodeAt(id.clock - first.clock);
  return code >= 0xdc00 && code <= 0xdfff;
}

/**
 * An `afterTransaction` listener that stops Yjs from deleting redundant formatting after an update.
 * Such deletions would not be replicated.
 */
export function keepFormatting(transaction: Transaction): void {
  transaction._needFormattingCleanup = false;
}
