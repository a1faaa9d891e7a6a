/**
 * The interests that this node holds for one host, and what it has yet to tell that host. News stays
 * here until the host has acknowledged it, so a lost message loses nothing. This is pure.
 */
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import { tagsAtOnce, type Cause, type ReadTag, type Report } from "./requests.ts";

export class Ledger {
  /** The functions that release the interests of each run. */
  readonly #held = new Map<ReadTag, (() => void)[]>();
  readonly #unreported = new Set<ReadTag>();
  readonly #stale = new Map<ReadTag, Cause>();
  #doubtCount = 0;
  #interestCount = 0;

  get interestCount(): number {
    return this.#interestCount;
  }

  /** Whether the host may be showing an outdated result. */
  get isUrgent(): boolean {
    return this.#stale.size > 0 || this.#doubtCount > 0;
  }

  get hasNews(): boolean {
    return this.isUrgent || this.#unreported.size > 0;
  }

  add(tag: ReadTag, release: () => void): void {
    let releases = this.#held.get(tag);
    if (releases === undefined) {
      this.#held.set(tag, (releases = []));
      this.#unreported.add(tag);
    }
    releases.push(release);
    this.#interestCount += 1;
    if (releases.length > limits.watchedReadsMax) this.fire(tag, "too_large");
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
      this.#interestCount -= releases.length;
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
