/**
 * The events that a feed has set aside for the keys of one following function that are behind.
 * Each such key has a queue of event numbers. The events themselves are pinned
 * in the feed, and so are stored once, however many keys wait for them.
 *
 * Consecutive numbers are stored as a run, and runs in pages, so a change rewrites one small page.
 */
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Feed } from "../../state/envelope/feed.ts";
import { tables } from "./messages.ts";

/** `via` is that of the events' `Recipient`. */
type Run = readonly [via: string, first: number, count: number];
type Head = readonly [firstPage: number, lastPage: number, missed: number, awaitsGap: boolean];

const runsPerPage = 16;
/** Keeps the queues from crowding the events out of a feed, when each has very many recipients. */
export const queuedRunsMax = 262_144;
/** The estimated sizes of a page and of a run, without their names. */
const overheadBytes = { page: 64, run: 12 };

export class Queues {
  readonly #feed: Feed;
  readonly #heads: string;
  readonly #pages: string;

  constructor(feed: Feed, follower: string) {
    this.#feed = feed;
    this.#heads = feed.ownTable(tables.queues(follower));
    this.#pages = feed.ownTable(tables.pages(follower));
  }

  /** The number of keys that were behind before this turn. */
  get size(): number {
    return this.#feed.sizeOf(this.#heads);
  }

  get isEmpty(): boolean {
    return this.#feed.isEmpty(this.#heads);
  }

  get isFull(): boolean {
    return this.#feed.sizeOf(this.#pages) * runsPerPage >= queuedRunsMax;
  }

  /** Whether one more event fits into a key's queue without pushing others out of the feed. */
  hasRoomFor(target: EntityName, via: string): boolean {
    const bytes = this.#feed.totalBytes + pageBytes(target, [[via, 0, 1]]);
    return !this.isFull && bytes <= limits.feedBytesMax;
  }

  /** The keys that have events in their queue, or have yet to be told that they missed some. */
  targets(): EntityName[] {
    return this.#feed.keys(this.#heads);
  }

  has(target: EntityName): boolean {
    return this.#feed.get(this.#heads, target) !== undefined;
  }

  /** How many events were dropped from the front of a key's queue. */
  missedBy(target: EntityName): number {
    return this.#head(target)[2];
  }

  /** Whether a relay has asked its source for a key's gap event, and waits for the answer. */
  awaitsGap(target: EntityName): boolean {
    return this.#head(target)[3];
  }

  setMissed(target: EntityName, missed: number, awaitsGap = false): void {
    const [first, last] = this.#head(target);
    this.#setHead(target, [first, last, missed, awaitsGap]);
  }

  push(target: EntityName, via: string, number: number): void {
    const [first, last, ...gap] = this.#head(target);
    const runs = this.#page(target, last);
    const run = runs.at(-1);
    this.#feed.pin(number);
    if (run?.[0] === via && run[1] + run[2] === number) {
      this.#setPage(target, last, runs.with(-1, [via, run[1], run[2] + 1]));
    } else if (run !== undefined && runs.length < runsPerPage) {
      this.#setPage(target, last, [...runs, [via, number, 1]]);
    } else {
      this.#setPage(target, last + 1, [[via, number, 1]]);
      this.#setHead(target, [first, last + 1, ...gap]);
    }
  }

  /** The oldest run of a key's queue. */
  peek(target: EntityName): Run | undefined {
    return this.#page(target, this.#head(target)[0])[0];
  }

  /** Removes the first `taken` events of the run that `peek` returns. */
  shift(target: EntityName, taken = 1): void {
    const [first, ...head] = this.#head(target);
    const [run, ...others] = this.#page(target, first);
    const [via, number, count] = run!;
    for (let index = 0; index < taken; index++) this.#feed.unpin(number + index);
    if (taken < count) others.unshift([via, number + taken, count - taken]);
    this.#setPage(target, first, others);
    if (others.length === 0) this.#setHead(target, [first + 1, ...head]);
  }

  /** Drops a key's events with numbers below `end`, and notes them as missed. */
  dropBelow(target: EntityName, end: number): void {
    let dropped = 0;
    for (let run = this.peek(target); run && run[1] < end; run = this.peek(target)) {
      const count = Math.min(run[2], end - run[1]);
      this.shift(target, count);
      dropped += count;
    }
    if (dropped > 0) this.setMissed(target, this.missedBy(target) + dropped);
  }

  /** Adds the numbers of the events in a key's queue to a set, and returns the size of the queue itself. */
  gather(target: EntityName, numbers: Set<number>): number {
    const [first, last] = this.#head(target);
    let bytes = 0;
    for (let page = first; page <= last; page++) {
      const runs = this.#page(target, page);
      bytes += pageBytes(target, runs);
      for (const [, number, count] of runs)
        for (let index = 0; index < count; index++) numbers.add(number + index);
    }
    return bytes;
  }

  /** The number of events that a key has not received, dropped or not. It reads the whole queue. */
  lagOf(target: EntityName): number {
    const [first, last, missed] = this.#head(target);
    let lag = missed;
    for (let page = first; page <= last; page++) {
      for (const [, , count] of this.#page(target, page)) lag += count;
    }
    return lag;
  }

  remove(target: EntityName): void {
    this.dropBelow(target, Infinity);
    this.setMissed(target, 0);
  }

  #head(target: EntityName): Head {
    return (this.#feed.get(this.#heads, target) as Head | undefined) ?? [1, 0, 0, false];
  }

  #setHead(target: EntityName, head: Head): void {
    const [first, last, missed] = head;
    this.#feed.set(this.#heads, target, first > last && missed === 0 ? undefined : head);
  }

  #page(target: EntityName, page: number): readonly Run[] {
    return (this.#feed.get(this.#pages, `${page} ${target}`) as readonly Run[] | undefined) ?? [];
  }

  #setPage(target: EntityName, page: number, runs: readonly Run[]): void {
    this.#feed.charge(pageBytes(target, runs) - pageBytes(target, this.#page(target, page)));
    this.#feed.set(this.#pages, `${page} ${target}`, runs.length === 0 ? undefined : runs);
  }
}

function pageBytes(target: EntityName, runs: readonly Run[]): number {
  const own = runs.length === 0 ? 0 : overheadBytes.page + target.length;
  return runs.reduce((sum, [via]) => sum + overheadBytes.run + via.length, own);
}
