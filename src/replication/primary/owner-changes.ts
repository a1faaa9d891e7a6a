/**
 * Plans the steps from the current owner set to the one that the placement table names (rule 13).
 */
import { nodeOf, type NodeId, type ProcessId } from "../../model/ids.ts";
import type { Copy } from "../copy/copy.ts";
import { agrees, diskFails, hasDisks, hasMajority } from "../owner-sets.ts";
import type { Peers } from "../peers.ts";
import type { Leadership } from "./leadership.ts";
import { limits } from "../timing.ts";

export interface OwnersPlan {
  /** The reachable processes on the nodes that the placement table names, in table order. */
  readonly wanted: readonly ProcessId[];
  /** The owner set to propose now; `undefined` if no change is needed or possible yet. */
  readonly next: readonly ProcessId[] | undefined;
  /**
   * Whether the owner set differs from the wanted one, so planning must run again after the next
   * acknowledgment.
   */
  readonly isMoving: boolean;
}

export interface Surroundings {
  readonly peers: Peers;
  readonly table: readonly NodeId[];
  /** The configured number of owners per partition. */
  readonly replicas: number;
  /**
   * Whether the primary is serving without a majority. The only change allowed then is to remove
   * proven dead owners from an owner set that has no disks.
   */
  readonly degraded: boolean;
}

export function planOwners(leadership: Leadership, copy: Copy, around: Surroundings): OwnersPlan {
  const { peers, table, replicas } = around;
  const present = copy.owners.processes;
  const mayStay = (process: ProcessId): boolean => keepsSeat(process, present, replicas, peers);
  const wanted = presentProcesses(table, leadership.term.process, peers);
  const keep = table.length === 0 ? present : wanted;
  const isMoving =
    keep.some((process) => !present.includes(process)) ||
    present.some((process) => !keep.includes(process) && !mayStay(process));
  if (!isMoving && !present.some((process) => peers.provenDead(process))) {
    return { wanted, next: undefined, isMoving };
  }
  return { wanted, next: nextOwners(leadership, copy, around, wanted), isMoving };
}

function nextOwners(
  leadership: Leadership,
  copy: Copy,
  around: Surroundings,
  wanted: readonly ProcessId[],
): readonly ProcessId[] | undefined {
  const { peers, table, degraded } = around;
  const self = leadership.term.process;
  const { owners, committed } = copy;
  const present = owners.processes;
  // A majority of the next set, and of the present one, must be connected and caught up.
  const caughtUp = (process: ProcessId): boolean => leadership.ackedBy(process) >= committed - 1;
  const live = (process: ProcessId): boolean =>
    process === self || (peers.reachable(process) && caughtUp(process));
  const possible = (next: readonly ProcessId[]): boolean =>
    hasMajority(next, live) && agrees(present, live, peers);

  if (owners.previous.length >= limits.previousOwners) return undefined;
  const living = present.filter((process) => !peers.provenDead(process));
  const hasDead = living.length < present.length;
  const keepsSeats = hasDisks(present, peers);
  if (hasDead && !keepsSeats && possible(living)) return living;
  if (degraded || !hasStableOwners(copy) || table.length === 0) return undefined;
  const missing = wanted.filter((process) => !present.includes(process));
  const ready = missing.filter(caughtUp);
  const isSpared = (next: readonly ProcessId[]): boolean => sparesFailing(present, next, peers);
  if (hasDead && keepsSeats && ready.length > 0) {
    return ready.map((heir) => seated(heir, present, living)).find(isSpared);
  }
  const steps =
    missing.length > 0
      ? ready.map((process) => [...present, process])
      : smaller(present, wanted.filter(caughtUp), self, around);
  return steps.filter(isSpared).find(possible);
}

/**
 * Whether the owner set `next` has enough healthy disks to do without its failing ones (rule 30). A
 * failing disk may not have recorded its process's id, and then cannot count for that process after
 * a crash.
 *
 * A member with a failing disk may be added only if half of the new set has healthy disks. While a
 * set has such a member, no other change may take it below that half, or further below it.
 */
function sparesFailing(
  present: readonly ProcessId[],
  next: readonly ProcessId[],
  peers: Peers,
): boolean {
  const failing = next.filter((owner) => !peers.provenDead(owner) && diskFails(owner, peers));
  if (failing.length === 0) return true;
  const isSound = (owner: ProcessId): boolean =>
    peers.provenDead(owner) ? peers.diskOf(owner).type === "kept" : peers.writesDisk(owner);
  const margin = (set: readonly ProcessId[]): number => 2 * set.filter(isSound).length - set.length;
  const addsFailing = failing.some((owner) => !present.includes(owner));
  return margin(next) >= (addsFailing ? 0 : Math.min(0, margin(present)));
}

/** Whether the last change of the owner set is committed, and no replaced set still counts. */
function hasStableOwners({ owners, committed }: Copy): boolean {
  return committed > owners.position && owners.previous.length === 0;
}

/**
 * The owner sets that result from removing one unwanted owner.
 * @param ready the wanted owners that have caught up; no owner is removed until all have
 */
function smaller(
  present: readonly ProcessId[],
  ready: readonly ProcessId[],
  self: ProcessId,
  around: Surroundings,
): readonly (readonly ProcessId[])[] {
  if (ready.length < around.table.length) return [];
  const mayGo = (process: ProcessId): boolean =>
    process !== self && !ready.includes(process) && !isStaying(process, present, around);
  return present.filter(mayGo).map((gone) => present.filter((owner) => owner !== gone));
}

/**
 * The owner set with `heir` in place of a dead owner, preferably one from the same node (rule 26).
 */
function seated(
  heir: ProcessId,
  present: readonly ProcessId[],
  living: readonly ProcessId[],
): readonly ProcessId[] {
  const dead = present.filter((process) => !living.includes(process));
  const seat = dead.find((process) => nodeOf(process) === nodeOf(heir)) ?? dead[0];
  return present.map((process) => (process === seat ? heir : process));
}

/** Whether an owner must stay although the placement table does not name it. */
function isStaying(
  process: ProcessId,
  present: readonly ProcessId[],
  { peers, table, replicas }: Surroundings,
): boolean {
  // A new node's first table names only the nodes that it has met. If it lacks an owner that is not
  // considered dead, the table is incomplete.
  const node = nodeOf(process);
  const isGone = peers.holdsDead(node) || peers.isLeaving(node);
  if (table.length < replicas && !isGone) return true;
  return keepsSeat(process, present, replicas, peers);
}

/**
 * Whether an owner stays in the owner set because it may return with its disk (rule 26). This is
 * false if it has no disk, an operator has given it up, or the set has more than `replicas`
 * members.
 */
function keepsSeat(
  process: ProcessId,
  present: readonly ProcessId[],
  replicas: number,
  peers: Peers,
): boolean {
  if (present.length > replicas || !peers.keepsDisk(process)) return false;
  return !peers.provenDead(process) || peers.diskOf(process).type !== "gone";
}

/**
 * The reachable processes that now run on the nodes in `table`, including `self` if its node is
 * listed.
 */
export function presentProcesses(
  table: readonly NodeId[],
  self: ProcessId,
  peers: Peers,
): readonly ProcessId[] {
  const processes: ProcessId[] = [];
  for (const node of table) {
    const process = node === nodeOf(self) ? self : peers.presentOf(node);
    if (process !== undefined && (process === self || peers.reachable(process))) {
      processes.push(process);
    }
  }
  return processes;
}
