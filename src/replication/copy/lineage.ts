/**
 * Records the terms in a copy's history, newest last, so that a process whose copy ends in an
 * earlier term can be sent only the difference.
 */
import { sameTerm, type Term } from "../../model/term.ts";
import type { CopyImage, ImageBasis, StreamPosition } from "../../wire/replication-messages.ts";
import { limits } from "../timing.ts";

interface Stretch {
  readonly synced: Term;
  /** The position in this term at which the copy's knowledge of its history begins. */
  readonly since: number;
  /** The earliest position in this term from which another copy can be updated incrementally. */
  sharedSince: number;
  /** The last position of this term that the next term inherited; unused for the newest term. */
  end: number;
  /** How many positions of this term are known to be committed; unused for the newest term. */
  committed: number;
}

export class Lineage {
  #stretches: Stretch[];

  constructor(synced: Term, since: number) {
    this.#stretches = [{ synced, since, sharedSince: since, end: 0, committed: 0 }];
  }

  /** Forgets the history before position `since` of term `synced`. */
  restart(synced: Term, since: number): void {
    this.#stretches = [{ synced, since, sharedSince: since, end: 0, committed: 0 }];
  }

  /** Makes every copy that ends before this position of the newest term need a full image. */
  shareFrom(position: number): void {
    for (const stretch of this.#stretches) stretch.sharedSince = Infinity;
    this.#stretches.at(-1)!.sharedSince = position;
  }

  /** Whether the history of a copy that ends at `position` is known to lead through `at`. */
  includes(at: StreamPosition, position: number): boolean {
    const stretch = this.#stretches.find(({ synced }) => sameTerm(synced, at.synced));
    if (stretch === undefined || at.position < stretch.since) return false;
    return at.position <= (stretch === this.#stretches.at(-1) ? position : stretch.end);
  }

  /**
   * Records that the term `synced` continues from position `end` of the previous term, in which
   * `committed` positions were known to be committed.
   */
  begin(synced: Term, end: number, committed: number): void {
    const newest = this.#stretches[this.#stretches.length - 1]!;
    newest.end = end;
    newest.committed = committed;
    this.#stretches.push({ synced, since: 0, sharedSince: 0, end: 0, committed: 0 });
    if (this.#stretches.length > limits.lineage) this.#stretches.shift();
  }

  /** Records what a partial image, which builds on `from`, says of the history. */
  continueWith(from: ImageBasis, { synced, committed }: CopyImage): void {
    if (from.committed > 0) this.inheritedIsCommitted();
    if (sameTerm(from.synced, synced)) return;
    this.begin(synced, from.position, from.committed);
    if (committed > 0) this.inheritedIsCommitted();
  }

  /**
   * Records that the newest term's snapshot is committed, and with it all that it inherited from
   * earlier terms.
   */
  inheritedIsCommitted(): void {
    for (const stretch of this.#stretches.slice(0, -1)) stretch.committed = stretch.end + 1;
  }

  /**
   * Returns the last position that this copy shares with a copy at `at`, and how much of that term
   * is committed; `undefined` if a full image is needed. The other copy may hold commits that the
   * next term did not inherit.
   */
  sharedWith(at: StreamPosition, newestCommitted: number): ImageBasis | undefined {
    const index = this.#stretches.findIndex(({ synced }) => sameTerm(synced, at.synced));
    const stretch = this.#stretches[index];
    if (stretch === undefined || at.position < stretch.sharedSince) return undefined;
    const isNewest = index === this.#stretches.length - 1;
    return {
      synced: at.synced,
      position: isNewest ? at.position : Math.min(at.position, stretch.end),
      committed: isNewest ? newestCommitted : stretch.committed,
    };
  }
}
