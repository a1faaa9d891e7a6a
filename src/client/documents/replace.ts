/** Moves an editor from a document that is no more to the present one. */
import * as Y from "yjs";
import { patchesOf, type Patches } from "../../state/documents/patch.ts";
import { Step } from "../../state/documents/step.ts";
import { keepFormatting } from "../../state/documents/text.ts";
import { deleteAll } from "../../state/documents/tree.ts";
import type { LocalCopy } from "./local-copy.ts";

export function applyAll(doc: Y.Doc, updates: readonly Uint8Array[], origin?: unknown): void {
  if (updates.length > 0)
    Y.transact(doc, () => updates.forEach((update) => Y.applyUpdate(doc, update)), origin, false);
}

/** @param vector of the present document, which says what had arrived although no answer did */
export function unsavedPatches({ saved, unsaved }: LocalCopy, vector: Uint8Array): Patches {
  const clocks = Y.decodeStateVector(vector);
  const arrivedCount =
    1 +
    unsaved.findLastIndex((update) => {
      const { to } = Y.parseUpdateMeta(update);
      return to.size > 0 && !isAhead(to, clocks);
    });
  if (arrivedCount === unsaved.length) return [];
  const old = new Y.Doc();
  old.on("afterTransaction", keepFormatting);
  applyAll(old, [...saved, ...unsaved.slice(0, arrivedCount)]);
  const step = new Step(old);
  applyAll(old, unsaved.slice(arrivedCount));
  return patchesOf(step);
}

export function isAhead(
  clocks: ReadonlyMap<number, number>,
  others: ReadonlyMap<number, number>,
): boolean {
  return [...clocks].some(([client, clock]) => clock > (others.get(client) ?? 0));
}

/**
 * Makes a document as good as new, with the same roots, so that editors stay bound to them. Observers see
 * that all is deleted; then the deleted items go too, or later edits would name them as neighbours.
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
