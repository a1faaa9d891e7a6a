/** Decides which of the open changes of transactions could change this node's answer to a search. */
import { sameValue } from "../../codec/same-value.ts";
import { splitEntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { OpenChange, OpenChanges } from "../transactions/open-changes.ts";
import { computeValues, type Computed } from "./indexed-values.ts";
import type { Indexes } from "./indexes.ts";
import { visibleUntil } from "./partition-index.ts";
import type { Found } from "./query/answer.ts";
import { isUndecided, unusableValue } from "./query/left-out.ts";
import { compareTexts } from "./query/order.ts";
import type { Page } from "./query/page.ts";
import { matches, type FindQuery, type Query, type TotalQuery } from "./query/query.ts";
import { plainCell, type Row } from "./query/row.ts";

export class OpenMatches {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #changes: OpenChanges;
  /** What the index holds for a key once its transaction has committed. */
  readonly #outcomes = new WeakMap<OpenChange, Computed>();

  constructor(runtime: Runtime, indexes: Indexes, changes: OpenChanges) {
    this.#runtime = runtime;
    this.#indexes = indexes;
    this.#changes = changes;
  }

  /** Returns the changes that an answer may lack, and yields after each that it has examined. */
  *affecting(
    open: readonly OpenChange[],
    query: Query,
    found: Found,
  ): Generator<void, OpenChange[]> {
    const affecting: OpenChange[] = [];
    for (const change of open) {
      if (!splitEntityName(change.name).key.startsWith(query.prefix)) continue;
      // One that has ended meanwhile may have done so after its key was read.
      if (change.isOver || this.#affects(change, query, found)) affecting.push(change);
      yield;
    }
    return affecting;
  }

  #affects(change: OpenChange, query: Query, found: Found): boolean {
    const { functionName, key } = splitEntityName(change.name);
    if (query.type === "keys")
      return compareTexts(key, query.after) > 0 && this.#createsOrDeletes(change);
    const before = this.#indexes.of(functionName)?.rows.table.get(key);
    const { values, unindexed, reason } = this.#outcomeOf(change, functionName);
    const after = values && { key, values, ...(unindexed && { unindexed }) };
    return (reason !== undefined && after === undefined) || differ(query, found, before, after);
  }

  #createsOrDeletes(change: OpenChange): boolean {
    const { partitions, expiryNow } = this.#runtime;
    const replica = partitions.replica(change.partition);
    const exists = replica !== undefined && visibleUntil(replica, change.name) > expiryNow();
    const outcome = this.#changes.outcomeOf(change);
    return exists !== (outcome !== undefined && outcome.stateBytes > 0);
  }

  #outcomeOf(change: OpenChange, functionName: string): Computed {
    return this.#outcomes.getOrInsertComputed(change, () => {
      const registered = this.#runtime.registry.find(functionName);
      const outcome = this.#changes.outcomeOf(change);
      return outcome === undefined ? {} : computeValues(outcome, registered);
    });
  }
}

/** Whether an answer could differ if the index held `after` for a key instead of `before`. */
function differ(
  query: FindQuery | TotalQuery,
  found: Found,
  before: Row | undefined,
  after: Row | undefined,
): boolean {
  const isDoubtful = (row: Row | undefined): boolean =>
    row !== undefined && (unusableValue(query, row) !== undefined || isUndecided(query, row));
  if (isDoubtful(before) || isDoubtful(after)) return true;
  const matching = [before, after].filter((row) => row && matches(query, row)) as Row[];
  if (matching.length === 0) return false;
  if (matching.length === 2 && showAlike(query, before!, after!)) return false;
  if (query.type === "total" || (query.count && matching.length === 1)) return true;
  return matching.some((row) => isOnPage(query, found.part as Page<Row>, row));
}

/** Whether two matches are the same in all values that the answer shows or depends on. */
function showAlike(query: FindQuery | TotalQuery, one: Row, other: Row): boolean {
  const ofFind = (find: FindQuery) => (find.brief ? [find.order] : Object.keys(one.values));
  const names = query.type === "total" ? [query.by, query.sum] : ofFind(query);
  return names.every(
    (name) =>
      name === undefined || sameValue(plainCell(one.values[name]), plainCell(other.values[name])),
  );
}

function isOnPage({ after, compare }: FindQuery, { items, hasMore }: Page<Row>, row: Row): boolean {
  const last = hasMore ? items.at(-1) : undefined;
  return (!after || compare(row, after) > 0) && (!last || compare(row, last) <= 0);
}
