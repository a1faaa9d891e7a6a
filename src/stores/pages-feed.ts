/** Joins the watches of several pages into one list. README.md explains why it has no gaps. */
import type { Watch } from "../definition/calling/watch.ts";
import { invalid } from "../definition/checks/options.ts";
import { spanOf } from "../model/cursor-span.ts";
import {
  frozen,
  WatchFeed,
  type Bookmark,
  type Feed,
  type FeedListener,
  type FeedTimers,
} from "./feed.ts";
import {
  checkDistinct,
  checkPage,
  distinct,
  haveSameKeys,
  idsMissing,
  itemId,
  withKept,
  type Items,
  type LivePage,
} from "./page-items.ts";

/** A list grows by at most this many pages that nobody has asked for. Then its end is unloaded. */
const extraPagesMax = 64;
/** How long a call with `awaitWatches` waits for a list, as it does for any watch. */
const awaitMsMax = 5_000;

/** The part of the list between two cursors, where `""` is the list's start or end. */
interface Span {
  readonly from: string;
  /** `undefined` while a new page loads. */
  readonly to: string | undefined;
  readonly feed: Feed;
  /** Until the span's own page has arrived, this is inherited from the spans that it replaces. */
  content: Content | undefined;
  isSyncing: boolean;
}

/** The items from the cursor `from` to the end of a span. Inherited ones may begin before the span. */
interface Content {
  readonly from: string;
  readonly page: LivePage;
  /** The page includes all that was committed before this round began. */
  round: number;
}

export interface PagesFeedOptions {
  readonly open: (cursor: string | undefined) => Watch<LivePage>;
  readonly timers: FeedTimers;
  readonly listener: FeedListener<LivePage>;
  /** The list registers here while it runs, unless calls do not wait for it. */
  readonly awaitedLists: Set<() => Promise<void>> | undefined;
  readonly bookmark: Bookmark | undefined;
}

export class PagesFeed implements Feed {
  readonly #options: PagesFeedOptions;
  readonly #spans: Span[];
  #askedCount: number;
  #delivered: Items = [];
  /** Whether the next delivery may differ from the last. */
  #hasNews = false;
  /** The delivered items that no page has, each with the first round that began after it had left. */
  readonly #missing = new Map<string, number>();
  #round = 0;
  /** The functions that end the open rounds, by round. */
  readonly #rounds = new Map<number, () => void>();
  /** How many changes wait to be delivered together with those of the other pages. */
  #settlingCount = 0;

  constructor(options: PagesFeedOptions) {
    const { bookmark, awaitedLists } = (this.#options = options);
    this.#askedCount = bookmark?.askedCount ?? 1;
    this.#spans = bookmark?.spans.map(({ from, to }) => this.#watch(from, to, undefined, true)) ?? [
      this.#watch(""),
    ];
    awaitedLists?.add(this.#syncBriefly);
  }

  get bookmark(): Bookmark {
    const spans = this.#spans.map(({ from, to }) => ({ from, to }));
    return { spans, askedCount: this.#askedCount };
  }

  loadMore(): boolean {
    const to = this.#spans.at(-1)?.to;
    if (!to) return false;
    this.#askedCount += 1;
    this.#spans.push(this.#watch(to));
    return true;
  }

  async sync(): Promise<void> {
    await this.#catchUp();
    this.#deliver();
  }

  readonly #syncBriefly = (): Promise<void> =>
    new Promise((resolve) => {
      const timer = this.#options.timers.after(awaitMsMax, resolve);
      void this.sync().then(() => {
        timer.cancel();
        resolve();
      });
    });

  stop(): void {
    this.#options.awaitedLists?.delete(this.#syncBriefly);
    this.#replace(0, this.#spans.length);
    this.#endRounds();
  }

  /** @param hasWorked whether these cursors have given a page before */
  #watch(from: string, to?: string, content?: Content, hasWorked = false): Span {
    const { open, timers, listener } = this.#options;
    const watch = open(to === undefined ? from || undefined : spanOf(from, to));
    // A new watch begins with a current value, so it needs no sync for the rounds so far.
    const firstRound = this.#round;
    const feed = new WatchFeed(watch, timers, {
      value: (page) => {
        this.#take(span, { from, page, round: Math.max(firstRound, roundOf(span)) });
        hasWorked = true;
      },
      error: (error) => {
        // Cursors stop working when a query changes its order, as in a deploy.
        if (hasWorked && error.code === "invalid_argument")
          this.#replace(0, this.#spans.length, this.#watch(""));
        else listener.error(error);
      },
    });
    const span: Span = { from, to, content, feed, isSyncing: false };
    return span;
  }

  #replace(index: number, count: number, ...spans: Span[]): Span[] {
    const removed = this.#spans.splice(index, count, ...spans);
    for (const { feed } of removed) feed.stop();
    return removed;
  }

  #take(span: Span, content: Content): void {
    const { page } = content;
    checkPage(page);
    checkDistinct(page.items);
    const before = itemsOf([span]);
    this.#hasNews = true;
    for (const item of page.items) this.#missing.delete(itemId(item));
    this.#fill(span, content);
    this.#endRounds();
    // An item that has left the only page cannot be on its way to another.
    const isWhole = this.#spans.length === 1 && this.#spans[0]!.content === content;
    if (isWhole) this.#delivered = [];
    if (!isWhole && span.to !== undefined && !haveSameKeys(before, page.items)) void this.#settle();
    else if (this.#settlingCount === 0) this.#deliver();
  }

