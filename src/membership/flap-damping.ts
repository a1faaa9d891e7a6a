/**
 * Flap damping: a node that keeps crashing gets no partitions for a while after a restart.
 * Otherwise each restart would copy data to it, and each crash would move that data away again.
 *
 *   crash ─▶ started again: restarts + 1 ─▶ restarts < restartsMin: placed at once
 *                                         └▶ else damped ── dampedMs ──▶ placed ── memoryMs ──▶ restarts 0
 *
 * Nodes that disagree about who is placed (gets partitions) would hand partitions back and forth.
 * So the member itself announces whether it is damped, in its usual membership updates.
 *
 * A new process does not know its own restart count. Nodes that remember its predecessor work out
 * the count, send it to the new process, and use it until that process announces one. The process
 * adopts the highest count that it hears in its first seconds.
 */
import type { MemberUpdate } from "../wire/membership-messages.ts";
import { isFinal, restartsMax, type Member } from "./member.ts";

/**
 * A new process learns from other members how often its node has restarted. It accepts their counts
 * for this long after its first contact with a member.
 */
const learnMs = 2_000;

const minuteMs = 60_000;
/**
 * How long crashes are remembered. A restart adds to a node's count of consecutive crashes if its
 * previous process died within this time. The count returns to 0 after this much uptime. Raising
 * the value makes rarer crashes count as a series.
 */
const memoryMs = 10 * minuteMs;
const dampedMsMax = 10 * minuteMs;

/**
 * When, and for how long, a node that keeps crashing gets no partitions. Simulations set their own
 * rules, so that damping starts and ends within a run.
 */
export interface DampingRules {
  /**
   * After this many consecutive crashes, a member is damped: it gets no partitions for a while.
   * Raising it allows more needless copying of data; lowering it damps more nodes that only had bad
   * luck. A value above `restartsMax` disables damping.
   */
  readonly restartsMin: number;
  /**
   * How long a crashing member first goes without partitions. The time doubles with each further
   * restart, up to ten minutes. Raising it leaves the member's load to the others for longer.
   */
  readonly firstMs: number;
}

export const dampingRules: DampingRules = { restartsMin: 3, firstMs: minuteMs };

/** A member's count of recent restarts, and whether it gets no partitions because of them. */
export type DampingState = Pick<Member, "restarts" | "damped">;

/**
 * How long a node gets no partitions after this number of recent restarts; 0 if it is not damped.
 */
export function dampedMs(restarts: number, { restartsMin, firstMs }: DampingRules): number {
  if (restarts < restartsMin) return 0;
  return Math.min(dampedMsMax, firstMs * 2 ** (restarts - restartsMin));
}

/**
 * Returns the count of consecutive restarts for the process that succeeds `ended`. It is 0 if
 * `ended` died long ago, or if the restart was intended: the node had left, was leaving, or was
 * removed by an operator.
 */
export function restartsAfter(
  ended: Pick<Member, "status" | "leaving" | "statusAt" | "restarts">,
  now: number,
): number {
  const { status, leaving, statusAt, restarts } = ended;
  // A boot that is still recorded as alive or suspect has only just ended.
  const isForgotten = status === "dead" && now - statusAt >= memoryMs;
  if (leaving || isFinal(status) || isForgotten) return 0;
  return Math.min(restartsMax, restarts + 1);
}

export function sameDamping(a: DampingState, b: DampingState): boolean {
  return a.restarts === b.restarts && a.damped === b.damped;
}

/**
 * Tracks this node's restart count, and whether it is damped (gets no partitions because it keeps
 * crashing). Also estimates both for restarted members that have not announced theirs yet.
 */
export class FlapDamping {
  readonly #rules: DampingRules;
  readonly #startedAt: number;
  #learnsUntil = Infinity;
  #restarts = 0;

  constructor(rules: DampingRules, startedAt: number) {
    this.#rules = rules;
    this.#startedAt = startedAt;
  }

  /**
   * Notes contact with a member. The first contact starts the time limit for learning this node's
   * restart count.
   */
  meet(now: number): void {
    this.#learnsUntil = Math.min(this.#learnsUntil, now + learnMs);
  }

  /** Adopts another member's count of this node's restarts, if it is higher and arrives in time. */
  learn(restarts: number, now: number): void {
    if (now <= this.#learnsUntil) this.#restarts = Math.max(this.#restarts, restarts);
  }

  at(now: number): DampingState {
    const upMs = now - this.#startedAt;
    const restarts = upMs >= memoryMs ? 0 : this.#restarts;
    return { restarts, damped: upMs < dampedMs(restarts, this.#rules) };
  }

  /** When the given damping state expires and a new one must be announced; Infinity for never. */
  dueAt({ restarts, damped }: DampingState): number {
    if (restarts === 0) return Infinity;
    const endsAfterMs = damped ? Math.min(dampedMs(restarts, this.#rules), memoryMs) : memoryMs;
    return this.#startedAt + endsAfterMs;
  }

  /**
   * Fills in this node's estimate of the restart count and damping, if the update is about a
   * restarted member that has not announced its own yet.
   */
  counted(statement: MemberUpdate, known: Member | undefined, now: number): MemberUpdate {
    const isFirst =
      known !== undefined && statement.boot > known.boot && statement.refutations === 0;
    const restarts = isFirst ? restartsAfter(known, now) : 0;
    if (restarts <= statement.restarts) return statement;
    return { ...statement, restarts, damped: dampedMs(restarts, this.#rules) > 0 };
  }
}
