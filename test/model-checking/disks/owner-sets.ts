/** Owner sets, and when one agrees. */
import type { Owners, ProcessId } from "./world.ts";

export type OwnerSet = readonly ProcessId[];
export type Test = (process: ProcessId) => boolean;

export function majority(count: number): number {
  return (count >> 1) + 1;
}

export function countOf(set: OwnerSet, test: Test): number {
  let count = 0;
  for (const process of set) if (test(process)) count += 1;
  return count;
}

/** Rules 26 and 29: half of a set does, and those who cannot do otherwise any more fill the majority. */
export function agrees(set: OwnerSet, does: Test, isGone: Test): boolean {
  const count = countOf(set, does);
  const gone = countOf(set, (process) => !does(process) && isGone(process));
  return count >= Math.ceil(set.length / 2) && count + gone >= majority(set.length);
}

/** The newest set and the replaced ones that have a say while the living decide. */
export function livingSets({ processes, previous }: Owners): OwnerSet[] {
  return [processes, ...previous.map((replaced) => replaced.processes)];
}

/** The same, and the one whose disks could still serve without the others. */
export function allSets(owners: Owners): OwnerSet[] {
  const { unsettled } = owners;
  const sets = livingSets(owners);
  return unsettled === null ? sets : [...sets, unsettled.processes];
}

/**
 * Rule 27: owner sets that were replaced up to these positions have no say any more. What is only committed, and not
 * synced, leaves one set behind: whose disks could serve without all that came later.
 */
export function withoutSay(owners: Owners, committed: number, synced: number): Owners {
  const open = owners.previous.filter(({ position }) => position > synced);
  const previous = open.filter(({ position }) => position > committed);
  const done = open.filter(({ position }) => position <= committed);
  const last = done.at(-1);
  const { processes } = owners.unsettled ?? done[0] ?? owners;
  const unsettled = last === undefined ? owners.unsettled : { processes, position: last.position };
  const isOver = unsettled !== null && unsettled.position <= synced;
  return { ...owners, previous, unsettled: isOver ? null : unsettled };
}

/** Whether no replaced owner set has a say any more. */
export function isSettled({ previous, unsettled }: Owners): boolean {
  return previous.length === 0 && unsettled === null;
}

export function everyOwner(owners: Owners): readonly ProcessId[] {
  if (isSettled(owners)) return owners.processes;
  return [...new Set(allSets(owners).flat())];
}
