/**
 * From bucket format 2, only a checkpoint's instant is stored whole. The others are *deltas*: they
 * list what differs from an earlier instant, their *basis*.
 *
 * The basis of the nth instant after a whole one is found by clearing the lowest set bit of n, as in
 * Subversion's skip deltas. Half of all deltas thus cover a single instant, and a reader follows at
 * most log2(n) + 1 of them.
 */
import type { Instant, SavedPartition } from "./instant.ts";

/** An instant with its key, and the instants that a reader needs for it. */
export interface StoredInstant {
  readonly key: string;
  readonly instant: Instant;
  readonly basis?: StoredInstant | undefined;
}

/** Its `objects` are those that the basis lacks. */
export interface InstantDelta extends Omit<Instant, "partitions"> {
  /** The key of the basis. */
  readonly basis: string;
  readonly changed: Readonly<Record<number, SavedPartition>>;
  /** The indexes of the basis's objects that are no longer needed. */
  readonly dropped: readonly number[];
}

/** An instant, its basis, the basis of that, and so on. */
export function withBases(stored: StoredInstant | undefined): StoredInstant[] {
  return stored === undefined ? [] : [stored, ...withBases(stored.basis)];
}

/** Chooses the basis of the instant that follows `parent`. */
export function basisAfter(parent: StoredInstant): StoredInstant {
  const bases = withBases(parent);
  const first = bases.at(-1)!.instant.number;
  const count = parent.instant.number + 1 - first;
  return bases.find(({ instant }) => instant.number <= first + (count & (count - 1)))!;
}

/** The instant must share its unchanged partitions with the basis, as the same objects. */
export function deltaOf(
  { partitions, objects, ...rest }: Instant,
  { key, instant: basis }: StoredInstant,
): InstantDelta {
  const kept = new Set(objects.map((object) => object.key));
  const changed = [...partitions.entries()].filter(([at, one]) => one !== basis.partitions[at]);
  return {
    ...rest,
    basis: key,
    changed: Object.fromEntries(changed),
    dropped: basis.objects.flatMap((object, at) => (kept.has(object.key) ? [] : at)),
    objects: objects.filter(({ number }) => number > basis.number),
  };
}

export function applyDelta(basis: Instant, delta: InstantDelta): Instant {
  const { basis: _key, changed, dropped, objects, ...rest } = delta;
  const gone = new Set(dropped);
  return {
    ...rest,
    partitions: basis.partitions.map((partition, at) => changed[at] ?? partition),
    objects: [...basis.objects.filter((_, at) => !gone.has(at)), ...objects],
  };
}
