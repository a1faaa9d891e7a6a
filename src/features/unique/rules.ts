/** The decisions that keep values unique. `README.md` explains why they are enough. */

/** What a claim key stores: the only key that may hold its value. */
export interface Pointer {
  /** The entity name of that key. */
  readonly candidate: string;
  /** Is new with every write, so that a verdict on an earlier pointer cannot be applied. */
  readonly ticket: string;
}

/** A request to point a claim key at a candidate. */
export interface Bid {
  readonly candidate: string;
  /** The ticket of a pointer whose candidate has since been found free of the value. */
  readonly replaces: string | null;
}

/** Returns the pointer that is in a bid's way, or `null` if the bid may be written. */
export function obstacleTo(bid: Bid, pointer: Pointer | null): Pointer | null {
  if (pointer === null || pointer.candidate === bid.candidate) return null;
  return pointer.ticket === bid.replaces ? null : pointer;
}

/** What a candidate's primary knows about it and one value. */
export interface Candidate {
  readonly storesClaim: boolean;
  readonly hasExpired: boolean;
  /** Whether its `onExpire`, which may renew it, has yet to run. */
  readonly awaitsOnExpire: boolean;
}

/** Only `free` lets a pointer go. An `expired` candidate becomes free by being deleted. */
export type Standing = "free" | "held" | "expiring" | "expired";

export function standingOf({ storesClaim, hasExpired, awaitsOnExpire }: Candidate): Standing {
  if (!storesClaim) return "free";
  if (!hasExpired) return "held";
  return awaitsOnExpire ? "expiring" : "expired";
}
