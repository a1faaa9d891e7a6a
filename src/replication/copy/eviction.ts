/** Frees a copy's memory by packing its entities and writing them to its journal. */
import type { StoredEntity } from "../keys/cold.ts";
import type { Aging } from "../keys/awake-slots.ts";
import { packIdle, packLeastUsed, type Users } from "../keys/packing.ts";
import type { Folding, WriteBack } from "../keys/write-back.ts";
import type { AnyEntity } from "../replicated-entity.ts";
import type { Copy } from "./copy.ts";

/**
 * Packs some of the entities that have not been used since they last aged, and returns how many. It
 * also frees a slice of the expired call records and of the room between packed entities.
 */
export function passivate(copy: Copy, users: Users, aging: Aging = "all"): number {
  return copy.withoutTail((store, history) => {
    copy.calls.expire(store.sliceKeys, store);
    const count = packIdle(store.loadCatalog(), users, aging);
    history.dropCommitsOfCold();
    return count;
  });
}

/** Packs the least recently used entities until `bytes` are freed, and returns how many were. */
export function pack(copy: Copy, bytes: number, users?: Users): number {
  return copy.withoutTail((store) => packLeastUsed(store, bytes, users));
}

/**
 * Evicts the oldest packed entities until they add up to `bytes`, and returns their size. Those
 * that the log does not hold yet are written to the journal, and leave memory once that is synced.
 */
export function evict(copy: Copy, bytes: number): number {
  return write(copy, (from, out) => from.evict(bytes, out));
}

/** Frees the commits of changed entities by writing about `bytes` of new images. Returns their size. */
export function fold(copy: Copy, bytes: number, which: Folding): number {
  return write(copy, (from, out) => from.loadFolded(bytes, which, out));
}

/** Writes about `bytes` of images that shorten the next start, and returns their size. */
export function checkpoint(copy: Copy, bytes: number): number {
  return write(copy, (from, out) => from.loadCheckpoint(bytes, out));
}

function write(
  copy: Copy,
  choose: (from: WriteBack<AnyEntity>, out: StoredEntity[]) => number,
): number {
  const { coldJournal: journal, committed } = copy;
  // An image that is being written gives its entities places, which saves writing them again.
  if (journal === undefined || journal.hasUnsyncedNews === true) return 0;
  const entities: StoredEntity[] = [];
  const doneBytes = choose(copy.store.loadCatalog().writeBack, entities);
  if (entities.length > 0) journal.write({ type: "evicted", committed, entities });
  copy.history.dropCommitsOfCold();
  return doneBytes;
}
