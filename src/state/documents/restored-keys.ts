/**
 * Makes an editor's deletion of a map key also delete a value that the node restored there. When
 * the node rejects an editor's write to a key, it writes the old value again. If the editor deletes
 * the key before learning of that, the deletion covers only its own write, so Yjs would keep the
 * restored value.
 */
import type { Doc, ID, Item } from "yjs";
import { restoringIdsEnd } from "../../model/documents.ts";
import { requireYjs } from "../yjs.ts";

/**
 * When the node refuses an editor's write to a map key, it restores the old value. If the already
 * applied `update` deletes such a write, this deletes the restored value too, so that the key is
 * really gone.
 * @param isOfNodes whether a Yjs client id belongs to the cluster's nodes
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
  // An update that also writes may set the key again, or relay the restored value.
  if (structs.length > 0) return;
  const meant = restored.filter(({ origin: refused }) => {
    if (refused === null || !yjs.isDeleted(ds, refused)) return false;
    // A syncing editor lists everything ever deleted, including the write before the refused one.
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

/**
 * The id of the previous write to the same map key, which Yjs may have joined into the same item.
 */
function writeBefore({ store }: Doc, write: ID): ID | null {
  const yjs = requireYjs();
  const item = yjs.getItem(store, write);
  return write.clock > item.id.clock ? yjs.createID(write.client, write.clock - 1) : item.origin;
}
