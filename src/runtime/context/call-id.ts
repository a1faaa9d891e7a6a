/**
 * Implements `ctx.callId`, an id that stays the same whenever a call is run again, on any node and
 * in any version. It is a hash of the call's identifying fields, so it can serve as an idempotency
 * key for outside services and reveals no key or principal. The hash is SHA-256, because callers
 * choose part of its input and must not be able to find collisions.
 */
import { sha256 } from "../../platform/node/sha256.ts";
import type { Turn } from "../turns/turn.ts";

const idBytes = 16;

/**
 * Computes `ctx.callId`, which is the same in every run of a call. Queries and calls without a
 * caller id have none.
 */
export function stableCallId({ name, operation, request }: Turn): string | undefined {
  const { trigger, metadata } = request;
  if (operation.isQuery || (trigger === undefined && metadata.caller === "")) return undefined;
  const { principal, caller, number, path } = metadata;
  const origin = trigger?.identity ?? ["call", principal, caller, number, path];
  return idOf([name, operation.name, ...origin]);
}

/** Hashes the parts into an id of 32 hexadecimal digits. */
export function idOf(parts: readonly (string | number)[]): string {
  return sha256(JSON.stringify(parts)).slice(0, 2 * idBytes);
}
