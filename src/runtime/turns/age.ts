/**
 * The age of a chain of calls: when its root call was first made, and that call's id to break ties.
 * In a conflict the younger chain gives way (Rosenkrantz, Stearns, Lewis 1978). The age is kept over
 * retries, so that every chain eventually becomes the oldest.
 */
import { hash53 } from "../../codec/hash53.ts";
import type { CallName } from "../../model/call-metadata.ts";
import type { HybridTime } from "../../model/time.ts";

export interface Age {
  /** When the root call was first made, or 0 if the chain has no age yet. */
  readonly ageTime: HybridTime;
  readonly ageId: string;
}

/** A longer caller id could exceed the 256 bytes that an `ageId` may take between nodes. */
const callerLengthMax = 64;

/** The `ageId` of a root call that has a caller id, which may hold a key or be an idempotency key. */
export function ageIdOf({ caller, number }: CallName): string {
  return `${caller.length > callerLengthMax ? hash53(caller) : caller}:${number}`;
}

/** Whether `a` began after `b`. Two calls of one chain have the same age: neither is younger. */
export function isYounger(a: Age, b: Age): boolean {
  if (a.ageTime !== b.ageTime) return a.ageTime > b.ageTime;
  return a.ageId > b.ageId;
}
