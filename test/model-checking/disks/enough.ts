/** Rules 4, 23, 27 and 29: what is committed, what is durable, and which disks are enough to say so. */
import { isDead, isForgotten, isLost, keepsLog, newestOn, speaksFor } from "./lives.ts";
import { syncedPosition } from "./log.ts";
import {
  agrees,
  allSets,
  countOf,
  livingSets,
  majority,
  type OwnerSet,
  type Test,
} from "./owner-sets.ts";
import { nodeOf, type Node, type ProcessId, type ReplacedOwners, type World } from "./world.ts";

/** Up to where a process holds the stream of this primary; -1 for nothing. */
export function heldBy(primary: Node, process: ProcessId): number {
  if (process === primary.id) return primary.copy.position;
  return primary.acked[process]?.held ?? -1;
}

/** Up to where the disk of a process holds it, whoever writes that disk now. */
function syncedBy(world: World, primary: Node, process: ProcessId): number {
  const synced = syncedItself(primary, process);
  if (!isDead(primary, process)) return synced;
  const writers = [primary.id, newestOn(primary, nodeOf(process))];
  const heirs = writers.filter((writer) => speaksFor(world, writer, process));
  return Math.max(synced, ...heirs.map((heir) => syncedItself(primary, heir)));
}

function syncedItself(primary: Node, process: ProcessId): number {
  if (process === primary.id) return syncedPosition(primary);
  return primary.acked[process]?.synced ?? -1;
}

/**
 * Rule 29: half of the disks of a set, and with the lost ones a majority. If most of them are blank, all others
 * must be forgotten.
 */
export function areEnough(world: World, node: Node, set: OwnerSet, isThere: Test): boolean {
  if (world.bounds.rules.firstServes === true && set.some(isThere)) return true;
  return (
    agrees(set, isThere, (process) => isLost(world, node, process)) ||
    set.every((process) => isThere(process) || isForgotten(world, node, process))
  );
}

/** Rule 28: then the living cannot decide. */
export function isMostlyDead(node: Node, set: OwnerSet): boolean {
  return countOf(set, (process) => isDead(node, process)) >= majority(set.length);
}

/** Enough disks have it, or all that there are: nobody waits for owners without a log. */
export function diskAgrees(world: World, primary: Node, set: OwnerSet, position: number): boolean {
  const isSynced = (process: ProcessId) => syncedBy(world, primary, process) >= position;
  if (areEnough(world, primary, set, isSynced)) return true;
  return set.every(
    (process) =>
      isSynced(process) || !keepsLog(world, process) || isForgotten(world, primary, process),
  );
}

/** Enough members have it on disk, or in memory if they keep no log. */
function keepers(world: World, primary: Node, set: OwnerSet, position: number): boolean {
  const keepsIt = (process: ProcessId) =>
    keepsLog(world, process)
      ? syncedBy(world, primary, process) >= position
      : !isDead(primary, process) && heldBy(primary, process) >= position;
  return areEnough(world, primary, set, keepsIt);
}

function memoryAgrees(world: World, primary: Node, set: OwnerSet, position: number): boolean {
  const isHolding = (process: ProcessId) => heldBy(primary, process) >= position;
  const isDeadHere = (process: ProcessId) => isDead(primary, process);
  if (agrees(set, (process) => !isDeadHere(process) && isHolding(process), isDeadHere)) return true;
  if (!isMostlyDead(primary, set)) return false;
  if (world.bounds.rules.heirsInMemory !== true) {
    return keepers(world, primary, set, position);
  }
  const isInherited = (process: ProcessId) => {
    const heir = newestOn(primary, nodeOf(process));
    return speaksFor(world, heir, process) && isHolding(heir);
  };
  return agrees(
    set,
    (process) => isHolding(process) || isInherited(process),
    (process) => isLost(world, primary, process),
  );
}

/** Rule 30: it has leapt on a full disk, so a crash would leave no trace of its term. */
export function leadsFromMemory({ isFull, loggedPromise, copy, disk }: Node): boolean {
  return isFull && loggedPromise === copy.stream && loggedPromise > disk.promised;
}

/** Rule 4: the last position that every owner set agrees to; -1 if not even the snapshot is committed. */
export function committedPosition(world: World, primary: Node): number {
  const { position, owners } = primary.copy;
  if (leadsFromMemory(primary)) return position;
  const sets = livingSets(owners);
  for (let at = position; at >= 0; at--) {
    if (sets.every((set) => memoryAgrees(world, primary, set, at))) return at;
  }
  return -1;
}

/** Rule 23. A durable answer waits for more than this, so what holds here holds for it too. */
export function isKept(world: World, primary: Node, position: number): boolean {
  const { rules } = world.bounds;
  if (rules.durableByPrimary === true) return syncedPosition(primary) >= position;
  const { processes } = primary.copy.owners;
  const count = countOf(processes, (process) => syncedBy(world, primary, process) >= position);
  if (rules.durableFloor === true && count < majority(primary.table.length)) return false;
  if (!keepers(world, primary, processes, position)) return false;
  if (rules.durableNewSet === true) return true;
  const [, ...replaced] = allSets(primary.copy.owners);
  return replaced.every((set) => keepers(world, primary, set, position));
}

/** Whether most owners keep a log, so that what they have kept must survive a power loss. */
export function mayBeDurable(world: World, { copy }: Node): boolean {
  const { processes } = copy.owners;
  const count = countOf(processes, (process) => keepsLog(world, process));
  return count >= majority(processes.length);
}

/** Rule 27: up to which position the replacements of owner sets are settled; -1 for none. */
export function settledPosition(world: World, primary: Node, committed: number): number {
  const { previous } = primary.copy.owners;
  const isOpen = ({ processes, position }: ReplacedOwners) =>
    position > committed ||
    (world.bounds.rules.settleInMemory !== true &&
      !diskAgrees(world, primary, processes, position));
  const open = previous.find(isOpen)?.position ?? Infinity;
  // Sets that were replaced in one step are settled in one step.
  return previous.findLast(({ position }) => position < open)?.position ?? -1;
}
