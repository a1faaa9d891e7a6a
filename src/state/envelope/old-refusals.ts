/**
 * The refused sends that versions up to 0.8.0 have stored apart from the parked ones. Nothing is
 * added any more, but they are listed, retried and discarded like parked sends. They are read in
 * place, by the rules under which they were written, so that all copies of a key stay equal:
 *
 * - The newest 128 are kept. Discarding one leaves a tombstone, which counts towards the 128.
 * - The same call may have been refused on both sides of a network partition. Discarding one of
 *   these refusals also hides the other, even if it arrives later.
 */
import type { FailedSend } from "./parked-sends.ts";
import { compareSends, isSameSend, type SendId, type TimedSend } from "./send.ts";

export const oldRefusalsMax = 128;

/** The list is immutable, so that clones can share it. */
export class OldRefusals {
  static readonly none = new OldRefusals([], []);
  /** The refused sends whose contents are still stored, oldest first. */
  readonly kept: readonly FailedSend[];
  readonly dropped: readonly TimedSend[];

  private constructor(kept: readonly FailedSend[], dropped: readonly TimedSend[]) {
    this.kept = kept;
    this.dropped = dropped;
  }

  /**
   * Builds the list from kept and discarded refusals in any order, evicting the oldest if needed.
   */
  static of(kept: readonly FailedSend[], dropped: readonly TimedSend[]): OldRefusals {
    const gone = sortedOnce(dropped);
    const left = sortedOnce(kept).filter((send) => !gone.some((other) => isSame(other, send)));
    const excess = left.length + gone.length - oldRefusalsMax;
    if (excess <= 0) return new OldRefusals(left, gone);
    const last = [...left, ...gone].sort(compareSends)[excess - 1]!;
    const isNewer = (refusal: TimedSend): boolean => compareSends(refusal, last) > 0;
    return new OldRefusals(left.filter(isNewer), gone.filter(isNewer));
  }

  /** The refused sends that have not been discarded, oldest first and without duplicates. */
  get shown(): readonly FailedSend[] {
    const { kept, dropped } = this;
    if (kept.length === 0) return kept;
    return kept.filter(
      (send, at) =>
        !dropped.some((other) => isSameSend(other, send)) &&
        !kept.slice(0, at).some((other) => isSameSend(other, send)),
    );
  }

  /** All stored refusals of one send. Each side of a network partition may have recorded one. */
  refusalsOf(id: SendId): readonly TimedSend[] {
    return this.kept.filter((send) => isSameSend(send, id));
  }

  with(failed: FailedSend): OldRefusals {
    return OldRefusals.of([...this.kept, failed], this.dropped);
  }

  without(refusals: readonly TimedSend[]): OldRefusals {
    return OldRefusals.of(this.kept, [...this.dropped, ...refusals]);
  }

  joined(other: OldRefusals): OldRefusals {
    if (other === this) return this;
    return OldRefusals.of([...this.kept, ...other.kept], [...this.dropped, ...other.dropped]);
  }
}

function isSame(a: TimedSend, b: TimedSend): boolean {
  return compareSends(a, b) === 0;
}

function sortedOnce<T extends TimedSend>(refusals: readonly T[]): T[] {
  const sorted = refusals.toSorted(compareSends);
  return sorted.filter((refusal, at) => at === 0 || !isSame(refusal, sorted[at - 1]!));
}
