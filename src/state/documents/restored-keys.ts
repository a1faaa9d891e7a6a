/**
 * When an editor's write to a key is refused, the node writes the old value again. An editor that deletes
 * the key before it has heard of that names only its own write, so Yjs would keep the restored value.
 */
import type { Doc, ID, Item } from "yjs";
import { restoringIdsEnd } from "../../model/documents.ts";
import { requireYjs } from "../yjs.ts";

/**
 * Deletes the restored values of the keys that an update, which has been applied, meant to delete.
 * @param isOfNodes whether nodes write under this client id
 */
export function deleteRestored(
  document: Doc,
  update: Uint8Array,
  isOfNodes: (client: number) => boolean,
): void {
  const yjs = requireYjs();
  const restored = restoredIn(document, isOfNodes);
  if (restored.length === 0) return;
  const { structs, ds } = yjs.decodeUpdate(update);
  // More than a delete: it may set the key again, or pass the restored value on.
  if (structs.length > 0) return;
  const meant = restored.filter(({ origin: refused }) => {
    if (refused === null || !yjs.isDeleted(ds, refused)) return false;
    // An editor that syncs lists all that was ever deleted, and so the write before that one too.
    const before = writeBefore(document, refused);
    return before !== null && !yjs.isDeleted(ds, before);
  });
  if (meant.length === 0) return;
  document.transact((transaction) => {
    for (const item of meant) item.delete(transaction);
  });
}

function restoredIn({ store }: Doc, isOfNodes: (client: number) => boolean): readonly Item[] {
  const yjs = requireYjs();
  const items: Item[] = [];
  for (const [client, structs] of store.clients) {
    if (client >= restoringIdsEnd || !isOfNodes(client)) continue;
    for (const one of structs)
      if (one instanceof yjs.Item && !one.deleted && one.parentSub !== null) items.push(one);
  }
  return items;
}

/** Yjs joins successive writes of one client into one item. */
function writeBefore({ store }: Doc, write: ID): ID | null {
  const yjs = requireYjs();
  const item = yjs.getItem(store, write);
  return write.clock > item.id.clock ? yjs.createID(write.client, write.clock - 1) : item.origin;
}
