/**
 * Tables as part of a whole state (`whole-state.ts`). Small ones are fields like maps. Large ones
 * take a *load*, whose rows gather at the primary first (`staged-rows.ts`).
 */
import { crdt } from "../definition/kinds.ts";
import type { HybridTime } from "../model/time.ts";
import type { Value } from "../model/value.ts";
import type { Contents } from "./crdt/contents.ts";
import { asCell } from "./crdt/dict-node.ts";
import { reservedField } from "./crdt/field-tag.ts";
import { plainOfCell } from "./crdt/plain-node.ts";
import type { TableNode } from "./tables/table-node.ts";

/** A row's encoded key, and its value. */
export type StoredRow = readonly [key: string, value: Value];

/** All rows of a table or another part (`load-parts.ts`), in order. They can be iterated again. */
export interface PartRows {
  readonly field: string;
  readonly size: number;
  readonly rows: () => Iterable<StoredRow>;
}

/** Announces the tables whose rows travel apart from a whole state. */
export interface Load {
  readonly id: string;
  /** The number of rows of each part. */
  readonly sizes: Readonly<Record<string, number>>;
  /** Whether the entity was found to hold all of these rows already. */
  readonly hasRows: boolean;
}

/** Versions before 0.7.0 made a key a placeholder during a load, and stored this in it. */
interface LoadMark {
  readonly id: string;
  /** The timestamp of the state that is being loaded. */
  readonly changedAt: HybridTime;
}

/** The mark of an entity's unfinished load, if it has one. */
export function loadMarkIn(contents: Contents): LoadMark | undefined {
  const value = asCell(contents.get(reservedField))?.value;
  return typeof value === "object" ? (value as Value & LoadMark) : undefined;
}

export function tablesOf(contents: Contents): (readonly [field: string, table: TableNode])[] {
  return contents
    .entries(false)
    .flatMap(([field, node]) => (node.type === "table" ? [[field, node] as const] : []));
}

/** A table's rows in order, from the encoded key `from`, with the values that readers see. */
export function* rowsOf(table: TableNode, from = ""): Generator<StoredRow, void> {
  const kind = crdt.map();
  for (const [key, cell] of table.rows({ from })) yield [key, plainOfCell(kind, cell)!];
}
