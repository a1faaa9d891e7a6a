/**
 * The quorum checks for a partition's owner sets (rules 4, 7, 8, 13, 27 and 29). They are in one
 * file so that quorums which must intersect can be compared.
 *
 * Majorities of two consecutive owner sets always intersect. But half of a set also counts as a
 * quorum if adding its proven dead members gives a majority (rule 8), and such a half may not
 * intersect the other set's quorum. So a replaced set must agree too, until its replacement is
 * committed (`README.md`, "Neighbouring sets").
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
 * Whether the owners for which `does` is true form a quorum (rule 8). A majority is a quorum. So is
 * half of the set, if another member is proven dead. Fewer suffice only if all other members are
 * proven dead and left no disk.
 */
export function agrees(set: Set, does: Test, peers: Peers): boolean {
  return fills(set, does, (process) => peers.provenDead(process)) || allHeard(set, does, peers);
}

/** Whether the owners that are not judged lost are a quorum of each set that counts (rule 15). */
export function mayAgree({ processes, previous }: Owners, peers: Peers): boolean {
  const isThere: Test = (process) => !peers.lost(process);
  return (
    agrees(processes, isThere, peers) &&
    previous.every((set) => agrees(set.processes, isThere, peers))
  );
}

/**
 * Whether `does` is true for a majority of `set`. Exactly half is also enough if `missing` is true
 * for one of the other members.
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
 * Whether most of the owners are proven dead and at least one owner uses a disk. The processes that
 * now have the dead owners' disks must then vote for them (rule 28).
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
 * The processes whose disks fail, in the first set that has too few other members within reach to
 * keep a change (rule 23). It is empty if there is no such set.
 */
export function blockingDisks(owners: Owners, self: ProcessId, peers: Peers): ProcessId[] {
  const mayKeep: Test = (owner) => {
    const voice = voiceOf(owner, peers);
    if (voice === undefined || diskFails(voice, peers)) return false;
    return voice === self || peers.reachable(voice);
  };
  for (const { processes } of [owners, ...owners.previous]) {
    if (disksAgree(processes, mayKeep, peers)) continue;
    const voices = processes.flatMap((owner) => voiceOf(owner, peers) ?? []);
    const failing = voices.filter((voice) => diskFails(voice, peers));
    if (failing.length > 0) return failing;
  }
  return [];
}

/**
 * Whether `self` may lead without writing its term to disk. This is allowed if its disk is failing,
 * and every owner is either `self` or a dead process whose disk `self` took over (rule 30).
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
 * Whether enough of `owners` have promised in a leap, an election held after most owners died. The
 * process that now has a dead owner's disk votes for that owner (rule 28).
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

/**
 * The distinct members of the newest owner set and of the earlier sets that quorums still involve.
 */
export function everyOwner(owners: Owners): readonly ProcessId[] {
  if (owners.previous.length === 0) return owners.processes;
  const all = new Set(owners.processes);
  for (const { processes } of owners.previous) for (const process of processes) all.add(process);
  return [...all];
}

/**
 * Drops each earlier owner set whose replacement is committed. A set whose members use disks is
 * kept until its replacement is also on disk (rule 27).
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
