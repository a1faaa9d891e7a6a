/**
 * The running suspicions, at most one per member: who accused whom, and when the verdict is due. A
 * timeout starts long and shrinks as others independently suspect the same member, because a single
 * accuser may itself be at fault. This is Lifeguard (Dadgar et al. 2018, §4.2) with memberlist's
 * formula, for c confirmations out of k wanted:
 *
 *     max(least, longest − (longest − least) × log(c + 1) / log(k + 1))
 */
import type { NodeId } from "../../model/ids.ts";
import { probeIntervalMs } from "./probe-timing.ts";

/**
 * The shortest suspicion timeout, in probe intervals. Above 10 members it is multiplied by log10 n,
 * as gossip takes longer. Raising it tolerates longer stalls, but detects silent failures later.
 */
const leastFactor = 4;
/** An unconfirmed suspicion lasts this many times the shortest suspicion timeout. */
const longestFactor = 6;
/** How many other members must confirm a suspicion for its timeout to shrink to the minimum. */
const confirmationsWanted = 2;

interface Suspicion {
  readonly startedAt: number;
  readonly leastMs: number;
  /**
   * How many confirmations shrink the suspicion timeout to its minimum; 0 if the cluster is too
   * small to give them.
   */
  readonly needed: number;
  /**
   * The nodes that suspect the member: the original accuser, then up to `needed` that confirmed the
   * suspicion.
   */
  readonly accusers: NodeId[];
  dueAt: number;
}

export class Suspicions {
  readonly #running = new Map<NodeId, Suspicion>();

  /** Starts the suspicion timeout of a member, or restarts it for a later incarnation. */
  start(node: NodeId, accuser: NodeId, memberCount: number, now: number): void {
    const leastMs = leastFactor * Math.max(1, Math.log10(memberCount)) * probeIntervalMs;
    const needed = memberCount - 2 < confirmationsWanted ? 0 : confirmationsWanted;
    const suspicion = { startedAt: now, leastMs, needed, accusers: [accuser], dueAt: Infinity };
    suspicion.dueAt = dueAt(suspicion);
    this.#running.set(node, suspicion);
  }

  /**
   * Counts a confirmation of a suspicion. Returns true if it shortens the timeout and should be
   * gossiped.
   */
  confirm(node: NodeId, accuser: NodeId): boolean {
    const suspicion = this.#running.get(node);
    if (suspicion === undefined) return false;
    const { accusers, needed } = suspicion;
    if (accusers.length > needed || accusers.includes(accuser)) return false;
    accusers.push(accuser);
    suspicion.dueAt = dueAt(suspicion);
    return true;
  }

  clear(node: NodeId): void {
    this.#running.delete(node);
  }

  get nextDueAt(): number {
    let next = Infinity;
    for (const { dueAt } of this.#running.values()) next = Math.min(next, dueAt);
    return next;
  }

  /**
   * Returns the members that are suspected of having failed and did not refute that in time. Each
   * is returned again until `clear` is called for it.
   */
  due(now: number): readonly NodeId[] {
    const nodes: NodeId[] = [];
    for (const [node, { dueAt }] of this.#running) if (dueAt <= now) nodes.push(node);
    return nodes;
  }
}

function dueAt({ startedAt, leastMs, needed, accusers }: Suspicion): number {
  if (needed === 0) return startedAt + leastMs;
  const longestMs = leastMs * longestFactor;
  const shrunkMs = ((longestMs - leastMs) * Math.log(accusers.length)) / Math.log(needed + 1);
  return startedAt + Math.max(leastMs, longestMs - shrunkMs);
}
