/**
 * The rows of one function on one node, in two tables: those of the partitions that it leads, and those
 * that it keeps for a takeover. So an ordinary search reads one table, and has no rows to pass over.
 *
 * Each key has its row in one of them. When a partition changes sides, its rows follow in the
 * background, and searches read both tables meanwhile.
 */
import type { PartitionId } from "../../../model/ids.ts";
import { IndexTable } from "./index-table.ts";
import type { Entry, Row } from "./row.ts";
import type { Scope, ScopedTable } from "./table-search.ts";

export type Side = "led" | "standby";
/** Where the rows of a partition belong. */
export type Place = Side | "nowhere" | "where they are";

const sides = ["led", "standby"] as const;
const otherSide = { led: "standby", standby: "led" } as const;

/** The tables for a scope, as they were worked out at one `#epoch`. */
interface Choice {
  readonly epoch: number;
  readonly tables: readonly ScopedTable[];
}

export class SplitTable {
  led: IndexTable;
  standby: IndexTable;
  readonly #names: readonly string[];
  readonly #choices = new WeakMap<Scope, Choice>();

  constructor(names: readonly string[]) {
    this.#names = names;
    this.led = new IndexTable(names);
    this.standby = new IndexTable(names);
  }

  get size(): number {
    return this.led.size + this.standby.size;
  }

  /** The estimated memory of the rows and the views. */
  get bytes(): number {
    return sides.reduce((sum, side) => sum + this[side].rowBytes + this[side].views.bytes, 0);
  }

  get #epoch(): number {
    return this.led.epoch + this.standby.epoch;
  }

  countOf(partition: PartitionId): number {
    return this.led.countOf(partition) + this.standby.countOf(partition);
  }

  get(key: string): Entry | undefined {
    return this.led.byKey.get(key, key) ?? this.standby.byKey.get(key, key);
  }

  /** Like `IndexTable.set`. A new row goes to `side`, and any other stays where it is. */
  set(
    side: Side,
    partition: PartitionId,
    key: string,
    { values, unindexed }: Partial<Row>,
  ): readonly Row[] {
    const other = this[otherSide[side]];
    const isThere = other.countOf(partition) > 0 && other.byKey.get(key, key) !== undefined;
    return (isThere ? other : this[side]).set(partition, key, values, unindexed);
  }

  /** Returns the tables that have rows of a scope. Each gets the scope only if it has other rows too. */
  tablesOf(scope: Scope): readonly ScopedTable[] {
    const known = this.#choices.get(scope);
    if (known?.epoch === this.#epoch) return known.tables;
    const tables = sides.flatMap((side): ScopedTable[] => {
      const table = this[side];
      let withinCount = 0;
      for (const partition of scope.partitions) withinCount += table.countOf(partition);
      if (withinCount === 0) return [];
      return [withinCount === table.size ? { table } : { table, scope }];
    });
    this.#choices.set(scope, { epoch: this.#epoch, tables });
    return tables;
  }

  /** Moves or removes a few misplaced rows, and returns whether there were any. */
  tidy(placeOf: (partition: PartitionId) => Place): boolean {
    return sides.map((side) => this.#tidy(side, placeOf)).includes(true);
  }

  #tidy(side: Side, placeOf: (partition: PartitionId) => Place): boolean {
    const table = this[side];
    const { partitions } = table;
    const leaves = (partition: PartitionId): boolean => {
      const place = placeOf(partition);
      return place === "nowhere" || place === otherSide[side];
    };
    if (!partitions.some(leaves)) return false;
    if (partitions.every((partition) => placeOf(partition) === "nowhere")) {
      this[side] = new IndexTable(this.#names);
      this[side].epoch = table.epoch + 1;
      return true;
    }
    for (const { partition, key, values, unindexed } of table.sweep(leaves))
      if (placeOf(partition) !== "nowhere")
        this[otherSide[side]].set(partition, key, values, unindexed);
    return true;
  }
}
