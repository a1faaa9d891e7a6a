/**
 * A fresh document holds the present content without its history. Yjs keeps the position of every
 * deleted piece, because somebody may still insert text next to it; in a text that is edited for
 * long, these positions outgrow the text. Then the primary starts a fresh document as part of its
 * next commit (`../README.md`, "Documents").
 *
 * For every client of the old document, its update contains one deleted piece as long as everything
 * that client had written. So it is also an edit of the old document, which deletes the whole text
 * and inserts it again: owners that do not know fresh documents can apply it like any other update,
 * and copies that still have the old document can merge with it. The pieces also remember which client ids
 * are retired, and how much of each had arrived.
 */
import type { Doc } from "yjs";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { editorIdsEnd } from "../../model/documents.ts";
import type { WriterId } from "../../model/ids.ts";
import { treeOf, TreeWriter, type Past } from "./tree.ts";
import { bytesOf } from "./values.ts";
import { requireYjs } from "../yjs.ts";

/** History that is kept of a short text. */
export const historyBytesDefault = 24 * 1024;
/** The root type that contains the deleted pieces: fields of users never have an empty name. */
const pastName = "";
/** Ids of editors that are remembered beyond the fresh document that retires them. */
const retiredEditorsMax = 1_024;

export interface HistoryRule {
  /** History of a short text, in bytes, at which a fresh document is started. */
  readonly historyBytes: number;
  /** Editors may have the document open, so ordinary turns keep its history. */
  readonly hasEditors?: boolean;
}

/** A cache: by how much the bytes of a document exceeded its length when it was last weighed. */
const surplus = new WeakMap<Doc, number>();

/**
 * Whether a document of so many bytes has too much history for its texts. Owners let a section grow
 * by half before they drop deleted text, and a turn may rewrite the whole text, so up to three
 * times the size of the texts is normal.
 */
export function outweighs(bytes: number, document: Doc, historyBytes: number): boolean {
  const isMore = (contentBytes: number): boolean => bytes > 3 * contentBytes + historyBytes;
  // Known without reading the content.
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

/** @param writer of the commit that starts it; continues its numbering, so no id is used twice */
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

/** Whether this client has written in a document that this one has replaced. */
export function isRetired({ store, share }: Doc, client: number): boolean {
  const first = store.clients.get(client)?.[0];
  return first instanceof requireYjs().Item && first.parent === share.get(pastName);
}

/**
 * The clients of the document, with how much each has written. Of those that have only one deleted piece,
 * such as the retired ones, only editors are kept: one that comes back learns which of its edits arrived.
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
 * A V1 update with one deleted piece for each client. They are apart from all text, so that nothing
 * will ever refer to them as neighbours:
 *
 *     clients · for each: pieces (1) · client · from (0) · content (1: deleted) · parent (1: a root) ·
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
