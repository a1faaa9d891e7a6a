/**
 * Up to version 0.7.0, the `ctx.callId` of a nested call came from its position among the handler's calls.
 * A call that such a version may have begun keeps those ids, or an outside service would take its second
 * run for a new request. Nothing records who has begun a call, so this goes by the time of the upgrade.
 */
import { noPosition } from "../turns/ask-path.ts";
import { endsAheadMsMax } from "../turns/retention.ts";
import { clusterMs, type TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";

/** Whether the calls that a turn makes are named by their positions. */
export function hasEarlierIds(turn: Turn, services: TurnServices): boolean {
  const { askPath, journal } = turn;
  if (askPath !== undefined) return askPath.position !== noPosition;
  // Only a path that `nameOfPart` has made from a digest has an underscore.
  if (turn.isCalledPart) return !turn.request.metadata.path.includes("_");
  return journal?.hasEarlierIds === true || mayBeOld(turn, services);
}

function mayBeOld(turn: Turn, services: TurnServices): boolean {
  const { journal } = turn;
  const { number, outbox, endsAt } = turn.request.metadata;
  const upgradedAt = services.upgrade?.endedAt ?? -Infinity;
  if (upgradedAt === -Infinity) return false;
  // Every attempt of a client's call has the same end.
  if (number !== 0 && !outbox) return endsAt <= upgradedAt + endsAheadMsMax;
  const now = clusterMs(services);
  if (now > upgradedAt + Math.max(endsAheadMsMax, endsAt - now)) return false;
  // Other work may run again at any time, so its journal remembers. A trigger's callees never had such ids.
  if (journal !== undefined && turn.request.trigger === undefined) {
    journal.hasEarlierIds = true;
    journal.needsNote();
  }
  return true;
}