  /** Gives a span its page, and new ends if it needs them. */
  #fill(span: Span, content: Content): void {
    const { from, page } = content;
    const index = this.#spans.indexOf(span);
    if (span.to === undefined)
      this.#replace(index, 1, this.#watch(from, page.cursor ?? "", content));
    else if (page.cursor) this.#split(index, page.cursor, content);
    else {
      const isEmptied = page.items.length === 0 && itemsOf([span]).length > 0;
      span.content = content;
      if (isEmptied) this.#merge(Math.max(0, index - 1));
    }
  }

  /** The span's old content stands in for both halves, until the second has loaded. */
  #split(index: number, cursor: string, first: Content): void {
    const { from, to, content } = this.#spans[index]!;
    if (cursor === from || cursor === to)
      throw invalid("pages", "pass the cursor unchanged to page() of a search or a table");
    this.#replace(index, 1, this.#watch(from, cursor, first), this.#watch(cursor, to, content));
    const unloaded = this.#replace(this.#askedCount + extraPagesMax, this.#spans.length);
    if (unloaded.length === 0) return;
    const rest = idsMissing(this.#delivered, itemsOf(unloaded));
    this.#delivered = this.#delivered.filter((item) => rest.has(itemId(item)));
  }

  /** Joins a span with the next, so that no watch is spent on an empty page. */
  #merge(index: number): void {
    const [first, second] = this.#spans.slice(index, index + 2);
    if (!first?.content || second?.to === undefined) return;
    // The border must stay while inherited content crosses it, or begins there.
    if (this.#spans.findLast(({ content }) => content?.from === second.from) !== second) return;
    const page = { ...first.content.page, items: itemsOf([first, second]) };
    const content = { ...first.content, page, round: Math.min(roundOf(first), roundOf(second)) };
    this.#replace(index, 2, this.#watch(first.from, second.to, content));
  }

  /** Delivers a change once the other pages have caught up, as an item may have moved between two. */
  async #settle(): Promise<void> {
    // The changes of one round trip share their wait.
    if (this.#settlingCount > 0 && this.#spans.some(({ isSyncing }) => isSyncing)) return;
    this.#settlingCount += 1;
    await this.#catchUp();
    this.#settlingCount -= 1;
    this.#deliver();
  }

  async #catchUp(): Promise<void> {
    await this.#runRound();
    if (this.#kept().size > 0) await this.#runRound();
  }

  /** Resolves when the list includes all that was committed before. Rounds may overlap. */
  #runRound(): Promise<void> {
    const round = ++this.#round;
    for (const id of idsMissing(this.#delivered, itemsOf(this.#spans)))
      if (!this.#missing.has(id)) this.#missing.set(id, round);
    for (const span of this.#spans) if (!span.isSyncing) void this.#syncSpan(span);
    return new Promise((resolve) => {
      this.#rounds.set(round, resolve);
      this.#endRounds();
    });
  }

  async #syncSpan(span: Span): Promise<void> {
    span.isSyncing = true;
    for (let round = roundOf(span); round < this.#round;) {
      round = this.#round;
      await span.feed.sync();
      if (!this.#spans.includes(span)) return;
      if (span.content) span.content.round = round;
      this.#endRounds();
    }
    span.isSyncing = false;
  }

  #endRounds(): void {
    const reached = this.#reachedRound();
    for (const [round, end] of this.#rounds)
      if (round <= reached && this.#rounds.delete(round)) end();
  }

  #reachedRound(): number {
    return Math.min(...this.#shown().map(roundOf));
  }

  /** Returns the spans whose contents make up the list, without those that a later one stands in for. */
  #shown(): Span[] {
    const shown: Span[] = [];
    for (const span of this.#spans.toReversed()) {
      const next = shown.at(-1);
      if (!next || span.to === (next.content ?? next).from) shown.push(span);
    }
    return shown.reverse();
  }

  /** Returns the ids of the delivered items that the list lacks, but that may only be moving. */
  #kept(): Set<string> {
    const ids = idsMissing(this.#delivered, itemsOf(this.#shown()));
    const reached = this.#reachedRound();
    for (const [id, round] of this.#missing) if (round <= reached) ids.delete(id);
    return ids;
  }

  /** Delivers the list, unless a part has never loaded. */
  #deliver(): void {
    const spans = this.#shown().filter(({ to }) => to !== undefined);
    if (!this.#hasNews || spans.length === 0 || spans.some(({ content }) => !content)) return;
    const kept = this.#kept();
    const items = withKept(distinct(itemsOf(spans)), this.#delivered, kept);
    this.#delivered = items;
    this.#hasNews = kept.size > 0;
    for (const id of this.#missing.keys()) if (!kept.has(id)) this.#missing.delete(id);
    if (kept.size > 0) void this.#settle();
    const { cursor: _first, ...rest } = spans[0]!.content!.page;
    const cursor = spans.at(-1)!.to;
    // A list must not look empty while it has rows further on.
    if (items.length === 0 && spans.length < extraPagesMax) this.loadMore();
    const list = frozen({ ...rest, items, ...(cursor && { cursor }) });
    this.#options.listener.value(list, this.#spans.at(-1)!.to === undefined);
  }
}

function roundOf({ content }: Span): number {
  return content?.round ?? 0;
}

function itemsOf(spans: readonly Span[]): Items {
  return spans.flatMap(({ content }) => content?.page.items ?? []);
}
