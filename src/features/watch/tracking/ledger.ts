/**
 * The interests that this node holds for one host, and what it has yet to tell that host. News stays
 * here until the host has acknowledged it, so a lost message loses nothing. This is pure.
 */
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import { runOf, type ReadTag } from "./read-tags.ts";
import { tagsAtOnce, type Cause, type Report } from "./requests.ts";

export class Ledger {
  /** The functions that release what is held under each tag. */
  readonly #held = new Map<ReadTag, (() => void)[]>();
  readonly #unreported = new Set<ReadTag>();
  readonly #stale = new Map<ReadTag, Cause>();
  /** How many interests each run has in each key or search. Nested queries may read the same key. */
  readonly #reads = new Map<string, Map<unknown, number>>();
  #doubtCount = 0;
  #interestCount = 0;

  get interestCount(): number {
    return this.#interestCount;
  }

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Whether there is enough to fill a report, so that waiting gathers nothing more. */
  get fillsReport(): boolean {
    return this.#unreported.size >= tagsAtOnce;
  }

  /** Whether the host may be showing an outdated result. */
  get isUrgent(): boolean {
    return this.#stale.size > 0 || this.#doubtCount > 0;
  }

  get hasNews(): boolean {
    return this.isUrgent || this.#unreported.size > 0;
  }

  /** Holds an interest in a key or search, which `subject` identifies. */
  add(tag: ReadTag, release: () => void, subject: unknown): void {
    const run = runOf(tag);
    const counts = this.#reads.get(run) ?? new Map<unknown, number>();
    this.#reads.set(run, counts.set(subject, (counts.get(subject) ?? 0) + 1));
    this.#interestCount += 1;
    this.hold(tag, () => {
      const left = counts.get(subject)! - 1;
      if (left > 0) counts.set(subject, left);
      else counts.delete(subject);
      if (counts.size === 0) this.#reads.delete(run);
      this.#interestCount -= 1;
      release();
    });
    if (counts.size > limits.watchedReadsMax) this.fire(tag, "too_large");
  }

  has(tag: ReadTag): boolean {
    return this.#held.has(tag);
  }

  /** Holds anything until its tag is fired or released. */
  hold(tag: ReadTag, release: () => void): void {
    let releases = this.#held.get(tag);
    if (releases === undefined) {
      this.#held.set(tag, (releases = []));
      this.#unreported.add(tag);
    }
    releases.push(release);
  }

  fire(tag: ReadTag, cause: Cause): void {
    if (!this.#stale.has(tag)) this.#stale.set(tag, cause);
    this.release([tag]);
  }

  doubt(): void {
    this.#doubtCount += 1;
  }

  release(tags: Iterable<ReadTag> = this.#held.keys()): void {
    for (const tag of tags) {
      const releases = this.#held.get(tag) ?? [];
      this.#held.delete(tag);
      this.#unreported.delete(tag);
      for (const release of releases) release();
    }
  }

  /** Reports all held runs again, because the host may have restarted, or its releases were lost. */
  reportAgain(): void {
    for (const tag of this.#held.keys()) this.#unreported.add(tag);
  }

  report(from: NodeId): Report {
    const [stale, held] = [firstOf(this.#stale), firstOf(this.#unreported)];
    return { from, stale, held, doubtCount: this.#doubtCount };
  }

  acknowledged({ stale, held, doubtCount }: Report, over: readonly ReadTag[]): void {
    for (const [tag] of stale) this.#stale.delete(tag);
    for (const tag of held) this.#unreported.delete(tag);
    this.#doubtCount -= doubtCount;
    this.release(over);
  }
}

function firstOf<T>(all: Iterable<T>): T[] {
  const first: T[] = [];
  for (const one of all) if (first.push(one) === tagsAtOnce) break;
  return first;
}
