/** Merges the partial results of a search, which come from several nodes or partitions. */
import type { LeftOut } from "../../../definition/search.ts";
import { LatticeError } from "../../../model/error.ts";
import { limits } from "../../../model/limits.ts";
import { addLeftOut } from "./left-out.ts";
import { compareTexts, sortTexts } from "./order.ts";
import { PageMerger, type Page } from "./page.ts";
import type { FindQuery, KeysQuery, Query, TotalQuery } from "./query.ts";
import { rowBytes, type Row } from "./row.ts";
import { Sums, type Subtotal } from "./sums.ts";

/** A partial search result: keys, matches or subtotals, depending on the query's type. */
export type Part = Page<string> | Page<Row> | Iterable<Subtotal>;

/** What one node has found. */
export interface Found {
  readonly part: Part;
  /** The number of all matches, if a `find` asks for it. */
  readonly count?: number;
  /** A total's count and sum with each key taken once. If absent, the groups add up to them. */
  readonly overall?: readonly Subtotal[];
  /** The keys that the result leaves out. */
  readonly leftOut?: LeftOut;
  /** The rows that the result lacks until their long texts have been read (`long-texts.ts`). */
  readonly undecided?: readonly Row[];
}

interface Answer {
  /** Merges in a partial result. @throws LatticeError `too_large` if a total has too many groups */
  add(part: Part): void;
  /** Returns the merged result as plain data. */
  result(): Part;
}

const pageItemsMax = { keys: 32_768, find: 4_096 };

/** Returns the maximum number of items in one page of a search's results. */
export function pageLimit({ type, limit }: KeysQuery | FindQuery): number {
  return Math.min(limit, pageItemsMax[type]);
}

export function answerTo(query: Query): Answer {
  if (query.type === "total") return new TotalMerger();
  const limit = pageLimit(query);
  if (query.type === "keys") {
    const bytesOf = ({ length }: string): number => length;
    return new PageMerger({ limit, compare: compareTexts, sort: sortTexts, bytesOf });
  }
  const { compare } = query;
  return new PageMerger({ limit, compare, sort: (rows) => rows.sort(compare), bytesOf: rowBytes });
}

/** Joins what a search has found among different keys. */
export function joined(query: FindQuery | TotalQuery, all: readonly Found[]): Found {
  const answer = answerTo(query);
  for (const { part } of all) answer.add(part);
  const leftOut = all.map((found) => found.leftOut).reduce(addLeftOut, undefined);
  const undecided = all.flatMap((found) => found.undecided ?? []);
  const found = {
    part: answer.result(),
    ...(leftOut && { leftOut }),
    ...(undecided.length > 0 && { undecided }),
  };
  if (query.type === "find")
    return query.count
      ? { ...found, count: all.reduce((sum, { count }) => sum + count!, 0) }
      : found;
  const once = new TotalMerger();
  for (const { part, overall } of all) once.add(overall ?? (part as Subtotal[]));
  return { ...found, overall: once.sums.subtotals() };
}

export class TotalMerger implements Answer {
  readonly sums = new Sums();

  add(part: Iterable<Subtotal>): void {
    for (const [value, count, sum, rest] of part) this.sums.add(value, count, sum, rest);
    checkGroupCount(this.sums);
  }

  result(): Part {
    return this.sums.subtotals();
  }
}

export function checkGroupCount({ size }: Sums): void {
  if (size <= limits.groupsMax) return;
  const what = `there are more than ${limits.groupsMax} groups`;
  throw new LatticeError("too_large", `total: ${what}: ask for a range of them with \`where\``);
}
