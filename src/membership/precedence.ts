/**
 * Decides which of two updates about a member wins. In SWIM, for incarnation i, alive(i) beats
 * anything with a lower incarnation, suspect(i) beats alive(≤ i), and dead(i) beats both(≤ i).
 * These rules amount to one total order: by boot id, then refutation count, then status. Merging
 * updates in any order, any number of times, therefore gives the same view.
 *
 * Two statuses are final for a process: `left`, which the member announces itself, and `gone`,
 * which an operator declares and no refutation can override.
 */
import type { BootId } from "../model/ids.ts";
import type { MemberStatus } from "../wire/membership-messages.ts";

/**
 * The cap on a member's refutation count. A node that refutes every second reaches it after 34
 * years.
 */
export const refutationsMax = 2 ** 30;

interface Incarnation {
  readonly boot: BootId;
  readonly refutations: number;
}

export interface Claim extends Incarnation {
  readonly status: MemberStatus;
}

const rank: Readonly<Record<MemberStatus, number>> = {
  alive: 0,
  suspect: 1,
  dead: 2,
  left: 3,
  gone: 4,
};

/** Negative, zero or positive as `a` is an earlier, the same or a later incarnation than `b`. */
export function compareIncarnations(a: Incarnation, b: Incarnation): number {
  return a.boot !== b.boot ? a.boot - b.boot : a.refutations - b.refutations;
}

/**
 * Compares two claims about a member by incarnation, then status. Positive if `a` overrides `b`,
 * zero if they are equal.
 */
export function comparePrecedence(a: Claim, b: Claim): number {
  return compareIncarnations(a, b) || rank[a.status] - rank[b.status];
}
