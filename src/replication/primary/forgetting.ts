/**
 * How a primary forgets calls that can no longer be retried, and entities that were deleted long
 * ago.
 */
import { noBytes } from "../../model/empty.ts";
import type { EntityName } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { PartitionState } from "../partition-state.ts";
import type { AnyEntity } from "../replicated-entity.ts";
import type { Slot } from "../copy/slot.ts";
import { limits } from "../timing.ts";

/** What a primary is to forget. */
export interface Forgetting {
  /** Entities that were deleted before it. */
  readonly deletedBefore: HybridTime;
  /** Calls that ended before it, in milliseconds of the cluster's time. */
  readonly endedBefore: number;
  /** Whether somebody works on this entity. */
  readonly isBusy: (name: EntityName) => boolean;
}

/** Forgets deleted entities, some at a time: one commit each. Costs one pass. */
export function reap(
  { leadership, copy, outlet }: PartitionState,
  { deletedBefore, isBusy }: Omit<Forgetting, "endedBefore">,
  now: number,
): void {
  if (leadership === undefined || copy === undefined) return;
  const { writer } = leadership;
  const old: EntityName[] = [];
  const countMax = Math.max(limits.reaped, copy.entityCount / 4);
  for (const [name, slot] of copy.slots()) {
    if (old.length >= countMax) break;
    const entity = deletedIn(slot, deletedBefore);
    if (entity === undefined || isBusy(name)) continue;
    if (entity.mayComeAgain(copy.calls.committed)) {
      copy.calls.isDue = true;
      continue;
    }
    leadership.usedUp = Math.max(leadership.usedUp, entity.sequenceOf(writer));
    old.push(name);
  }
  for (const entity of old) {
    leadership.commit({ entity, writer, sequence: 0, delta: noBytes, kind: "reap" }, now);
  }
  if (old.length > 0) outlet.emit({ type: "reaped", count: old.length });
}

function deletedIn(slot: Slot<AnyEntity>, before: HybridTime): AnyEntity | undefined {
  if (slot.pending > 0) return undefined;
  const { newest } = slot;
  return newest?.mayBeReaped(before) === true ? newest : undefined;
}

/** Moves the watermark if something waits for it. @param time to which */
export function forgetCalls({ leadership, copy }: PartitionState, time: number, now: number): void {
  if (leadership === undefined || copy === undefined) return;
  const { isDue, watermark } = copy.calls;
  if (isDue && time > watermark.time) leadership.moveWatermark({ ...watermark, time }, now);
}

/** See `Replica.extendDeliveryDeadline`. */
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
