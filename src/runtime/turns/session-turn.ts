/** The rules for turns that run in a session, or as a linearizable read. */
import type { SeenPosition } from "../../model/log-position.ts";
import type { Turn } from "./turn.ts";
import type { TurnServices } from "./turn-services.ts";

const nothingSeen: readonly SeenPosition[] = Object.freeze([]);

/**
 * Whether an answer without a commit needs proof that this node still led when the call arrived.
 * Linearizable reads do, and so do nested calls in a session, which do not know what the session
 * has seen.
 */
export function mustBeFresh({ request, operation }: Turn): boolean {
  const { readFrom, inSession, chain } = request.metadata;
  if (readFrom === "linearizable" && operation.isQuery) return true;
  return inSession && chain.length > 0;
}

/**
 * Called before a query whose answer is compared with those of other owners: notes the position of
 * the copy.
 */
export function noteStanding(turn: Turn, { store }: TurnServices): void {
  const { request, operation } = turn;
  if (operation.isQuery && request.metadata.readFrom === 1)
    turn.standing = store.standingOf(request.address);
}

/**
 * The log positions that a turn's answer reflects, for the caller's session. If the answer will be
 * compared with other owners', the list starts with the positions of its copy and its owner set.
 */
export function seenBy(turn: Turn, services: TurnServices): readonly SeenPosition[] {
  const { standing } = turn;
  if (standing === undefined) return seenInSession(turn, services);
  const { partition } = turn.request.address;
  return [
    { partition, mark: standing.shown },
    { partition, mark: standing.ownersSetAt },
    ...seenInSession(turn, services),
  ];
}

function seenInSession(turn: Turn, { store }: TurnServices): readonly SeenPosition[] {
  const { address, metadata } = turn.request;
  if (!metadata.inSession) return nothingSeen;
  const mark = store.logPositionOf(address);
  if (mark === undefined) return turn.seenByAsks;
  return [{ partition: address.partition, mark }, ...turn.seenByAsks];
}
