/** Joins the watches of several pages into one list. README.md explains why it has no gaps. */
import type { Watch } from "../definition/calling/watch.ts";
import { invalid } from "../definition/checks/options.ts";
import { spanOf } from "../model/cursor-span.ts";
import { frozen, WatchFeed, type Feed, type FeedListener, type FeedTimers } from "./feed.ts";
import {
  checkDistinct,
  checkPage,
  distinct,
  idsMissing,
  itemId,
  type Items,
  type LivePage,
} from "./page-items.ts";

/** A list grows by at most this many pages that nobody has asked for. Then its end is unloaded. */
const extraPagesMax = 64;

/** The part of the list between two cursors, where `""` is the list's start or end. */
interface Span {
  readonly from: string;
  /** `undefined` while a new page loads. */
  readonly to: string | undefined;
  readonly feed: Feed;
  page: LivePage | undefined;
}

type Open = (cursor: string | undefined) => Watch<LivePage>;

export class PagesFeed implements Feed {
  readonly #open: Open;
  readonly #timers: FeedTimers;
  readonly #listener: FeedListener<LivePage>;
  readonly #spans: Span[];
  #askedCount = 1;
  #delivered: Items = [];
  /** The ids of the items that no page has had since the current sync of all pages began. */
  #removed = new Set<string>();
  /** The callers of `sync` that wait for the next round. */
  readonly #waiting: (() => void)[] = [];
  #isSyncing = false;

  constructor(open: Open, timers: FeedTimers, listener: FeedListener<LivePage>) {
    this.#open = open;
    this.#timers = timers;
    this.#listener = listener;
    this.#spans = [this.#watch("")];
  }

  loadMore(): boolean {
    const to = this.#spans.at(-1)?.to;
    if (!to) return false;
    this.#askedCount += 1;
    this.#spans.push(this.#watch(to));
    return true;
  }

  sync(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#isSyncing) void this.#runRounds();
    });
  }

  stop(): void {
    this.#replace(0, this.#spans.length);
  }

  #watch(from: string, to?: string, page?: LivePage): Span {
    const watch = this.#open(to === undefined ? from || undefined : spanOf(from, to));
    let hasWorked = false;
    const feed = new WatchFeed(watch, this.#timers, {
      value: (next) => {
        this.#take(span, next);
        hasWorked = true;
      },
      error: (error) => {
        // Cursors stop working when a query changes its order, as in a deploy.
        if (hasWorked && error.code === "invalid_argument")
          this.#replace(0, this.#spans.length, this.#watch(""));
        else this.#listener.error(error);
      },
    });
    const span: Span = { from, to, page, feed };
    return span;
  }

  #replace(index: number, count: number, ...spans: Span[]): void {
    for (const { feed } of this.#spans.splice(index, count, ...spans)) feed.stop();
  }

  #take(span: Span, page: LivePage): void {
    checkPage(page);
    checkDistinct(page.items);
    const { from, to } = span;
    const before = span.page?.items ?? [];
    const index = this.#spans.indexOf(span);
    span.page = page;
    for (const item of page.items) this.#removed.delete(itemId(item));
    if (to === undefined) this.#replace(index, 1, this.#watch(from, page.cursor ?? "", page));
    else if (page.cursor) this.#split(index, page.cursor);
    else if (page.items.length === 0 && before.length > 0) this.#merge(Math.max(0, index - 1));
    if (this.#isSyncing) return;
    if (to !== undefined && this.#mayHaveMoved(before, page.items)) void this.sync();
    else this.#deliver();
  }

  /** Whether a page has gained or lost an item, which another page may not show yet. */
  #mayHaveMoved(before: Items, after: Items): boolean {
    if (this.#spans.length === 1) return false;
    return before.length !== after.length || idsMissing(before, after).size > 0;
  }

  #split(index: number, cursor: string): void {
    const { from, to, page } = this.#spans[index]!;
    if (cursor === from || cursor === to)
      throw invalid("pages", "pass the cursor unchanged to page() of a search or a table");
    this.#replace(index, 1, this.#watch(from, cursor, page), this.#watch(cursor, to));
    this.#replace(this.#askedCount + extraPagesMax, this.#spans.length);
  }

  /** Joins a span with the next, so that no watch is spent on an empty page. */
  #merge(index: number): void {
    const [first, second] = this.#spans.slice(index, index + 2);
    if (first && second?.to !== undefined)
      this.#replace(index, 2, this.#watch(first.from, second.to));
  }

  /** Delivers the list after each round, so steady changes cannot hold it up. */
  async #runRounds(): Promise<void> {
    this.#isSyncing = true;
    let inDoubt = new Set<string>();
    while (this.#waiting.length > 0 || inDoubt.size > 0) {
      const waiting = this.#waiting.splice(0);
      inDoubt = await this.#syncPages();
      if (inDoubt.size > 0) inDoubt = await this.#syncPages();
      this.#deliver(inDoubt);
      for (const resolve of waiting) resolve();
    }
    this.#isSyncing = false;
  }

  /** Returns the ids of the items that left a page meanwhile, and may yet arrive in another. */
  async #syncPages(): Promise<Set<string>> {
    this.#removed = idsMissing(this.#delivered, this.#items());
    // Spans may be split or merged meanwhile.
    for (let spans = this.#spans; spans.length > 0;) {
      const synced = new Set(this.#spans);
      await Promise.all(spans.map(({ feed }) => feed.sync()));
      spans = this.#spans.filter((span) => !synced.has(span));
    }
    const missing = idsMissing(this.#delivered, this.#items());
    for (const id of this.#removed) missing.delete(id);
    return missing;
  }

  #items(): Items {
    return this.#spans.flatMap(({ page }) => page?.items ?? []);
  }

  /** Delivers the list unless a part is missing. The items `kept` stay where they were. */
  #deliver(kept?: ReadonlySet<string>): void {
    const spans = this.#spans.filter(({ to }) => to !== undefined);
    if (spans.length === 0 || spans.some(({ page }) => page === undefined)) return;
    const items = [...distinct(this.#items())];
    for (const [index, item] of this.#delivered.entries())
      if (kept?.has(itemId(item))) items.splice(index, 0, item);
    this.#delivered = items;
    const { cursor: _first, ...rest } = spans[0]!.page!;
    const cursor = spans.at(-1)!.to;
    // A list must not look empty while it has rows further on.
    if (items.length === 0 && spans.length < extraPagesMax) this.loadMore();
    const list = frozen({ ...rest, items, ...(cursor && { cursor }) });
    this.#listener.value(list, spans.length < this.#spans.length);
  }
}
