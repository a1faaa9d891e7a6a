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

const reasons = ["migrate", "index", "quarantine", "import"] as const;

/** The partitions that a search reads. */
export interface Extent {
  readonly scope: Scope;
  /** Whether the search's prefix alone keeps it from the rows of other partitions. */
  readonly isTagged: boolean;
}

export class IndexRows {
  readonly table: SplitTable;
  /** The keys that have no row in `table`, with the reason as their only value. */
  readonly failed = new SplitTable(["reason"]);
  readonly #functionName: string;
  /** The keys in `failed` that a restore has yet to write, with their partitions. */
  readonly #restoring = new Map<string, PartitionId>();

  constructor(functionName: string, names: readonly string[]) {
    this.#functionName = functionName;
    this.table = new SplitTable(names);
  }

  hasRowsOf(partition: PartitionId): boolean {
    return this.table.countOf(partition) + this.failed.countOf(partition) > 0;
  }

  get(key: string): Computed {
    return this.table.get(key) ?? (this.failed.get(key)?.values as Computed | undefined) ?? {};
  }

  /** Returns the rows that were removed and added, and whether the key's entry in `failed` has changed. */
  set(side: Side, partition: PartitionId, key: string, computed: Computed) {
    const { reason, isRestoring } = computed;
    if (isRestoring === true) this.#restoring.set(key, partition);
    else if (this.#restoring.size > 0) this.#restoring.delete(key);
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

  /** Counts the keys with a prefix whose values could not be computed. */
  *failures(prefix: string, extent: Extent): Generator<void, LeftOut | undefined> {
    if (this.failed.size === 0) return undefined;
    const options = { prefix, limit: examplesMax, count: true };
    const search = { type: "find", where: {}, options };
    const query = parseQuery(search, this.#functionName, ["reason"]) as FindQuery;
    const { part, count = 0 } = (yield* searchTables(query, () => tablesOf(this.failed, extent)))!;
    const examples = (part as Page<Row>).items.map(({ key, values }) => ({ key, ...values }));
    return count === 0 ? undefined : { count, examples: examples as LeftOutKey[] };
  }

  /** Whether a restore has yet to write some keys with a prefix. */
  isRestoring(prefix: string, { partitions }: Scope): boolean {
    for (const [key, partition] of this.#restoring) {
      // The key may have been written while this node kept no rows of it.
      if (this.failed.get(key) === undefined) this.#restoring.delete(key);
      else if (key.startsWith(prefix) && partitions.has(partition)) return true;
    }
    return false;
  }

  /** Counts the led keys that the index lacks, wholly or in part, once for each cause. */
  gaps(): readonly LeftOut[] {
    const { list } = this.failed.led.columns.get("reason")!;
    const failed = reasons.map((reason) => gapOf(spanOf(list, only(reason)), { reason }));
    const flawed = [...this.table.led.columns].map(([name, { unindexed }]) =>
      gapOf(spanOf(unindexed), { reason: "value", name }),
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
