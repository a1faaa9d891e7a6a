/**
 * The latest commits that were applied to an entity with tables or day records. A copy that lacks only
 * these is sent them in place of the entity, which may take 64 MiB.
 */
import type { Commit, StreamPosition } from "../../wire/replication-messages.ts";
import { touchedAfter, type Touched } from "../keys/slot.ts";

/** The estimated memory that a kept commit takes in addition to its delta. */
const overheadBytes = 256;

/** Copies need not agree on these limits, so simulations change them to suit small tables. */
export const recentLimits = {
  /** An entity whose tables are smaller keeps no commits, and is sent whole. */
  tableBytesMin: 64 * 1024,
  /** The kept commits take at most this share of the size of the entity's tables. */
  shareMax: 1 / 8,
  /** The most that they take for tables, because a copy that missed them applies all in one step. */
  bytesMax: 256 * 1024,
};

export class RecentCommits {
  readonly #kept: (Touched & { readonly commit: Commit })[] = [];
  #bytes = 0;
  /** Every commit of the entity that is not kept is at or before this position. */
  #base: Touched;

  /** Starts after a change of the entity that was at or before the given position. */
  constructor({ touchedIn, touchedAt }: Touched) {
    this.#base = { touchedIn, touchedAt };
  }

  /**
   * Keeps a commit that was at or before the given position. If that position is too late, the
   * commit may be sent to a copy that already has it, and is ignored there.
   */
  add(applied: Commit, { touchedIn, touchedAt }: Touched, tableBytes: number, dayBytes = 0): void {
    const { entity, writer, sequence } = applied;
    // A view would keep the whole message alive in which the commit arrived.
    const delta = new Uint8Array(applied.delta);
    const commit = { entity, writer, sequence, delta, kind: "missed" } as const;
    this.#kept.push({ touchedIn, touchedAt, commit });
    this.#bytes += overheadBytes + delta.length;
    const forTables = Math.min(recentLimits.bytesMax, tableBytes * recentLimits.shareMax);
    // Rows can be saved as patches, but day records only by commits or with the whole image.
    const bytesMax = Math.max(forTables, dayBytes * recentLimits.shareMax);
    while (this.#bytes > bytesMax) {
      const oldest = this.#kept.shift()!;
      this.#bytes -= overheadBytes + oldest.commit.delta.length;
      this.#base = { touchedIn: oldest.touchedIn, touchedAt: oldest.touchedAt };
    }
  }

  /** The commits that a copy at `at` may lack, oldest first; `undefined` if some are not kept. */
  after(at: StreamPosition): readonly Commit[] | undefined {
    if (touchedAfter(this.#base, at)) return undefined;
    return this.#kept.filter((kept) => touchedAfter(kept, at)).map(({ commit }) => commit);
  }
}
