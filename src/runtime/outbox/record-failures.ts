/**
 * Stores sends that failed permanently. A refusal with `ctx.fail` is an answer, and only the latest
 * are kept. Any other failure is an accident, which tends to hit every call until the code is fixed,
 * so those sends are parked in a much larger store.
 */
import type { LatticeError } from "../../model/error.ts";
import type { Draft } from "../../state/draft.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { ClusterFormat } from "../cluster/cluster-format.ts";
import { isDeliberate } from "../turns/deliberate-refusal.ts";

export type FormatGate = Pick<ClusterFormat, "current" | "require">;

/** Takes failed sends out of delivery, and counts the parked ones that they push out. */
export function recordFailures(
  draft: Draft,
  failed: readonly { readonly entry: OutboxEntry; readonly error: LatticeError }[],
  format: FormatGate,
): void {
  if (failed.length === 0) return;
  if (format.current < 10) {
    for (const { entry, error } of failed) draft.failSent(entry, error);
    return;
  }
  const { pending, parked } = draft.outbox;
  const fresh = failed.filter(({ entry }) => pending.has(entry));
  const refusals = fresh.filter(({ error }) => isDeliberate(error));
  const accidents = fresh.filter(({ error }) => !isDeliberate(error));
  const evicted = parked.evictedBy(accidents.map(({ entry }) => entry));
  const lostCount = evicted.length;
  if (accidents.length > 0) format.require(10, "keeping failed sends");
  for (const { entry, error } of refusals) draft.failSent(entry, error);
  for (const { entry, error } of accidents) draft.parkSent(entry, error);
  draft.confirmSent(evicted);
  if (lostCount > 0) draft.noteLosses({ ...parked.losses, total: parked.losses.total + lostCount });
}
