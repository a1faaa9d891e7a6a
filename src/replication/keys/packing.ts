/** Chooses the awake entities of a copy that are packed. This only saves memory. */
import type { EntityName } from "../../model/ids.ts";
import type { ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";
import type { Aging } from "./awake-slots.ts";
import type { Slot } from "./slot.ts";
import type { KeyStore } from "./key-store.ts";

/** The parties that may hold on to an awake entity. */
export interface Users {
  readonly isBusy: (name: EntityName) => boolean;
  /** Makes a primary keep one object for the entity's newest and committed state (`Tips`). */
  readonly unite: (name: EntityName) => void;
}

/** Packs some of the entities that have not been used since they last aged, and returns how many. */
export function packIdle<E extends ReplicatedEntity<E>>(
  slots: KeyStore<E>,
  users: Users,
  aging: Aging,
): number {
  const { awake } = slots;
  const before = awake.size;
  const countMin =
    before - Math.min(limits.passivatedMax, Math.max(limits.passivated, slots.size / 8));
  const bytesMin = awake.bytes - limits.passivatedBytes;
  for (const [name, slot] of awake.endRound(aging)) {
    if (awake.size <= countMin || awake.bytes <= bytesMin) break;
    if (release(name, slot, users)) slots.pack(name, slot);
  }
  slots.tidy();
  return before - awake.size;
}

/** Packs one entity unless it has to stay awake, and returns how many bytes that freed. */
export function putBack<E extends ReplicatedEntity<E>>(
  slots: KeyStore<E>,
  name: EntityName,
  users: Users,
): number {
  const slot = slots.peek(name);
  if (slot === undefined || !release(name, slot, users)) return 0;
  const { heapBytes } = slot;
  slots.pack(name, slot);
  slots.compact();
  return heapBytes;
}

/** Packs the least recently used entities until `bytes` are freed, and returns how many were. */
export function packLeastUsed<E extends ReplicatedEntity<E>>(
  slots: KeyStore<E>,
  bytes: number,
  users?: Users,
): number {
  const { awake } = slots;
  const before = awake.bytes;
  if (bytes <= 0) return 0;
  for (const [name, slot] of awake.leastUsed()) {
    if (release(name, slot, users)) slots.pack(name, slot);
    if (before - awake.bytes >= bytes) break;
  }
  slots.compact();
  return before - awake.bytes;
}

/** Prepares an entity for packing. Returns false if it has to stay awake. */
function release<E extends ReplicatedEntity<E>>(
  name: EntityName,
  slot: Slot<E>,
  users?: Users,
): boolean {
  if (slot.pending > 0 || slot.committed?.mayBePacked !== true) return false;
  if (slot.tip?.mayBePacked === false || users?.isBusy(name) === true) return false;
  users?.unite(name);
  return true;
}
