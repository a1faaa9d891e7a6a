/**
 * Writer ids, which identify the source of a sequence of commits. A primary's term has an even id,
 * and a fork (commits made without a majority) has an odd one, because the state layer treats them
 * differently ("Retirement" in `state/README.md`). Apart from that, ids are uniformly random in 1 …
 * 2^53 − 1, so that no two writers share one.
 */
import type { WriterId } from "./ids.ts";
import { randomBelow, type Random } from "./random.ts";

const halfRange = 2 ** 52;

/** The writer of the ledger entries that a frozen copy makes of notes. */
export const notesWriter: WriterId = 2;

export function termWriter(random: Random): WriterId {
  return 2 * (1 + randomBelow(random, halfRange - 1));
}

export function forkWriter(random: Random): WriterId {
  return 1 + 2 * randomBelow(random, halfRange);
}

/**
 * Whether a writer id belongs to a primary's term, rather than to a node that wrote without a
 * majority. All commits of a term appear in order in the partition's replication stream.
 */
export function isTermWriter(writer: WriterId): boolean {
  return writer % 2 === 0;
}
