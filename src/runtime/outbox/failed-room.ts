/**
 * Failed work is never dropped. Instead, a key that has no more room for it refuses to add the work
 * that could fail alike. Operators are warned long before.
 */
import type { EntityName } from "../../model/ids.ts";
import { turnError } from "../turns/turn-failures.ts";
import type { Turn } from "../turns/turn.ts";

/** The room of one key for failed calls, failed tasks or waiting events, of which much is in use. */
export type FillingRoom = {
  readonly key: EntityName;
  /** The part of the room that is in use. From 1 on, the key refuses further work of this type. */
  readonly share: number;
} & (
  | { readonly type: "calls" | "events"; readonly targetFunction: string }
  | { readonly type: "tasks" }
);

/** Operators are told of a room once this share of it is in use. */
export const fillingShare = 1 / 4;

/** Returns the error for a turn that would add to a full room. */
export function noRoom(turn: Turn, why: string): Error {
  const error = turnError(turn, "overloaded", why, { retryAfterMs: 1_000 });
  return turn.passOnRefusedWrite(error);
}

/** @throws LatticeError `overloaded` if the failed calls of the turn's key to a function fill their room */
export function checkFailedRoom(turn: Turn, functionName: string): void {
  if (!turn.draft!.outbox.parked.isFullFor(functionName)) return;
  const what = `its failed calls to ${functionName} fill their room, so it makes no further ones`;
  throw noRoom(turn, `${what}: retry or discard them with \`latticework failed\``);
}
