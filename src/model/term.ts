import type { ProcessId } from "./ids.ts";

/**
 * Identifies a period in which one process is a partition's primary. Totally ordered: by number,
 * then by process.
 */
export interface Term {
  readonly number: number;
  readonly process: ProcessId;
}

/** Negative, zero or positive as `a` is before, equal to or after `b`; `undefined` is before all. */
export function compareTerms(a: Term | undefined, b: Term | undefined): number {
  if (a === undefined || b === undefined)
    return (a === undefined ? 0 : 1) - (b === undefined ? 0 : 1);
  if (a.number !== b.number) return a.number - b.number;
  return a.process < b.process ? -1 : a.process > b.process ? 1 : 0;
}

/**
 * The size of an era, which is a block of consecutive term numbers. A primary that takes over from
 * state restored from disks skips to the next era, so that a node which returns late never has a
 * higher term on its disk (rule 28 of `replication/README.md`).
 */
const eraLength = 2 ** 24;

export function eraOf(term: Term | undefined): number {
  return Math.floor((term?.number ?? 0) / eraLength);
}

/** Returns the first term number of the era after the one that contains `number`. */
export function nextEra(number: number): number {
  return (Math.floor(number / eraLength) + 1) * eraLength;
}

/**
 * The size of an epoch, which is a block of eras. A partition that has lost all its owners begins anew in a
 * later epoch, above any term that those owners can reach (rule 34).
 */
export const epochLength = eraLength * 2 ** 20;
/** The last epoch whose term numbers are safe integers. */
export const epochMax = 511;

export function epochOf(term: Pick<Term, "number"> | undefined): number {
  return Math.floor((term?.number ?? 0) / epochLength);
}

export function sameTerm(a: Term | undefined, b: Term | undefined): boolean {
  return a?.number === b?.number && a?.process === b?.process;
}
