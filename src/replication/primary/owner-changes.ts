/** Rule 13: the way from the present owner set to the one of the table, one step at a time. */
import { nodeOf, type NodeId, type ProcessId } from "../../model/ids.ts";
import type { Copy } from "../copy/copy.ts";
import { agrees, diskFails, hasDisks, hasMajority } from "../owner-sets.ts";
import type { Peers } from "../peers.ts";
import type { Leadership } from "./leadership.ts";
import { limits } from "../timing.ts";

export interface OwnersPlan {
  /** Present processes of the table's owners, in table order. */
  readonly wanted: readonly ProcessId[];
  /** The set to propose now. */
  readonly next: readonly ProcessId[] | undefined;
  /** The owner set differs from `wanted`: look again after the next acknowledgement. */
  readonly isMoving: boolean;
}

export interface Surroundings {
  readonly peers: Peers;
  readonly table: readonly NodeId[];
  /** Owners of a full table. */
  readonly replicas: number;
  /** Only proven dead members may be dropped, and only where no disks are kept. */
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
 * Rule 30: a disk that fails may lack the id of its process. So half of a set with such a member must have
 * sound disks. Where disks failed in place, a change must at least make it no worse.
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

/** The last change is committed, and no earlier set counts. */
function hasStableOwners({ owners, committed }: Copy): boolean {
  return committed > owners.position && owners.previous.length === 0;
}

/**
 * The sets without one of those that may go.
 * @param ready those of the table that have caught up: nobody goes before they are all there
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

/** Rule 26: a dead owner keeps its seat until somebody takes it, best whoever has its disk. */
function seated(
  heir: ProcessId,
  present: readonly ProcessId[],
  living: readonly ProcessId[],
): readonly ProcessId[] {
  const dead = present.filter((process) => !living.includes(process));
  const seat = dead.find((process) => nodeOf(process) === nodeOf(heir)) ?? dead[0];
  return present.map((process) => (process === seat ? heir : process));
}

/** An owner that the table does not name, and that is not removed for that. */
function isStaying(
  process: ProcessId,
  present: readonly ProcessId[],
  { peers, table, replicas }: Surroundings,
): boolean {
  // A newcomer's first table names itself and whom it met: if it lacks an owner whom nobody holds
  // dead, the table is incomplete and the owner is not gone.
  const node = nodeOf(process);
  const isGone = peers.holdsDead(node) || peers.isLeaving(node);
  if (table.length < replicas && !isGone) return true;
  return keepsSeat(process, present, replicas, peers);
}

/**
 * Rule 26: whoever has a disk may be back with it, so that nobody is removed only to have fewer owners
 * than there should be, unless an operator has given it up.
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

/** The processes that live on these nodes now, `self` on its own; unreachable ones are left out. */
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
