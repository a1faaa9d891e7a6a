/**
 * Chooses the owner to send a call to. The caller keeps each member's connection state in an array,
 * so that in a healthy cluster the choice takes two array reads.
 */
import type { PartitionId } from "../model/ids.ts";
import { randomBelow, type Random } from "../model/random.ts";
import { maxOwnersKept, type RoutingTable } from "./routing-table.ts";

/** The states of a caller's connection to a node, which decide whether calls are sent there. */
export const standings = {
  /** The node is not connected yet, and has no known problem. */
  unknown: 0,
  linked: 1,
  /** The node is slow, leaving or slow to connect, so it is asked only if no other owner can be. */
  demoted: 2,
  /** Dialling the node failed, and the caller is backing off. */
  down: 3,
} as const;

/** The empty list of tried nodes, shared between calls to save an allocation. */
export const noneTried: readonly never[] = Object.freeze([]);

/**
 * Picks a random healthy owner to read from. Returns its slot in the routing table, or -1 if there
 * is none.
 */
export function chooseReader(
  table: RoutingTable,
  partition: PartitionId,
  standing: Uint8Array,
  random: Random,
): number {
  let count = 0;
  let chosen = -1;
  for (let rank = 0; rank < maxOwnersKept; rank++) {
    const slot = table.ownerSlot(partition, rank);
    if (slot < 0) break;
    const state = standing[slot] ?? standings.unknown;
    if (state !== standings.unknown && state !== standings.linked) continue;
    count += 1;
    if (randomBelow(random, count) === 0) chosen = slot;
  }
  return chosen;
}

/**
 * Returns the routing table slot of the best untried owner. Healthy owners come first, in table
 * order, followed by those that are slow or leaving. Returns -1 if none is left; then any linked
 * node can forward the call, or the caller waits.
 */
export function chooseTarget(
  table: RoutingTable,
  partition: PartitionId,
  standing: Uint8Array,
  tried: readonly number[],
): number {
  const primary = table.ownerSlot(partition, 0);
  if (primary >= 0 && standing[primary] === standings.linked && tried.length === 0) return primary;
  let demoted = -1;
  for (let rank = 0; rank < maxOwnersKept; rank++) {
    const slot = table.ownerSlot(partition, rank);
    if (slot < 0) break;
    if (tried.includes(slot)) continue;
    const state = standing[slot] ?? standings.unknown;
    if (state === standings.unknown || state === standings.linked) return slot;
    if (state === standings.demoted && demoted < 0) demoted = slot;
  }
  return demoted;
}
