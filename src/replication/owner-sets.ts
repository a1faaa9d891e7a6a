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

/** More than half of `set` does. */
export function hasMajority(set: Set, does: Test): boolean {
  return count(set, does) >= majority(set.length);
}

/**
 * Rule 8: a majority does; or half does, and proven dead members make up the majority; or all do
 * that may still be heard.
 */
export function agrees(set: Set, does: Test, peers: Peers): boolean {
  return fills(set, does, (process) => peers.provenDead(process)) || allHeard(set, does, peers);
}

/** Half of them do, and `missing` ones make up the majority. */
function fills(set: Set, does: Test, missing: Test): boolean {
  const present = count(set, does);
  if (present >= majority(set.length)) return true;
  if (present < Math.ceil(set.length / 2)) return false;
  return (
    present + count(set, (process) => !does(process) && missing(process)) >= majority(set.length)
  );
}

/** Nobody is left who could say otherwise, not even by a disk. */
function allHeard(set: Set, does: Test, peers: Peers): boolean {
  return set.every((process) => does(process) || isGone(process, peers));
}

function isGone(process: ProcessId, peers: Peers): boolean {
  return peers.provenDead(process) && peers.diskOf(process).type === "gone";
}

/** Rule 28: the living cannot decide for this set any more, but its disks may. */
export function disksDecide(set: Set, peers: Peers): boolean {
  return hasMajority(set, (process) => peers.provenDead(process)) && hasDisks(set, peers);
}

/** Rule 29: enough disks for every quorum of the set to be among them. */
export function disksAgree(set: Set, does: Test, peers: Peers): boolean {
  const isLost = (process: ProcessId): boolean =>
    peers.provenDead(process) && peers.diskOf(process).type !== "kept";
  return fills(set, does, isLost) || allHeard(set, does, peers);
}

/** Some of them keep a disk. */
export function hasDisks(set: Set, peers: Peers): boolean {
  return set.some((process) => peers.keepsDisk(process));
}

/** It keeps a disk, and cannot write to it now. */
export function diskFails(process: ProcessId, peers: Peers): boolean {
  return peers.keepsDisk(process) && !peers.writesDisk(process);
}

/** Rule 30: its disk fails, and no other disk has a say. */
export function leadsFromMemory(owners: Owners, self: ProcessId, peers: Peers): boolean {
  return (
    diskFails(self, peers) && everyOwner(owners).every((owner) => voiceOf(owner, peers) === self)
  );
}

/** The living process that speaks for this one: itself, or whoever goes on with its disk. */
export function voiceOf(process: ProcessId, peers: Peers): ProcessId | undefined {
  if (!peers.provenDead(process)) return process;
  const disk = peers.diskOf(process);
  return disk.type === "kept" ? disk.by : undefined;
}

/**
 * Rule 7: may the owner of these promises take over from a copy with these owners?
 * @param peers without them nobody counts as dead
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

/** Rule 28: the same where disks speak for dead owners. */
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

/** Everybody that a set or one of its unsettled predecessors names, each once. */
export function everyOwner(owners: Owners): readonly ProcessId[] {
  if (owners.previous.length === 0) return owners.processes;
  const all = new Set(owners.processes);
  for (const { processes } of owners.previous) for (const process of processes) all.add(process);
  return [...all];
}

/** Forgets predecessors whose replacement is committed, but for those that disks remember. */
export function withoutCommittedSets(owners: Owners, committed: number): Owners {
  if (owners.previous.length === 0) return owners;
  return withPrevious(
    owners,
    owners.previous.filter(({ position, hasDisks: has }) => has || position >= committed),
  );
}

/** Forgets predecessors that were replaced up to this position (rule 27). */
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
 * Whether a follower may conclude by itself that what it and the primary hold is committed: the two
 * are a majority of the set and of each predecessor that counts.
 */
export function twoAreEnough(owners: Owners, follower: ProcessId, primary: ProcessId): boolean {
  const enough = (set: Set): boolean =>
    majority(set.length) <= 2 && set.includes(follower) && set.includes(primary);
  return enough(owners.processes) && owners.previous.every(({ processes }) => enough(processes));
}
