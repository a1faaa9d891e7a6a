/**
 * How a primary forgets calls that can no longer be retried, and entities that were deleted long
 * ago.
 */
import { noBytes } from "../../model/empty.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { PartitionState } from "../partition-state.ts";
import type { AnyEntity } from "../replicated-entity.ts";
import type { Copy } from "../copy/copy.ts";
import type { Slot } from "../keys/slot.ts";
import { limits } from "../timing.ts";

/** The cutoffs for a primary's periodic cleanup of deleted entities and call records. */
export interface Forgetting {
  /** Entities that were deleted before this time may be removed permanently. */
  readonly deletedBefore: HybridTime;
  /** Calls that expired before this cluster time, in milliseconds, may be forgotten. */
  readonly endedBefore: number;
  /** Whether the entity is in use, so that cleanup must skip it. */
  readonly isBusy: (name: EntityName) => boolean;
}

/** Permanently removes a limited number of deleted entities, with one commit each. */
export function reap(
  { leadership, copy, effects }: PartitionState,
  { deletedBefore, isBusy }: Omit<Forgetting, "endedBefore">,
  now: number,
): void {
  if (leadership === undefined || copy === undefined) return;
  const { writer } = leadership;
  const old: EntityName[] = [];
  const countMax = Math.min(limits.sliceKeys, Math.max(limits.reaped, copy.keys.size / 4));
  // A partition that has fallen idle would keep the notes that have ended, and their entities.
  leadership.changeNotes(undefined, now);
  const noted = copy.notes.bySubject;
  const woken = wakeDeleted(copy, deletedBefore, countMax);
  for (const [name, slot] of new Map([...copy.keys.loadCatalog().awake.ended(), ...woken])) {
    if (old.length >= countMax) break;
    const entity = deletedIn(slot, deletedBefore);
    if (entity === undefined || isBusy(name) || noted.has(name)) continue;
    if (entity.mayComeAgain(copy.calls.committed)) {
      copy.calls.isAwaited = true;
      continue;
    }
    leadership.usedUp = Math.max(leadership.usedUp, entity.sequenceOf(writer));
    old.push(name);
  }
  for (const entity of old) {
    leadership.commit({ entity, writer, sequence: 0, delta: noBytes, kind: "reap" }, now);
  }
  if (old.length > 0) effects.emit({ type: "reaped", count: old.length });
}

/** Wakes and returns a limited number of the packed and cold entities that can be reaped now. */
function wakeDeleted(copy: Copy, before: HybridTime, countMax: number) {
  const woken = new Map<EntityName, Slot<AnyEntity>>();
  for (const [name, { hashFrom }] of copy.keys.loadCatalog().reapable(before)) {
    if (hashFrom > copy.calls.committed) copy.calls.isAwaited = true;
    else if (woken.size < countMax) woken.set(name, copy.keys.load(name)!);
    else break;
  }
  return woken;
}

function deletedIn(slot: Slot<AnyEntity>, before: HybridTime): AnyEntity | undefined {
  if (slot.pending > 0) return undefined;
  const { newest } = slot;
  return newest?.mayBeReaped(before) === true ? newest : undefined;
}

/**
 * Advances the watermark, the expiry cutoff for calls, to `time` if that lets deduplication records
 * or deleted entities be forgotten.
 */
export function forgetCalls({ leadership, copy }: PartitionState, time: number, now: number): void {
  if (leadership === undefined || copy === undefined) return;
  const { isDue, watermark } = copy.calls;
  if (isDue && time > watermark.time) leadership.moveWatermark({ ...watermark, time }, now);
}

/**
 * Appends a later deadline for outbox deliveries to the stream, if this process serves as the
 * primary.
 */
export function extendDeliveryDeadline(
  { leadership, copy }: PartitionState,
  deliveryDeadline: number,
  now: number,
): void {
  if (
    leadership?.isServing !== true ||
    copy === undefined ||
    deliveryDeadline <= copy.calls.watermark.deliveryDeadline
  )
    return;
  leadership.moveWatermark({ ...copy.calls.watermark, deliveryDeadline }, now);
}
