/** Finds the keys of a document's maps that both sides of a split have set. Yjs keeps one value. */
import type { Doc, ID, Item } from "yjs";
import { nestedIn, type SharedType } from "../documents/tree.ts";
import type { Entity } from "../entity.ts";
import { loadedYjs, requireYjs } from "../yjs.ts";

/** The field of each conflict that applying a fork's update to the entity would cause. */
export function documentConflicts(entity: Entity, update: Uint8Array): readonly string[] {
  const yjs = loadedYjs();
  const document = yjs && entity.documentsIfAny?.read();
  if (yjs === undefined || document === undefined) return [];
  return yjs.decodeUpdate(update).structs.flatMap((struct) => {
    if (!(struct instanceof yjs.Item) || isKnown(document, struct.id)) return [];
    let type = contestedMap(document, struct);
    if (type === undefined) return [];
    while (type._item !== null) type = type._item.parent as SharedType;
    return yjs.findRootTypeKey(type);
  });
}

/** The map in which an item that is not integrated yet sets a key, if another has set it since. */
function contestedMap(
  document: Doc,
  { id, origin, parent, parentSub }: Item,
): SharedType | undefined {
  // A key's value names the value that it replaces, and only the first one names its map.
  if (origin !== null) {
    const replaced = origin.client === id.client ? undefined : itemAt(document, origin);
    const isTaken = replaced?.deleted === true && replaced.parentSub !== null;
    return isTaken && replaced.right !== null ? (replaced.parent as SharedType) : undefined;
  }
  if (parentSub === null) return undefined;
  const named = parent as unknown as string | ID;
  const map =
    typeof named === "string" ? document.share.get(named) : nestedIn(itemAt(document, named));
  return map?._map.has(parentSub) === true ? map : undefined;
}

function isKnown({ store }: Doc, { client, clock }: ID): boolean {
  return clock < requireYjs().getState(store, client);
}

function itemAt(document: Doc, id: ID): Item | undefined {
  const yjs = requireYjs();
  const struct: unknown = isKnown(document, id) ? yjs.getItem(document.store, id) : undefined;
  return struct instanceof yjs.Item ? struct : undefined;
}
