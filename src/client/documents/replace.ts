/** Moves an editor from a compacted or deleted document to its replacement. */
import * as Y from "yjs";
import { patchesOf, type Patches } from "../../state/documents/patch.ts";
import { keepFormatting } from "../../state/documents/text.ts";
import { deleteAll } from "../../state/documents/tree.ts";
import type { LocalCopy } from "./local-copy.ts";

export function applyAll(doc: Y.Doc, updates: readonly Uint8Array[], origin?: unknown): void {
  if (updates.length > 0)
    Y.transact(doc, () => updates.forEach((update) => Y.applyUpdate(doc, update)), origin, false);
}

/**
 * Converts a copy's unsaved edits to patches for the replacement document.
 * @param vector the replacement's state vector, which reveals edits that arrived but were never
 *   acknowledged
 */
export function unsavedPatches({ saved, unsaved }: LocalCopy, vector: Uint8Array): Patches {
  const clocks = Y.decodeStateVector(vector);
  const arrivedCount =
    1 +
    unsaved.findLastIndex((update) => {
      const { to } = Y.parseUpdateMeta(update);
      return to.size > 0 && !isAhead(to, clocks);
    });
  const missing = unsaved.slice(arrivedCount);
  return missing.length === 0 ? [] : patchesAmong([...saved, ...unsaved], missing);
}

/**
 * Returns, as patches, the changes made by `some`, a subset of the updates in `all`. The state
 * before those changes is derived from their Yjs ids. Simply leaving out `some` would not work:
 * other updates may contain the same edits, because a node relays an edit before it is on disk and
 * may then lose it.
 */
function patchesAmong(all: readonly Uint8Array[], some: readonly Uint8Array[]): Patches {
  const document = new Y.Doc();
  document.on("afterTransaction", keepFormatting);
  const build = (transaction: Y.Transaction): void => {
    applyAll(document, all);
    for (const update of some) {
      Y.iterateDeletedStructs(transaction, Y.decodeUpdate(update).ds, (struct) => {
        if (struct instanceof Y.Item) struct.keep = true;
      });
    }
  };
  Y.transact(document, build, null, false);
  const past = Y.decodeStateVector(Y.encodeStateVector(document));
  for (const update of some.toReversed())
    for (const [client, clock] of Y.parseUpdateMeta(update).from) past.set(client, clock);
  return patchesOf({ document, past, roots: new Set(document.share.keys()) });
}

export function isAhead(
  clocks: ReadonlyMap<number, number>,
  others: ReadonlyMap<number, number>,
): boolean {
  return [...clocks].some(([client, clock]) => clock > (others.get(client) ?? 0));
}

/**
 * Empties a document but keeps its root types, so that editors stay bound to them. Observers see
 * everything being deleted. The deleted items are then purged, because later edits would otherwise
 * refer to them as neighbours.
 */
export function wipe(doc: Y.Doc, origin: unknown): void {
  try {
    Y.transact(doc, deleteAll, origin, false);
  } finally {
    doc.store.clients.clear();
    Object.assign(doc.store, { pendingStructs: null, pendingDs: null });
    for (const root of doc.share.values()) {
      Object.assign(root, { _start: null, _length: 0 });
      root._map.clear();
      root._searchMarker?.splice(0);
    }
  }
}
