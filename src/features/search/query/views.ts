/**
 * The views that a table keeps up to date, within a bound. An *order* holds the rows of one value or
 * key prefix. There may be many, because a write looks up those that it concerns. A *result* holds
 * what any other search has scanned for. There are few, because a write must try each of them.
 */
import type { IndexValue } from "../../../definition/search.ts";
import type { Difference } from "./column.ts";
import { only, startingWith } from "./conditions.ts";
import { elementsOf, type Entry } from "./row.ts";
import type { List } from "./spans.ts";
import { Sorted, View, type Content, type ViewRules } from "./view.ts";

const resultsMax = 16;
/** Views may take as much memory as the table's rows, or this much if that is more. */
const roomBytesMin = 4 * 1024 * 1024;
/** A result is kept if it took a scan of this share of the table, so cheap ones displace none. */
const keptShare = 1 / 64;

/** The orders by `order` for values of `name`, or for key prefixes if that is `undefined`. */
interface Family {
  readonly name: string | undefined;
  readonly order: string;
  readonly views: Map<IndexValue, View<Sorted>>;
  readonly prefixLengths: Set<number>;
}

/** What a write changes, by the names of the values. */
export type Differences = ReadonlyMap<string, Difference>;

interface TableSize {
  readonly size: number;
  readonly rowBytes: number;
}

export class Views {
  readonly #table: TableSize;
  readonly #families: Family[] = [];
  readonly #results = new Map<string, View>();
  /** Each view with the function that unlists it, the least recently used first. */
  readonly #all = new Map<View, () => void>();
  readonly #unbuilt = new Set<View>();
  #bytes = 0;

  constructor(table: TableSize) {
    this.#table = table;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get #isFull(): boolean {
    return this.#bytes > Math.max(roomBytesMin, this.#table.rowBytes);
  }

  family(name: string | undefined, order: string): Family {
    let family = this.#families.find((each) => each.name === name && each.order === order);
    if (family === undefined)
      this.#families.push((family = { name, order, views: new Map(), prefixLengths: new Set() }));
    return family;
  }

  /** Adds an unbuilt order for the rows that `list` has under a value or prefix. */
  addOrder(
    { name, order, views, prefixLengths }: Family,
    list: List,
    value: IndexValue,
  ): View<Sorted> {
    const interval = name === undefined ? startingWith(value as string) : only(value);
    if (name === undefined) prefixLengths.add((value as string).length);
    const candidates = [{ list, intervals: [interval] }];
    const view = new View({ content: new Sorted(order), candidates, names: [order] });
    this.#keep(views, value, view);
    return view;
  }

  /** Returns the result with this id, or begins it. One that takes a single step is not kept. */
  result<C extends Content>(id: string, rules: ViewRules<C>): View<C> {
    const kept = this.#results.get(id);
    if (kept !== undefined) {
      this.#results.delete(id);
      this.#results.set(id, kept);
      return kept as View<C>;
    }
    const view = new View(rules);
    view.advance();
    if (!view.isBuilt) this.#keep(this.#results, id, view);
    return view;
  }

  /** Takes a step towards building a view. Without room, builds finish one after the other. */
  advance(wanted: View): void {
    const [view = wanted] = this.#isFull ? this.#unbuilt : [];
    this.#bytes -= view.bytes;
    view.advance();
    this.#bytes += view.bytes;
    if (view.isBuilt) this.#unbuilt.delete(view);
    this.trim();
  }

  /** Ends a search's use of its views. */
  release(views: Iterable<View>): void {
    for (const view of views) {
      const unlist = this.#all.get(view);
      if (--view.users > 0 || unlist === undefined) continue;
      this.#all.delete(view);
      this.#all.set(view, unlist);
      if (!view.isBuilt) this.#drop(view);
    }
    for (const view of this.#results.values())
      if (view.cost < this.#table.size * keptShare) this.#drop(view);
    for (const view of this.#results.values())
      if (this.#results.size > resultsMax) this.#drop(view);
    this.trim();
  }

  /** Drops the least recently used views until the others fit. */
  trim(): void {
    if (!this.#isFull) return;
    for (const view of this.#all.keys()) {
      this.#drop(view);
      if (!(this.#isFull as boolean)) return;
    }
  }

  /**
   * Passes a write on to the views that it concerns (see `View.count`).
   * @param differences is `undefined` if the whole row comes or goes
   */
  count(entry: Entry, sign: number, differences: Differences | undefined): void {
    if (this.#all.size === 0) return;
    for (const view of this.#results.values()) {
      if (!differences || view.names.some((name) => differences.has(name)))
        this.#count(view, entry, sign);
    }
    for (const family of this.#families) {
      if (family.views.size === 0) continue;
      for (const value of concerned(family, entry, sign, differences)) {
        const view = family.views.get(value);
        if (view !== undefined) this.#count(view, entry, sign);
      }
    }
  }

  #count(view: View, entry: Entry, sign: number): void {
    this.#bytes -= view.bytes;
    view.count(entry, sign);
    this.#bytes += view.bytes;
  }

  #keep<K, V extends View>(home: Map<K, V>, id: K, view: V): void {
    home.set(id, view);
    this.#all.set(view, () => void home.delete(id));
    this.#unbuilt.add(view);
    this.#bytes += view.bytes;
  }

  #drop(view: View): void {
    if (view.users > 0) return;
    this.#all.get(view)!();
    this.#all.delete(view);
    this.#unbuilt.delete(view);
    this.#bytes -= view.bytes;
  }
}

/** Returns the values or prefixes whose orders a row leaves (`sign` -1) or enters (1). */
function concerned(
  { name, order, prefixLengths }: Family,
  { key, values }: Entry,
  sign: number,
  differences: Differences | undefined,
): readonly IndexValue[] {
  if (differences?.has(order) === false) {
    const difference = name === undefined ? undefined : differences.get(name);
    return difference?.[sign > 0 ? "added" : "removed"] ?? [];
  }
  if (name !== undefined) return elementsOf(values[name]);
  return [...prefixLengths].filter((end) => end <= key.length).map((end) => key.slice(0, end));
}
