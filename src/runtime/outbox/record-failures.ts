/**
 * Stores sends that failed permanently. A refusal with `ctx.fail` is an answer, and only the latest
 * are kept; the others are counted, but need no operator. Any other failure is an accident, which
 * tends to hit every call until the code is fixed, so those sends are parked in a much larger store.
 * A send that was parked once is parked again even if it is refused, so that redelivering a backlog
 * cannot destroy it.
 */
import type { LatticeError } from "../../model/error.ts";
import type { Draft } from "../../state/draft.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import type { SendId, SendRequest } from "../../state/envelope/send.ts";
import { isDeliberate } from "../turns/deliberate-refusal.ts";

interface Failure {
  readonly entry: OutboxEntry;
  readonly error: LatticeError;
}

function isRoutine({ entry, error }: Failure): boolean {
  return isDeliberate(error) && entry.wasParked !== true;
}

/** Takes failed sends out of delivery, and counts those that they push out. */
export function recordFailures(draft: Draft, failed: readonly Failure[]): void {
  if (failed.length === 0) return;
  const { pending } = draft.outbox;
  const fresh = failed.filter(({ entry }) => pending.has(entry));
  const refusals = fresh.filter(isRoutine);
  const accidents = fresh.filter((failure) => !isRoutine(failure));
  for (const { entry, error } of refusals) draft.failSent(entry, error);
  for (const { entry, error } of accidents) draft.parkSent(entry, error, isDeliberate(error));
  makeRoomFor(
    draft,
    accidents.map(({ entry }) => entry),
    refusals.length,
  );
}

/** Parks a call that has failed outside the outbox, without delivering it. */
export function parkCall(draft: Draft, call: SendRequest, error: LatticeError): SendId {
  const id = draft.parkUnsent(call, error);
  makeRoomFor(draft, [call]);
  return id;
}

function makeRoomFor(draft: Draft, added: readonly SendRequest[], refusalCount = 0): void {
  const { parked, failures } = draft.outbox;
  const evicted = parked.evictedBy(added);
  draft.confirmSent(evicted);
  const routineCount = failures.countEvictedBy(refusalCount);
  if (evicted.length + routineCount === 0) return;
  const { total, acknowledged } = parked.losses;
  draft.noteLosses({
    total: total + evicted.length + routineCount,
    acknowledged: acknowledged + routineCount,
  });
}
