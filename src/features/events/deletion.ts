/**
 * Keeps the events of a deleted or expired key from whoever takes its name. The feed outlives the key
 * for the sake of its followers, so it notes the time of the deletion, and readers start after that.
 */
import { hybridTimeToMs } from "../../model/time.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { isProven, type Cursor, type StartProofs } from "./cursor.ts";
import { relayFunction } from "./messages.ts";

/** Notes in the feed that a turn deletes its key, or replaces an expired one. It runs just before the commit. */
export function noteDeletion(turn: Turn): void {
  const draft = turn.draft!;
  const isOver = draft.isDeleted ? !draft.isReplaced : draft.hasExpired && draft.hasChanges;
  if (!isOver || turn.request.address.functionName === relayFunction) return;
  const { feed, hybridTime } = draft;
  if (feed.first === feed.next && !feed.hasUnplaced) return;
  // If the turn also creates the key again, its own events are those of the new key.
  feed.noteDeletion(draft.isDeleted && !draft.isRecreated ? hybridTime : hybridTime - 1);
}

/**
 * Returns the number of the first event that a reader may see. One that was reading before a deletion
 * may finish, if its cursor proves that.
 */
export function firstReadable(
  { draft, operation }: Turn,
  cursor: Cursor | undefined,
  starts?: StartProofs,
): number {
  const { entity, feed, hybridTime } = draft!;
  // `onExpire` and `onEnd` still see an expired key as it was.
  const hasExpired = operation.isQuery
    ? entity.hasExpired(hybridTimeToMs(hybridTime))
    : draft!.hasExpired;
  const first = hasExpired ? feed.next : feed.firstSince(feed.deletedAt + 1);
  if (cursor === undefined || first === feed.first) return first;
  // A reader that came before the first event may also be a former owner, so it must not find a new one's key.
  const isVacant = (hasExpired || entity.dead) && first === feed.next;
  const cameFirst =
    isVacant && cursor.number < feed.first && starts?.holds(entity.name, cursor) === true;
  return cameFirst || isProven(feed, cursor) ? feed.first : first;
}
