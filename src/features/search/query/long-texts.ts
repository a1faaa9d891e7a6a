/**
 * Completes a result with the keys whose indexed texts are longer than the start that the index holds.
 * Their whole values are computed anew from their state, so long texts take no memory in the index.
 */
import type { LeftOut } from "../../../definition/search.ts";
import { checkGroupCount, joined, pageLimit, type Found } from "./answer.ts";
import { addLeftOut, unusableValue } from "./left-out.ts";
import type { Page } from "./page.ts";
import { matches, type FindQuery, type TotalQuery } from "./query.ts";
import type { Row } from "./row.ts";
import { matchOf } from "./table-search.ts";
import { Totals } from "./view.ts";

/** Returns a key's row with the whole texts, or `undefined` if it has none any more. */
export type ReadWhole = (key: string) => Row | undefined;

/** Decides the undecided rows of a result, and yields after each. */
export function* withLongTexts(
  query: FindQuery | TotalQuery,
  { undecided = [], ...found }: Found,
  read: ReadWhole,
): Generator<void, Found> {
  let leftOut: LeftOut | undefined;
  const matching: ReadWhole = (key) => {
    const row = read(key);
    const example = row && unusableValue(query, row);
    if (example !== undefined) leftOut = addLeftOut(leftOut, { count: 1, examples: [example] });
    return row && matches(query, row) ? row : undefined;
  };
  const more = yield* query.type === "find"
    ? pageOf(query, undecided, found.part as Page<Row>, matching)
    : totalOf(query, undecided, matching);
  return joined(query, [found, { ...more, ...(leftOut && { leftOut }) }]);
}

/** Reads only the keys that may be on the page, unless all matches are counted. */
function* pageOf(
  query: FindQuery,
  undecided: readonly Row[],
  decided: Page<Row>,
  matching: ReadWhole,
): Generator<void, Found> {
  const { after, compare } = query;
  const end = decided.hasMore ? decided.items.at(-1) : undefined;
  const limit = pageLimit(query);
  const items: Row[] = [];
  let count = 0;
  // The rows of two tables are not in order yet. One item beyond the limit shows that more follow.
  for (const row of undecided.toSorted(compare)) {
    const isOnPage =
      items.length <= limit &&
      (!after || compare(row, after) > 0) &&
      (!end || compare(row, end) < 0);
    if (!isOnPage && !query.count) continue;
    if (matching(row.key) !== undefined) {
      count += 1;
      // The row keeps the place that it had when the rest of the page was read.
      if (isOnPage) items.push(matchOf(row, query, true));
    }
    yield;
  }
  return { part: { items, hasMore: items.length > limit }, count };
}

function* totalOf(
  { by, sum }: TotalQuery,
  undecided: readonly Row[],
  matching: ReadWhole,
): Generator<void, Found> {
  const totals = new Totals(by, sum);
  for (const { key } of undecided) {
    const row = matching(key);
    if (row !== undefined) totals.count(row, 1);
    checkGroupCount(totals.groups);
    yield;
  }
  const overall = totals.overall.subtotals();
  return { part: by === undefined ? overall : totals.groups.subtotals(), overall };
}
