/**
 * Answers a search from tables. An answer is read in one go and with bounded work, so it shows them
 * at one moment. A search that needs more work builds views in steps, and then tries again.
 */
import type { LeftOut } from "../../../definition/search.ts";
import { assert } from "../../../model/assert.ts";
import type { PartitionId } from "../../../model/ids.ts";
import { checkGroupCount, joined, type Found } from "./answer.ts";
import { everything } from "./conditions.ts";
import type { IndexTable } from "./index-table.ts";
import { examplesMax, isUndecided, unusableValue } from "./left-out.ts";
import type { Page } from "./page.ts";
import { matches, type FindQuery, type TotalQuery } from "./query.ts";
import { rowOf, sortValue, weightOf, withoutWords, type Entry, type Row } from "./row.ts";
import {
  intervalsMax,
  keysOf,
  longTextsOf,
  sourcesOf,
  suspectsOf,
  type Source,
} from "./sources.ts";
import { lengthOf, Merge, spanOf, type List, type Span } from "./spans.ts";
import { Sorted, stepRows, Totals, type Content, type View, type ViewRules } from "./view.ts";

/** Up to this many rows are sorted for each search, instead of being kept in order. */
const fewRows = 32;
/** The same for the rows of one value, such as an author, which need only one view. */
const fewRowsOfValue = 4;
/** How many rows a search may pass over on its way to a full page, before it builds a view. */
const walkRowsMax = 16_384;

/** The partitions that a search is confined to. Equal sets have equal ids. */
export interface Scope {
  readonly id: string;
  readonly partitions: ReadonlySet<PartitionId>;
}

export interface ScopedTable {
  readonly table: IndexTable;
  /** Is absent if the table has no rows to hide. */
  readonly scope?: Scope | undefined;
}

/** Spans in the order of a search that contain all its matches. */
interface Path {
  readonly spans: readonly Span[];
  /** Whether the spans contain nothing but matches. */
  readonly isExact: boolean;
  readonly mayRepeat: boolean;
}

/**
 * Yields wherever the caller may pause and let the tables change.
 * @param tablesNow returns the tables to read. No key may have a row in two of them
 * @returns `undefined` for an offset that cannot be skipped here: between several tables, or among undecided rows
 */
export function* searchTables(
  query: FindQuery | TotalQuery,
  tablesNow: () => readonly ScopedTable[],
): Generator<void, Found | undefined> {
  const skips = query.type === "find" && query.offset > 0;
  const used = new Map<IndexTable, Set<View>>();
  const attempt = ({ table, scope }: ScopedTable): Found | undefined => {
    if (!used.has(table)) used.set(table, new Set());
    return new Attempt(table, query, scope, used.get(table)!).answer();
  };
  try {
    for (;;) {
      const tables = tablesNow();
      if (skips && tables.length > 1) return undefined;
      const answers = tables.map(attempt);
      if (skips && answers.some((found) => found?.undecided)) return undefined;
      if (answers.every((found) => found !== undefined))
        return answers.length === 1 ? answers[0] : joined(query, answers);
      for (const [table, views] of used) for (const view of views) yield* build(table, view);
    }
  } finally {
    for (const [table, views] of used) table.views.release(views);
  }
}

function* build(table: IndexTable, view: View): Generator<void, void> {
  while (!view.isBuilt) {
    table.views.advance(view);
    if (view.content instanceof Totals) checkGroupCount(view.content.groups);
    yield;
  }
}

/** One try at an answer. Its methods return `undefined` if a view in `used` must be built first. */
class Attempt {
  readonly #table: IndexTable;
  readonly #query: FindQuery | TotalQuery;
  readonly #scope: Scope | undefined;
  readonly #used: Set<View>;
  readonly #sources: readonly Source[];
  readonly #accepts: (entry: Entry) => boolean;

  constructor(
    table: IndexTable,
    query: FindQuery | TotalQuery,
    scope: Scope | undefined,
    used: Set<View>,
  ) {
    this.#table = table;
    this.#query = query;
    this.#scope = scope;
    this.#used = used;
    this.#sources = sourcesOf(table, query);
    this.#accepts = within(scope, (entry) => matches(query, entry));
  }

  answer(): Found | undefined {
    const query = this.#query;
    const found = query.type === "find" ? this.#find(query) : this.#total(query);
    const leftOut = found && this.#leftOut();
    const undecided = leftOut && this.#undecided();
    if (undecided === undefined) return undefined;
    const told = leftOut!.count === 0 ? found! : { ...found!, leftOut: leftOut! };
    return undecided.length === 0 ? told : { ...told, undecided };
  }

