/**
 * Implements `ctx.callId`, an id that stays the same whenever a call is run again, on any node and
 * in any version. It is a hash of the call's identifying fields, so it can serve as an idempotency
 * key for outside services and reveals no key or principal. The hash is SHA-256, because callers
 * choose part of its input and must not be able to find collisions.
 */
import { sha256 } from "../../platform/node/sha256.ts";
import { isTriggerCaller } from "../outbox/outbox-caller.ts";
import { noPosition } from "../turns/ask-path.ts";
import { recordsAt } from "../turns/call-records.ts";
import type { Turn } from "../turns/turn.ts";

const idBytes = 16;

/**
 * Computes `ctx.callId`, which is the same in every run of a call. Queries and calls without a
 * caller id have none.
 */
export function stableCallId(turn: Turn): string | undefined {
  const { name, operation, request } = turn;
  const { trigger, metadata } = request;
  if (operation.isQuery || (trigger === undefined && metadata.caller === "")) return undefined;
  const { principal, caller, number } = metadata;
  const origin = trigger?.identity ?? ["call", principal, caller, number, pathInId(turn)];
  return idOf([name, operation.name, ...origin]);
}

/**
 * Returns the path that the ids of a call, and of the calls in its transaction, are made from. That is its
 * identity, unless it has a position (`earlier-ids.ts`) that no other ask of this key had in an earlier run.
 * Below a trigger, it always was its identity.
 */
export function pathInId(turn: Turn): string {
  const { askPath, draft, request } = turn;
  const { caller, number, path } = request.metadata;
  if (askPath === undefined) return path;
  if (askPath.position === noPosition) return shortIdOf(turn);
  if (number !== 0 && isTriggerCaller(caller)) return shortIdOf(turn);
  const records = draft === undefined ? [] : recordsAt(turn, draft.entity, askPath.position);
  const isTaken = records.some((record) => !record.startsWith(turn.identity));
  return isTaken ? shortIdOf(turn) : askPath.position;
}

/** Tells a call apart from the others below its root call, in 14 hexadecimal digits. */
export function shortIdOf({ name, identity }: Turn): string {
  return idOf([name, identity]).slice(0, 14);
}

/** Hashes the parts into an id of 32 hexadecimal digits. */
export function idOf(parts: readonly (string | number)[]): string {
  return sha256(JSON.stringify(parts)).slice(0, 2 * idBytes);
}
