/**
 * The running suspicions: who accused whom, and when the verdict is due. At most one a member. Each
 * starts long and shrinks as others independently suspect the same member, because a single accuser
 * may itself be at fault. Lifeguard (Dadgar et al. 2018, §4.2) with memberlist's formula, where c
 * others have confirmed it and k are wanted:
 *
 *     longest − (longest − least) × log(c + 1) / log(k + 1),   at least the least
 */
import type { NodeId } from "../../model/ids.ts";
import { probeIntervalMs } from "./pace.ts";

/**
 * The least suspicion lasts so many probe intervals, times log10 n above 10 members, as gossip takes
 * longer to reach everybody. A node that stalls for less is never declared dead; a silent loss takes
 * that much longer to be known.
 */
const leastFactor = 4;
/** The suspicion of a single accuser lasts so much longer than the least. */
const longestFactor = 6;
/** More would ask for more agreement before a verdict. */
const confirmationsWanted = 2;

interface Suspicion {
  readonly startedAt: number;
  readonly leastMs: number;
  /** Confirmations that shrink it to the least; 0 where too few others could give one. */
  readonly needed: number;
  /** The first accuser, then those who confirmed; at most `needed + 1`. */
  readonly accusers: NodeId[];
  dueAt: number;
}

export class Suspicions {
  readonly #running = new Map<NodeId, Suspicion>();

  /** Starts, or starts anew for a later incarnation. */
  start(node: NodeId, accuser: NodeId, memberCount: number, now: number): void {
    const leastMs = leastFactor * Math.max(1, Math.log10(memberCount)) * probeIntervalMs;
    const needed = memberCount - 2 < confirmationsWanted ? 0 : confirmationsWanted;
    const suspicion = { startedAt: now, leastMs, needed, accusers: [accuser], dueAt: Infinity };
    suspicion.dueAt = dueAt(suspicion);
    this.#running.set(node, suspicion);
  }

  /** True if `accuser` is new and shortens the wait: then others should hear of it. */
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

  /** Members whose time to refute is over. They stay until cleared. */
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
