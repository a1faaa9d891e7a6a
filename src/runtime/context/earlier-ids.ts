/**
 * Up to version 0.7.0, the `ctx.callId` of a nested call came from its position among the handler's calls.
 * Stored work whose journal says so keeps those ids, or an outside service would take its second run for
 * a new request.
 */
import { noPosition } from "../turns/ask-path.ts";
import type { Turn } from "../turns/turn.ts";

/** Whether the calls that a turn makes are named by their positions. */
export function hasEarlierIds(turn: Turn): boolean {
  const { askPath, journal } = turn;
  if (askPath !== undefined) return askPath.position !== noPosition;
  // Only a path that `nameOfPart` has made from a digest has an underscore.
  if (turn.isCalledPart) return !turn.request.metadata.path.includes("_");
  return journal?.hasEarlierIds === true;
}
