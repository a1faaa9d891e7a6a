/**
 * A fresh document holds the current content without its history. Yjs keeps the position of every
 * deleted piece, because an editor may still insert text next to it. After long editing, these
 * positions outgrow the text, and the primary starts a fresh document as part of its next commit
 * (`../README.md`, "Documents").
 *
 * For every client of the old document, the fresh document's update contains one deleted piece as
 * long as everything that client had written. So it is also an edit of the old document, which
 * deletes the whole text and inserts it again: owners that do not know fresh documents can apply it
 * like any other update, and copies that still have the old document can merge with it. The pieces
 * also record which client ids are retired, and how much of each had arrived.
 */
import type { Doc } from "yjs";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { editorIdsEnd } from "../../model/documents.ts";
import type { WriterId } from "../../model/ids.ts";
import { treeOf, TreeWriter, type Past } from "./tree.ts";
import { bytesOf } from "./values.ts";
import { requireYjs } from "../yjs.ts";

/** The default amount of edit history that a document may keep however short its content is. */
export const historyBytesDefault = 24 * 1024;
/** The name of the Yjs root that stands in for discarded history. No user's field has this name. */
const pastName = "";
/**
 * When a document is rebuilt without its edit history, it remembers the Yjs client ids of at most
 * this many past editors.
 */
const retiredEditorsMax = 1_024;

export interface HistoryRule {
  /**
   * The allowance for edit history, in bytes. A document's history is discarded once the stored
   * document is larger than three times its content plus this allowance.
   */
  readonly historyBytes: number;
  /**
   * Whether editing clients may have the document open. If so, commits normally keep its edit
   * history, which those clients' edits refer to.
   */
  readonly hasEditors?: boolean;
  /** If given, the commit keeps the history, and this is called when it should have discarded it. */
  readonly postpone?: (() => void) | undefined;
}

/**
 * For each document, the last measured difference between its content size in bytes and its Yjs
 * length. Adding it to the current length gives a cheap estimate of the content size.
 */
const surplus = new WeakMap<Doc, number>();

/**
 * Whether a document whose stored size is `bytes` has too much edit history for its content. Up to
 * three times the content's size is normal: rewriting the whole text doubles the stored size, and
 * replicas let it grow by half before they drop deleted text.
 */
export function outweighs(bytes: number, document: Doc, historyBytes: number): boolean {
  const isMore = (contentBytes: number): boolean => bytes > 3 * contentBytes + historyBytes;
  // Try a cheap estimate first: lengths are known without reading the content.
  let length = 0;
  for (const root of document.share.values()) length += root._length;
  if (!isMore(length + (surplus.get(document) ?? 0))) return false;
  const contentBytes = contentBytesOf(document);
  surplus.set(document, contentBytes - length);
  return isMore(contentBytes);
}

export function contentBytesOf(document: Doc | undefined, past?: Past): number {
  let bytes = 0;
  for (const root of document?.share.values() ?? []) bytes += bytesOf(treeOf(root, past));
  return bytes;
}

/**
 * Encodes a Yjs document that has the content of `old` but none of its history.
 * @param writer the committing writer, whose Yjs clock continues so that no id is used twice
 */
export function freshDocument(old: Doc, writer: WriterId, hasEditors: boolean): Uint8Array {
  const yjs = requireYjs();
  const document = new yjs.Doc({ guid: old.guid });
  yjs.applyUpdate(document, deletedPieces(clientsOf(old, writer, hasEditors)));
  document.transact((transaction) => {
    const trees = new TreeWriter(transaction, writer);
    for (const [name, root] of old.share)
      trees.fill(document.get(name, yjs.AbstractType), treeOf(root));
  });
  return yjs.encodeStateAsUpdate(document);
}

/** Whether a Yjs client id was used before the document was rebuilt without its edit history. */
export function isRetired({ store, share }: Doc, client: number): boolean {
  const first = store.clients.get(client)?.[0];
  return first instanceof requireYjs().Item && first.parent === share.get(pastName);
}

/**
 * Returns the Yjs client ids and clocks to keep when a document is rebuilt without its history. A
 * client of which only a single deleted item remains is dropped, unless it is `writer` or an
 * editor. A reconnecting editor needs its clock to learn which of its edits arrived.
 */
function clientsOf(
  { store }: Doc,
  writer: WriterId,
  hasEditors: boolean,
): readonly (readonly [number, number])[] {
  const clients: [number, number][] = [];
  let room = hasEditors ? retiredEditorsMax : 0;
  for (const [client, pieces] of store.clients) {
    const last = pieces[pieces.length - 1]!;
    const hasWritten = client === writer || pieces.length > 1 || !last.deleted;
    if (hasWritten || (client < editorIdsEnd && room-- > 0))
      clients.push([client, last.id.clock + last.length]);
  }
  return clients;
}

/**
 * Encodes a Yjs V1 update with one deleted item for each (client id, length) pair. The items are
 * under a separate root, so that no text will ever refer to them as neighbours:
 *
 *     clients · for each: items (1) · client · from (0) · content (1: deleted) · parent (1: a root) ·
 *       name · length · deletes (0)
 */
function deletedPieces(clients: readonly (readonly [number, number])[]): Uint8Array {
  const writer = new ByteWriter();
  writer.varint(clients.length);
  for (const [client, length] of clients) {
    for (const number of [1, client, 0, 1, 1]) writer.varint(number);
    writer.string(pastName);
    writer.varint(length);
  }
  writer.varint(0);
  return writer.take();
}