  #find(query: FindQuery): Found | undefined {
    let path = this.#plan(query.order);
    if (path === undefined) return undefined;
    let part = this.#walk(path, query);
    if (part === "too far") {
      path = this.#sortAll(query.order);
      if (path === undefined) return undefined;
      part = this.#walk(path, query);
    }
    assert(part !== "too far", "a sorted list of the matches needs no long walk");
    if (!query.count) return { part };
    const count = path.isExact && !path.mayRepeat ? lengthOf(path.spans) : this.#count();
    return count === undefined ? undefined : { part, count };
  }

  /** Goes along the narrowest condition that lists its values, or else along the order's column. */
  #plan(order: string | undefined): Path | undefined {
    const sources = this.#sources;
    const ordered = this.#listBy(order);
    const bounds = ordered && sources.find(({ name }) => name === order);
    const lead =
      sources.find((source) => source !== bounds && isSelective(source)) ??
      (ordered ? undefined : keysOf(this.#table, ""));
    const isExact = sources.every(
      (source) => isWhole(source) || (source.isExact && (source === lead || source === bounds)),
    );
    if (lead === undefined && isExact) return this.#along([ordered!], bounds, true, false);
    const few = lead?.values?.length === 1 ? fewRowsOfValue : fewRows;
    if (sources[0]!.size <= (isExact ? few : stepRows / 2)) return this.#sortAll(order);
    return lead
      ? this.#alongValues(lead, order, bounds, isExact)
      : this.#along([ordered!], bounds, false, false);
  }

  /** Returns the list that has each row once in this order, if there is one. */
  #listBy(order: string | undefined): List | undefined {
    if (order === undefined) return this.#table.byKey;
    const { list, hasArrays } = this.#table.columns.get(order)!;
    return hasArrays ? undefined : list;
  }

  #along(
    lists: readonly List[],
    bounds: Source | undefined,
    isExact: boolean,
    mayRepeat: boolean,
  ): Path {
    const wanted = bounds?.intervals ?? [everything];
    const fits = wanted.length * lists.length <= intervalsMax;
    const spans: Span[] = [];
    for (const interval of fits ? wanted : [everything])
      for (const list of lists) spans.push(spanOf(list, interval));
    return { spans, isExact: isExact && fits && !this.#scope, mayRepeat };
  }

  #alongValues(
    lead: Source,
    order: string | undefined,
    bounds: Source | undefined,
    isExact: boolean,
  ): Path | undefined {
    const { name, list, values, intervals, mayRepeat } = lead;
    if (order === undefined) {
      // A column already has the rows of each value in the order of their keys.
      const spans = intervals.map((interval) => spanOf(list, interval, bounds?.intervals[0]));
      return { spans, isExact: isExact && !this.#scope, mayRepeat };
    }
    const { views } = this.#table;
    const family = views.family(name, order);
    const lists = values!.map(
      (value) => this.#use(family.views.get(value) ?? views.addOrder(family, list, value))?.list,
    );
    const areBuilt = lists.every((each) => each !== undefined);
    return areBuilt ? this.#along(lists, bounds, isExact, mayRepeat) : undefined;
  }

  #sortAll(order: string | undefined): Path | undefined {
    const { needs } = this.#query;
    const names = order === undefined ? needs : [...needs, order];
    const sorted = this.#result(["find", order], new Sorted(order), { names });
    return sorted && { spans: [spanOf(sorted.list)], isExact: true, mayRepeat: false };
  }

  #walk({ spans, isExact }: Path, query: FindQuery): Page<Row> | "too far" {
    const { offset, limit, needs } = query;
    const jump = isExact && spans.length === 1 ? offset : 0;
    const merge = new Merge(spans, query, jump);
    const items: Row[] = [];
    const workMax = limit + this.#walkMax(isExact);
    const { hasWords } = this.#table;
    let [toSkip, work] = [offset - jump, 0];
    for (let last, entry = merge.next(); entry; last = entry, entry = merge.next()) {
      work += isExact ? 1 : weightOf(entry, needs);
      if (work > workMax) return "too far";
      if (entry === last || !(isExact || this.#accepts(entry)) || toSkip-- > 0) continue;
      if (items.length === limit) return { items, hasMore: true };
      items.push(matchOf(entry, query, hasWords));
    }
    return { items, hasMore: false };
  }

  /** A search by words gives up a walk that has cost as much as sorting the rarest word's rows. */
  #walkMax(isExact: boolean): number {
    const { name, size } = this.#sources[0]!;
    const isWord = name !== undefined && this.#table.columns.get(name)!.hasWords;
    return isWord && !isExact ? Math.min(size, walkRowsMax) : walkRowsMax;
  }

  #count(): number | undefined {
    const { size, isExact, mayRepeat } = this.#sources[0]!;
    if (this.#sources.length === 1 && isExact && !mayRepeat && !this.#scope) return size;
    return this.#result(["count"], new Totals())?.overall.overall().count;
  }

  #total({ by, sum }: TotalQuery): Found | undefined {
    if (by === undefined && sum === undefined) {
      const count = this.#count();
      return count === undefined ? undefined : { part: count === 0 ? [] : [[null, count, 0, 0]] };
    }
    const totals = this.#result(["total", by, sum], new Totals(by, sum));
    if (totals === undefined) return undefined;
    checkGroupCount(totals.groups);
    const overall = totals.overall.subtotals();
    return by === undefined ? { part: overall } : { part: totals.groups.subtotals(), overall };
  }

  /** Counts the rows that may match, but have a value that the search cannot use. */
  #leftOut(): LeftOut | undefined {
    const query = this.#query;
    const candidates = suspectsOf(this.#table, query, this.#sources);
    if (candidates.length === 0) return { count: 0, examples: [] };
    const accepts = within(this.#scope, (entry) => unusableValue(query, entry) !== undefined);
    const list = this.#oddRows("left out", undefined, { candidates, accepts });
    if (list === undefined) return undefined;
    const length = Math.min(list.size, examplesMax);
    const examples = Array.from({ length }, (_, at) => unusableValue(query, list.itemAt(at))!);
    return { count: list.size, examples };
  }

  /** Lists the rows that only their long texts can decide, in the order of the search. */
  #undecided(): readonly Row[] | undefined {
    const query = this.#query;
    if (query.needsWhole.length === 0) return noRows;
    const candidates = longTextsOf(this.#table, query, this.#sources);
    if (candidates.length === 0) return noRows;
    const accepts = within(this.#scope, (entry) => isUndecided(query, entry));
    const order = query.type === "find" ? query.order : undefined;
    const list = this.#oddRows("undecided", order, { candidates, accepts });
    if (list === undefined) return undefined;
    const rows = Array.from({ length: list.size }, (_, at) => rowOf(list.itemAt(at)));
    return query.type === "find" && query.descending ? rows.reverse() : rows;
  }

  /** Returns a view of rows that are no plain matches. Which they are depends on all values that the search uses. */
  #oddRows(
    kind: string,
    order: string | undefined,
    rules: Pick<ViewRules<Sorted>, "candidates" | "accepts">,
  ): List | undefined {
    const query = this.#query;
    const used = query.type === "find" ? [query.order] : [query.by, query.sum];
    const names = [...query.needs, ...used.filter((name) => name !== undefined)];
    return this.#result([kind, ...used], new Sorted(order), { ...rules, names })?.list;
  }

  /** Returns a view's content. Unless `rules` differ, it is made of the search's matches. */
  #result<C extends Content>(
    kind: readonly unknown[],
    content: C,
    rules?: Partial<ViewRules<C>>,
  ): C | undefined {
    const { where, prefix, needs: names } = this.#query;
    const id = JSON.stringify([kind, where, prefix, this.#scope?.id]);
    const candidates = this.#sources.slice(0, 1);
    return this.#use(
      this.#table.views.result(id, {
        content,
        candidates,
        names,
        accepts: this.#accepts,
        ...rules,
      }),
    );
  }

  #use<C extends Content>(view: View<C>): C | undefined {
    if (!this.#used.has(view)) view.users += 1;
    this.#used.add(view);
    return view.isBuilt ? view.content : undefined;
  }
}

function within(scope: Scope | undefined, accepts: (entry: Entry) => boolean): typeof accepts {
  return scope ? (entry) => scope.partitions.has(entry.partition) && accepts(entry) : accepts;
}

function isWhole({ name, intervals }: Source): boolean {
  return name === undefined && intervals[0] === everything;
}

function isSelective(source: Source): boolean {
  return source.values !== undefined && !isWhole(source);
}

const noValues = Object.freeze({});
const noRows: readonly Row[] = [];

/** Returns a row as the caller of a search gets it. */
export function matchOf(entry: Row, { brief, order }: FindQuery, hasWords: boolean): Row {
  if (!brief) return hasWords ? withoutWords(entry) : rowOf(entry);
  return {
    key: entry.key,
    values: order === undefined ? noValues : { [order]: sortValue(entry, order) },
    ...(entry.unindexed && { unindexed: entry.unindexed }),
  };
}
