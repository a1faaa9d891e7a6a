/** Decides which calls and searches of a turn belong to a transaction, and makes a handler a root for the first. */
import type { ReadFrom } from "../../model/acks.ts";
import { LatticeError } from "../../model/error.ts";
import type { RegisteredFunction } from "../registry/registry.ts";
import { nothing } from "../turns/turn-failures.ts";
import type { Turn } from "../turns/turn.ts";

/** Whether a read of a function takes locks. If so, the turn is then a part of a transaction. */
export function locksRead(
  turn: Turn,
  { settings }: RegisteredFunction,
  readFrom: ReadFrom | undefined,
): boolean {
  if (settings.autonomous || readFrom === "primary" || readFrom === "any") return false;
  return joins(turn);
}

/**
 * Whether a call of a handler belongs to a transaction. If so, the turn is then a part of that.
 * @throws LatticeError `unavailable` if the call would have to, but the turn's work has no majority
 */
export function locksCall(
  turn: Turn,
  { settings, isStateless, operations }: RegisteredFunction,
  operation: string,
): boolean {
  if (settings.autonomous) return false;
  if (joins(turn)) return true;
  // A handler without state is like a client, unless a fork has called it.
  if (turn.isStateless && !turn.isNested) return false;
  if (isStateless && operations.get(operation)?.isTransaction !== true) return false;
  const why = "no majority of the owners is reachable, which a call of another handler needs";
  throw turn.letPass(new LatticeError("unavailable", `${why}; ${nothing}, try again later`));
}

function joins(turn: Turn): boolean {
  if (turn.part !== undefined) return true;
  const { isQuery, isInternal } = turn.operation;
  if (isQuery || isInternal || turn.isStateless || turn.draft!.isFork) return false;
  turn.promote();
  return true;
}
