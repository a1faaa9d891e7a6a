/**
 * The newest 128 outgoing calls of an outbox that were permanently refused. Discarding a refusal
 * leaves a tombstone, which counts towards the 128 until newer refusals evict it. Eviction
 * therefore does not depend on what was discarded, and copies that merge in any order end up equal.
 *
 * The same call may have been refused on both sides of a network partition. Discarding one of these
 * refusals also hides the other, even if it arrives later.
 *
 * Only deliberate refusals are added (see `parked-sends.ts`). Clusters before format 10 kept all failures here.
 */
import type { HybridTime } from "../../model/time.ts";
import { compareSends, isSameSend, type SendId, type SendRequest, type TimedSend } from "./send.ts";

/** The most refused sends that an entity keeps, counting discarded ones. The oldest are evicted. */
export const failedSendsMax = 128;

/** A send that was permanently refused. Its `hybridTime` is when the refusal was recorded. */
export interface FailedSend extends TimedSend, SendRequest {
  /** When a parked send failed. The `hybridTime` of such a send is when it was sent. */
  readonly failedAt?: HybridTime;
  /** Set on a parked send whose handler has refused with `ctx.fail`. */
  readonly isRefusal?: true;
  readonly code: string;
  readonly message: string;
}

/** An entity's refused sends. The list is immutable, so that clones can share it. */
export class FailedSends {
  static readonly none = new FailedSends([], []);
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
  static of(kept: readonly FailedSend[], dropped: readonly TimedSend[]): FailedSends {
    const gone = sortedOnce(dropped);
    const left = sortedOnce(kept).filter((send) => !gone.some((other) => isSame(other, send)));
    const excess = left.length + gone.length - failedSendsMax;
    if (excess <= 0) return new FailedSends(left, gone);
    const last = [...left, ...gone].sort(compareSends)[excess - 1]!;
    const isNewer = (refusal: TimedSend): boolean => compareSends(refusal, last) > 0;
    return new FailedSends(left.filter(isNewer), gone.filter(isNewer));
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

  /** How many refusals that were not discarded are evicted if so many newer ones are added. */
  countEvictedBy(addedCount: number): number {
    const { kept, dropped } = this;
    const all = [...kept, ...dropped].sort(compareSends);
    const excess = Math.max(0, all.length + addedCount - failedSendsMax);
    return excess - all.slice(0, excess).filter((send) => dropped.includes(send)).length;
  }

  with(failed: FailedSend): FailedSends {
    return FailedSends.of([...this.kept, failed], this.dropped);
  }

  without(refusals: readonly TimedSend[]): FailedSends {
    return FailedSends.of(this.kept, [...this.dropped, ...refusals]);
  }

  joined(other: FailedSends): FailedSends {
    if (other === this) return this;
    return FailedSends.of([...this.kept, ...other.kept], [...this.dropped, ...other.dropped]);
  }
}

function isSame(a: TimedSend, b: TimedSend): boolean {
  return compareSends(a, b) === 0;
}

function sortedOnce<T extends TimedSend>(refusals: readonly T[]): T[] {
  const sorted = refusals.toSorted(compareSends);
  return sorted.filter((refusal, at) => at === 0 || !isSame(refusal, sorted[at - 1]!));
}
