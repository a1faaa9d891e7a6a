/** Reads the rows of tables in batches, so that no step takes long, however large a table is. */
import type { EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { Platform } from "../../platform/platform.ts";
import { failedTasksField } from "../../state/crdt/field-tag.ts";
import { valueBytes } from "../../state/crdt/stored-value.ts";
import { decoding } from "../../state/encoding/damage.ts";
import { checkPage } from "../../state/encoding/table-bytes.ts";
import { Entity } from "../../state/entity.ts";
import { decodeRowKey } from "../../state/tables/row-key.ts";
import type { TableNode } from "../../state/tables/table-node.ts";
import { rowsOf, tablesOf, type PartRows } from "../../state/whole-tables.ts";
import { takeFailedTasks } from "./failure-rows.ts";
import type { LazyEntry, StateEntry, StateRow } from "./state-entry.ts";

export interface TableRows extends PartRows {
  readonly bytes: number;
}

interface SplitImage {
  readonly rest: Entity;
  readonly tables: readonly TableRows[];
  readonly failedTasks: readonly PartRows[];
}

const batchRowsMax = 1_000;
const batchBytes = 128 * 1024;
/** How many pages of a backup are verified in one go. */
const checkedPagesMax = 64;

/** Groups rows into batches, and lets the event loop run between them. */
export async function* batchesOf<R extends readonly [Value, Value]>(
  rows: Iterable<R>,
  platform: Pick<Platform, "timers">,
): AsyncGenerator<R[]> {
  let batch: R[] = [];
  let bytes = 0;
  for (const row of rows) {
    batch.push(row);
    bytes += valueBytes(row);
    if (batch.length < batchRowsMax && bytes < batchBytes) continue;
    yield batch;
    batch = [];
    bytes = 0;
    await letOthersRun(platform);
  }
  if (batch.length > 0) yield batch;
}

/**
 * Decodes an image from a backup into its tables, and an entity that holds the rest.
 * @param splitsFailures whether to take out the failed tasks too
 * @throws LatticeError `incompatible` if it is damaged
 */
export async function splitImage(
  name: EntityName,
  image: Uint8Array,
  platform: Pick<Platform, "timers">,
  splitsFailures = false,
): Promise<SplitImage> {
  // An image in chunks is decoded without a pass over its rows.
  const rest = Entity.decode(name, [image], splitsFailures ? { rawField: failedTasksField } : {});
  const tables: TableRows[] = [];
  for (const [field, table] of tablesOf(rest.contents)) {
    const pages = table.pages();
    for (const [index, page] of pages.entries()) {
      if (index % checkedPagesMax === 0) await letOthersRun(platform);
      decoding(`a copy of ${name}`, () => checkPage(page, pages[index - 1]));
    }
    rest.contents.forget(field);
    tables.push({ field, size: table.size, bytes: table.bytes, rows: () => rowsOf(table) });
  }
  return { rest, tables, failedTasks: splitsFailures ? takeFailedTasks(rest) : [] };
}

/** A table's rows as an export shows them. Tables are immutable, so later writes do not show. */
export function exportedRows(table: TableNode): Iterable<StateRow> {
  return {
    *[Symbol.iterator]() {
      for (const [key, value] of rowsOf(table)) yield [decodeRowKey(key), value];
    },
  };
}

/** Reads the rows of an exported key into arrays. */
export async function withRowsRead(
  { rows, ...entry }: LazyEntry,
  platform: Pick<Platform, "timers">,
): Promise<StateEntry> {
  if (rows === undefined) return entry;
  const read: Record<string, StateRow[]> = {};
  for (const [name, table] of Object.entries(rows)) {
    const all: StateRow[] = (read[name] = []);
    for await (const batch of batchesOf(table, platform)) all.push(...batch);
  }
  return { ...entry, rows: read };
}
