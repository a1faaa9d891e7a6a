/**
 * Finds the watched searches that a row concerns, without visiting the others. They form a tree
 * with one condition on each branch, so a condition that many share is tested once (Aguilera et
 * al., "Matching events in a content-based subscription system").
 */
import type { IndexValue, Range } from "../../../definition/search.ts";
import { IntervalTree, type Ends, type IntervalNode } from "./interval-tree.ts";
import { isUndecided, unusableValue } from "./left-out.ts";
import { compareTexts } from "./order.ts";
import { matches, type KeysQuery, type Query } from "./query.ts";
import { elementsOf, type Row } from "./row.ts";
import { intervalsMax } from "./sources.ts";
import { isNumeral, lookalikeOf } from "./value-types.ts";
import type { Spelling } from "./words.ts";

/** What one node's answer to a search depends on. */
export interface SearchInterest {
  readonly query: Query;
  /** A match that proves that more follow the page, or the last key of a full list. Those behind it make no difference. */
  readonly until: Row | undefined;
}

/** A condition on the named value, or on the key. Its intervals may hold more than meets it. */
interface Step {
  readonly name: string | undefined;
  readonly id: string;
  readonly intervals: readonly Ends[];
}

/** The branches that test the same value, by their steps' ids and by their intervals. */
interface Fork<T> {
  readonly byId: Map<string, Branch<T>>;
  readonly byInterval: IntervalTree<Branch<T>>;
}

interface Branch<T> {
  readonly interests: Set<T>;
  readonly forks: Map<Step["name"], Fork<T>>;
  /** The branch's entries in `byInterval` of its fork. */
  readonly nodes: IntervalNode<Branch<T>>[];
}

const lastCharacter = "\u{10ffff}";

export class SearchInterests<T extends SearchInterest> {
  readonly #root = newBranch<T>();
  readonly #paths = new Map<T, readonly Step[]>();

  get size(): number {
    return this.#paths.size;
  }

  all(): T[] {
    return [...this.#paths.keys()];
  }

  add(interest: T): void {
    const path = pathOf(interest.query);
    this.#paths.set(interest, path);
    path.reduce(branchFor<T>, this.#root).interests.add(interest);
  }

  delete(interest: T): void {
    const path = this.#paths.get(interest);
    if (this.#paths.delete(interest)) remove(this.#root, path!, interest);
  }

  /** Returns the interests whose answer may change if this row is added or removed. */
  touchedBy(row: Row): T[] {
    const touched: T[] = [];
    // The loop also visits the branches that it adds.
    const reached = new Set([this.#root]);
    for (const { interests, forks } of reached) {
      for (const interest of interests) if (concerns(interest, row)) touched.push(interest);
      for (const [name, fork] of forks) descend(fork, name, row, reached);
    }
    return touched;
  }
}

export function concerns({ query, until }: SearchInterest, row: Row): boolean {
  if (query.type === "keys") return isOnList(query, until, row);
  if (unusableValue(query, row) !== undefined || isUndecided(query, row)) return true;
  if (!matches(query, row)) return false;
  if (query.type === "total" || query.count || row.unindexed) return true;
  const { after, compare } = query;
  return (!after || compare(row, after) > 0) && (!until || compare(row, until) <= 0);
}

function isOnList({ prefix, after }: KeysQuery, until: Row | undefined, { key }: Row): boolean {
  if (!key.startsWith(prefix) || compareTexts(key, after) <= 0) return false;
  return !until || compareTexts(key, until.key) <= 0;
}

/** Adds the branches whose condition a row may meet, or would be reported as left out of. */
function descend<T>(fork: Fork<T>, name: Step["name"], row: Row, reached: Set<Branch<T>>): void {
  if (name !== undefined && row.unindexed?.includes(name)) {
    for (const branch of fork.byId.values()) reached.add(branch);
    return;
  }
  for (const value of name === undefined ? [row.key] : elementsOf(row.values[name])) {
    // A string with the last character in it can sort behind the interval of its prefix.
    const low = typeof value === "string" ? value.split(lastCharacter, 1)[0]! : value;
    fork.byInterval.collect([low, value], reached);
    const lookalike = typeof value === "string" ? lookalikeOf(value) : undefined;
    if (lookalike !== undefined) fork.byInterval.collect(pointAt(lookalike), reached);
  }
}

/** Single values and the key come first, because a row meets few different conditions on them. */
function pathOf({ conditions, where, prefix }: SearchInterest["query"]): readonly Step[] {
  const path: Step[] = [];
  if (prefix !== "") path.push({ name: undefined, id: prefix, intervals: [endsOf({ prefix })] });
  for (const { name, values, term, lookalikes = [] } of conditions) {
    // Each step goes through all elements of a row's value, so one for each name is enough.
    if (path.some((step) => step.name === name)) continue;
    const given = (where as Record<string, Range<string | number>>)[name]!;
    const isListed = values !== undefined && values.length <= intervalsMax;
    // A row looks up the lookalikes of its own strings, so a step needs only those of other types.
    const others = [...lookalikes].filter((value) => typeof value !== "string");
    const intervals =
      term?.map(endsOfSpelling) ??
      (isListed ? [...values, ...others].map(pointAt) : rangesOf(given));
    const step = { name, id: JSON.stringify(given), intervals };
    if (values?.length === 1) path.unshift(step);
    else path.push(step);
  }
  return path;
}

function pointAt(value: IndexValue): Ends {
  return [value, value];
}

/** The ends of a range, and those of the numbers that its bounds spell. */
function rangesOf(range: Range<string | number>): Ends[] {
  const { gt, gte, lt, lte } = range;
  const [low, high] = [gt ?? gte, lt ?? lte];
  if (!isNumeral(low ?? high)) return [endsOf(range)];
  return [
    endsOf(range),
    [isNumeral(low) ? Number(low) : null, isNumeral(high) ? Number(high) : ""],
  ];
}

function endsOfSpelling({ text, isPrefix }: Spelling): Ends {
  return isPrefix ? endsOf({ prefix: text }) : pointAt(text);
}

function endsOf({ gt, gte, lt, lte, prefix }: Range<string | number>): Ends {
  return [gt ?? gte ?? prefix ?? null, lt ?? lte ?? (prefix ?? "") + lastCharacter];
}

function branchFor<T>({ forks }: Branch<T>, { name, id, intervals }: Step): Branch<T> {
  if (!forks.has(name)) forks.set(name, { byId: new Map(), byInterval: new IntervalTree() });
  const { byId, byInterval } = forks.get(name)!;
  let branch = byId.get(id);
  if (branch !== undefined) return branch;
  byId.set(id, (branch = newBranch()));
  for (const ends of intervals) branch.nodes.push(byInterval.add(ends, branch));
  return branch;
}

function remove<T>(from: Branch<T>, [step, ...rest]: readonly Step[], interest: T): void {
  if (step === undefined) return void from.interests.delete(interest);
  const { byId, byInterval } = from.forks.get(step.name)!;
  const branch = byId.get(step.id)!;
  remove(branch, rest, interest);
  if (branch.interests.size + branch.forks.size > 0) return;
  byId.delete(step.id);
  if (byId.size === 0) from.forks.delete(step.name);
  else for (const node of branch.nodes) byInterval.delete(node);
}

function newBranch<T>(): Branch<T> {
  return { interests: new Set(), forks: new Map(), nodes: [] };
}
