/**
 * When a set of owners agrees. Rules 4, 7, 8, 13, 27 and 29 all come down to these functions, so that
 * quorums which must intersect stand side by side.
 *
 * Majorities of neighbouring sets intersect; half of a set, which rule 8 allows when proven dead
 * members make up the difference, may not. Therefore a replaced set must agree too, until its
 * replacement is committed (`README.md`, "Neighbouring sets").
 */
import { majority } from "../model/acks.ts";
import type { ProcessId } from "../model/ids.ts";
import type { Owners } from "../wire/replication-messages.ts";
import type { Peers } from "./peers.ts";

type Test = (process: ProcessId) => boolean;
type Set = readonly ProcessId[];

function count(set: Set, test: Test): number {
  let found = 0;
  for (const process of set) if (test(process)) found++;
  return found;
}

/** Whether `does` is true for more than half of `set`. */
export function hasMajority(set: Set, does: Test): boolean {
  return count(set, does) >= majority(set.length);
}

/**
 * Whether the owners for which `does` is true form a quorum (rule 8). They must be a majority; or
 * half, with proven dead members making up a majority; or all except dead members that left no
 * disk.
 */
export function agrees(set: Set, does: Test, peers: Peers): boolean {
  return fills(set, does, (process) => peers.provenDead(process)) || allHeard(set, does, peers);
}

/**
 * Whether `does` is true for a majority of `set`, or for half of it with `missing` members making
 * up a majority.
 */
function fills(set: Set, does: Test, missing: Test): boolean {
  const present = count(set, does);
  if (present >= majority(set.length)) return true;
  if (present < Math.ceil(set.length / 2)) return false;
  return (
    present + count(set, (process) => !does(process) && missing(process)) >= majority(set.length)
  );
}

/**
 * Whether `does` is true for every member, except those that are proven dead and have left no disk.
 */
function allHeard(set: Set, does: Test, peers: Peers): boolean {
  return set.every((process) => does(process) || isGone(process, peers));
}

function isGone(process: ProcessId, peers: Peers): boolean {
  return peers.provenDead(process) && peers.diskOf(process).type === "gone";
}

/**
 * Whether a majority of the owner set is proven dead and the set has disks, which must then decide
 * in their place (rule 28).
 */
export function disksDecide(set: Set, peers: Peers): boolean {
  return hasMajority(set, (process) => peers.provenDead(process)) && hasDisks(set, peers);
}

/**
 * Whether `does` is true for enough of the owners' disks to intersect every majority of the set
 * (rule 29).
 */
export function disksAgree(set: Set, does: Test, peers: Peers): boolean {
  const isLost = (process: ProcessId): boolean =>
    peers.provenDead(process) && peers.diskOf(process).type !== "kept";
  return fills(set, does, isLost) || allHeard(set, does, peers);
}

/** Whether any member of the owner set persists its data on disk. */
export function hasDisks(set: Set, peers: Peers): boolean {
  return set.some((process) => peers.keepsDisk(process));
}

/** Whether the process has a disk but cannot write to it now. */
export function diskFails(process: ProcessId, peers: Peers): boolean {
  return peers.keepsDisk(process) && !peers.writesDisk(process);
}

/**
 * Whether `self` may lead without writing its term to disk: its disk is failing, and every owner is
 * either itself or an earlier process of that disk (rule 30).
 */
export function leadsFromMemory(owners: Owners, self: ProcessId, peers: Peers): boolean {
  return (
    diskFails(self, peers) && everyOwner(owners).every((owner) => voiceOf(owner, peers) === self)
  );
}

/**
 * The process that votes for `process`: itself or, if it is proven dead, the successor that has its
 * disk.
 */
export function voiceOf(process: ProcessId, peers: Peers): ProcessId | undefined {
  if (!peers.provenDead(process)) return process;
  const disk = peers.diskOf(process);
  return disk.type === "kept" ? disk.by : undefined;
}

/**
 * Whether enough of `owners` have promised for a candidate to take over (rule 7).
 * @param peers if `undefined`, no owner counts as dead
 */
export function mayTakeOver(owners: Owners, promised: Test, peers: Peers | undefined): boolean {
  const agree = (set: Set): boolean =>
    peers === undefined ? hasMajority(set, promised) : agrees(set, promised, peers);
  if (!agree(owners.processes)) return false;
  return owners.previous.every(({ processes, hasDisks: has }) => {
    if (has) return agree(processes);
    const isHalf = count(processes, promised) >= Math.ceil(processes.length / 2);
    return isHalf || (peers !== undefined && allHeard(processes, promised, peers));
  });
}

/**
 * Whether enough of `owners` have promised in a leap, where a dead owner's successor votes with its
 * disk (rule 28).
 */
export function mayLeap(owners: Owners, promised: Test, peers: Peers): boolean {
  const isHeard = (process: ProcessId): boolean => {
    const voice = voiceOf(process, peers);
    return voice !== undefined && promised(voice);
  };
  return [owners, ...owners.previous].every(
    ({ processes }) =>
      agrees(processes, promised, peers) ||
      (disksDecide(processes, peers) && disksAgree(processes, isHeard, peers)),
  );
}

/** The distinct members of the newest owner set and of the replaced sets that still count. */
export function everyOwner(owners: Owners): readonly ProcessId[] {
  if (owners.previous.length === 0) return owners.processes;
  const all = new Set(owners.processes);
  for (const { processes } of owners.previous) for (const process of processes) all.add(process);
  return [...all];
}

/**
 * Drops the replaced owner sets whose replacement is committed. Sets with disks stay until it is on
 * disk too (rule 27).
 */
export function withoutCommittedSets(owners: Owners, committed: number): Owners {
  if (owners.previous.length === 0) return owners;
  return withPrevious(
    owners,
    owners.previous.filter(({ position, hasDisks: has }) => has || position >= committed),
  );
}

/** Drops the earlier owner sets that were replaced at or before position `upTo` (rule 27). */
export function withoutSetsUpTo(owners: Owners, upTo: number): Owners {
  return withPrevious(
    owners,
    owners.previous.filter(({ position }) => position > upTo),
  );
}

function withPrevious(owners: Owners, previous: Owners["previous"]): Owners {
  if (previous.length === owners.previous.length) return owners;
  return { processes: owners.processes, position: owners.position, previous };
}

/**
 * Whether a follower and the primary together are a majority of the owner set, and of each previous
 * set still in force. The follower can then infer that whatever both hold is committed.
 */
export function twoAreEnough(owners: Owners, follower: ProcessId, primary: ProcessId): boolean {
  const enough = (set: Set): boolean =>
    majority(set.length) <= 2 && set.includes(follower) && set.includes(primary);
  return enough(owners.processes) && owners.previous.every(({ processes }) => enough(processes));
}
