/**
 * The searches that watched queries have made in one index of this node, or in one function's key
 * lists. An index is otherwise updated at leisure, so this class also has it catch up soon after each
 * commit and expiry.
 */
import type { Runtime } from "../../runtime/feature.ts";
import { newJob } from "../../runtime/scheduler/scheduler.ts";
import { watchFeature } from "../watch/feature.ts";
import type { Interests } from "../watch/tracking/interests.ts";
import type { ReadTag } from "../watch/tracking/read-tags.ts";
import { stepsOfWatches } from "../watch/tracking/steps.ts";
import { SearchInterests, type SearchInterest } from "./query/interests.ts";
import type { Row } from "./query/row.ts";

/** How long commits are gathered, so that a busy key is indexed once for many of them. */
const gatherMs = 10;
/** The heap to set aside for a search, and for each value that it lists: several times their size. */
const heapBytes = { search: 16_384, value: 1_024 };

interface TrackedIndex {
  /** The cluster time at which the next key expires, or `Infinity`. */
  readonly nextExpiryAt: number;
  catchUp(): Iterator<void>;
}

export class TrackedSearches {
  readonly #runtime: Runtime;
  readonly #index: TrackedIndex;
  readonly #interests: Interests;
  readonly #searches = new SearchInterests<SearchInterest & { readonly tag: ReadTag }>();
  readonly #expiry = { ...newJob(() => this.changed()), isUpkeep: true };
  #hasChanged = false;
  #isBusy = false;

  constructor(runtime: Runtime, index: TrackedIndex) {
    this.#runtime = runtime;
    this.#index = index;
    this.#interests = runtime.use(watchFeature).interests;
  }

  /** Whether changes are yet to be examined. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  get isEmpty(): boolean {
    return this.#searches.size === 0;
  }

  /**
   * Records a search, before the index can change again. A search that is recorded before it reads
   * may afterwards set `until` in the result.
   */
  add(tag: ReadTag, interest: SearchInterest): { until: SearchInterest["until"] } {
    const search = { tag, ...interest };
    this.#searches.add(search);
    this.#awaitExpiry();
    const release = (): void => {
      this.#searches.delete(search);
      if (this.#searches.size === 0) this.#runtime.scheduler.cancel(this.#expiry);
    };
    let bytes = heapBytes.search;
    for (const { intervals } of search.query.conditions)
      bytes += intervals.length * heapBytes.value;
    this.#interests.add(tag, release, bytes);
    return search;
  }

  /** Has the searches repeated that these added or removed rows concern. */
  touch(rows: readonly Row[]): void {
    if (this.#searches.size === 0) return;
    for (const row of rows) for (const { tag } of this.#searches.touchedBy(row)) this.repeat(tag);
  }

  repeat(tag: ReadTag): void {
    this.#interests.fire(tag);
  }

  /** Notes that the index is behind. */
  changed(): void {
    if (this.#searches.size === 0) return;
    this.#hasChanged = true;
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#runtime.scheduler.after(gatherMs, () => {
      this.#hasChanged = false;
      void this.catchUp().then(() => {
        this.#isBusy = false;
        if (this.#hasChanged) this.changed();
      });
    });
  }

  /** Resolves when all commits and expiries so far have touched their searches. Never rejects. */
  async catchUp(): Promise<void> {
    const steps = this.#index.catchUp();
    try {
      if (this.#searches.size > 0) await stepsOfWatches(this.#runtime, () => steps.next());
    } catch {
      // A cold key could not be read. The searches meet the same error, and report it.
      for (const { tag } of this.#searches.all()) this.repeat(tag);
    }
    this.#awaitExpiry();
  }

  #awaitExpiry(): void {
    const { nextExpiryAt } = this.#index;
    if (nextExpiryAt < this.#expiry.dueAt && this.#searches.size > 0 && !this.#runtime.isHeld())
      this.#runtime.scheduler.at(nextExpiryAt, this.#expiry);
  }
}
