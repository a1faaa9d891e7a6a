/** Holds the rows of one function's index on this node, and the keys that have none, and searches both. */
import type { LeftOut, LeftOutKey } from "../../definition/search.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Computed } from "./indexed-values.ts";
import type { Found } from "./query/answer.ts";
import { only } from "./query/conditions.ts";
import { examplesMax } from "./query/left-out.ts";
import type { Page } from "./query/page.ts";
import { parseQuery, type FindQuery, type TotalQuery } from "./query/query.ts";
import type { Entry, Row } from "./query/row.ts";
import { spanOf, type Span } from "./query/spans.ts";
import { SplitTable, type Place, type Side } from "./query/split-table.ts";
import { searchTables, type Scope, type ScopedTable } from "./query/table-search.ts";

/** The reasons for which a key has no row. */
const reasons = ["migrate", "quarantine", "import"] as const;

/** The partitions that a search reads. */
export interface Extent {
  readonly scope: Scope;
  /** Whether the search's prefix alone keeps it from the rows of other partitions. */
  readonly isTagged: boolean;
}

export class IndexRows {
  readonly table: SplitTable;
  /** The keys whose values could not all be computed, with the reason as their only value. */
  readonly failed = new SplitTable(["reason"]);
  readonly #functionName: string;

  constructor(functionName: string, names: readonly string[]) {
    this.#functionName = functionName;
    this.table = new SplitTable(names);
  }

  hasRowsOf(partition: PartitionId): boolean {
    return this.table.countOf(partition) + this.failed.countOf(partition) > 0;
  }

  get(key: string): Computed {
    const row = this.table.get(key);
    const failure = this.failed.get(key)?.values as Computed | undefined;
    return failure === undefined ? (row ?? {}) : { ...row, ...failure };
  }

  /** Returns the rows that were removed and added, and whether the key's entry in `failed` has changed. */
  set(side: Side, partition: PartitionId, key: string, computed: Computed) {
    const { reason } = computed;
    const rows = this.table.set(side, partition, key, computed);
    const failures = this.failed.set(side, partition, key, reason ? { values: { reason } } : {});
    return { rows, hasFailureChanged: failures.length > 0 };
  }

  *failedKeys(): Generator<Entry> {
    for (const { byKey } of [this.failed.led, this.failed.standby])
      for (let at = 0; at < byKey.size; at++) yield byKey.itemAt(at);
  }

  /** Like `SplitTable.tidy`. */
  tidy(placeOf: (partition: PartitionId) => Place): boolean {
    return [this.table.tidy(placeOf), this.failed.tidy(placeOf)].includes(true);
  }

  /** Like `searchTables`. */
  search(query: FindQuery | TotalQuery, extent: Extent): Generator<void, Found | undefined> {
    return searchTables(query, () => tablesOf(this.table, extent));
  }

  /** Counts the keys with a prefix that have no row, although they have state. */
  *failures(prefix: string, extent: Extent): Generator<void, LeftOut | undefined> {
    if (this.failed.size === 0) return undefined;
    const options = { prefix, limit: examplesMax, count: true };
    const search = { type: "find", where: { reason: { in: reasons } }, options };
    const query = parseQuery(search, this.#functionName, ["reason"]) as FindQuery;
    const { part, count = 0 } = (yield* searchTables(query, () => tablesOf(this.failed, extent)))!;
    const examples = (part as Page<Row>).items.map(({ key, values }) => ({ key, ...values }));
    return count === 0 ? undefined : { count, examples: examples as LeftOutKey[] };
  }

  /** Counts the led keys that the index lacks, wholly or in part, once for each cause. */
  gaps(): readonly LeftOut[] {
    const { list } = this.failed.led.columns.get("reason")!;
    const failed = reasons.map((reason) => gapOf(spanOf(list, only(reason)), { reason }));
    const flawed = [...this.table.led.columns].map(([name, column]) =>
      gapOf(spanOf(column.failed), { reason: "index", name }),
    );
    return [...failed, ...flawed].filter(({ count }) => count > 0);
  }
}

function tablesOf(split: SplitTable, { scope, isTagged }: Extent): readonly ScopedTable[] {
  const tables = split.tablesOf(scope);
  return isTagged ? tables.map(({ table }) => ({ table })) : tables;
}

function gapOf({ list, from, to }: Span, cause: Omit<LeftOutKey, "key">): LeftOut {
  const length = Math.min(to - from, examplesMax);
  const examples = Array.from({ length }, (_, at) => ({
    key: list.itemAt(from + at).key,
    ...cause,
  }));
  return { count: to - from, examples };
}
