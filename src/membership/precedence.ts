/**
 * Which of two statements about a member wins. SWIM's table (alive(i) beats anything with a lower
 * incarnation; suspect(i) beats alive(≤ i); dead(i) beats both(≤ i)) is the same as one total
 * order: by boot, then refutations, then status. That is why merging in any order, any number of
 * times, ends in the same view. `left` is a death that the member announced itself, and final for
 * that boot. So is `gone`, declared by an operator, which no refutation can override.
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
