/**
 * Checks and sorts the rows of an imported key before any is written, so that a bad row changes
 * nothing. This is a natural merge sort over encoded batches: rows that are already in order, as in
 * an export, stay encoded and take little memory.
 */
import { utf8Length } from "../../codec/utf8.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { isRecord } from "../../definition/checks/options.ts";
import type { Shape } from "../../definition/kinds.ts";
import { DataError } from "../../model/data-error.ts";
import { shown } from "../../model/shown.ts";
import { checkValue } from "../../model/value-check.ts";
import type { Platform } from "../../platform/platform.ts";
import { fieldKey, tagOf } from "../../state/crdt/field-tag.ts";
import { checkRowSize, tableLimits } from "../../state/drafts/table-budget.ts";
import { encodeRowKey } from "../../state/tables/row-key.ts";
import type { StoredRow } from "../../state/whole-tables.ts";
import type { LazyEntry } from "./state-entry.ts";
import { batchesOf, type TableRows } from "./table-rows.ts";

/** Encoded batches of rows, whose keys ascend from the first to the last. */
type Run = Uint8Array[];

/** How many runs are merged at a time. A merge begins by decoding one batch of each. */
const mergedAtOnce = 24;
/** The least that a stored row takes besides its key and value. Any more could refuse a full key. */
const rowOverheadBytes = 12;

/**
 * Returns the tables of an entry that have rows. Of two rows with the same key, the later wins.
 * @throws LatticeError `invalid_argument` that names the row; `too_large`
 */
export async function importedTables(
  shape: Shape,
  { state, rows = {} }: LazyEntry,
  platform: Pick<Platform, "timers">,
): Promise<readonly TableRows[]> {
  const names = Object.keys(shape).filter((name) => shape[name]!.kind === "table");
  if (!isRecord(rows)) throw refusal("rows", "it must be an object with the rows of each table");
  checkKnownNames("rows", "table", Object.keys(rows), names);
  const tables: TableRows[] = [];
  for (const name of names) {
    const run = await sorted(givenRows(name, state[name], rows[name]), platform);
    const table = { field: fieldKey(tagOf(shape[name]!, name), name), size: 0, bytes: 0 };
    for await (const batch of batchesOf(rowsIn(run), platform)) {
      table.size += batch.length;
      for (const [key, value] of batch)
        table.bytes += rowOverheadBytes + utf8Length(key) + encodeValue(value).length;
    }
    if (table.size > 0) tables.push({ ...table, rows: () => rowsIn(run) });
  }
  if (bytesOf(tables) <= tableLimits.storedBytesMax) return tables;
  const most = `a key's tables hold at most ${tableLimits.storedBytesMax / 2 ** 20} MiB`;
  throw new DataError("too_large", "rows", `${most}: spread the rows over several keys`);
}

export function bytesOf(tables: readonly TableRows[]): number {
  return tables.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Finds a table's rows, which are in the entry's `state` if the table used to be a map. */
function givenRows(name: string, inState: unknown, inRows: unknown): Iterable<StoredRow> {
  if (inRows !== undefined) {
    if (inState === undefined || isSizeOnly(inState)) return checked(inRows, `rows.${name}`);
    throw refusal(`state.${name}`, `this table also has rows in rows.${name}: keep them together`);
  }
  if (inState === undefined) return [];
  if (!isSizeOnly(inState)) return checked(inState, `state.${name}`);
  throw refusal(
    `state.${name}`,
    "this is only the table's size, and importing it would erase the rows: " +
      `use a line of state export, or add "rows":{"${name}":[[key, value], …]}`,
  );
}

/** Whether a value is a table as `watch` shows it. */
function isSizeOnly(value: unknown): boolean {
  return isRecord(value) && typeof value["size"] === "number" && Object.keys(value).length === 1;
}

function* checked(given: unknown, path: string): Generator<StoredRow> {
  if (typeof given !== "object" || given === null || isSizeOnly(given))
    throw refusal(path, `a table is a list of [key, value] rows, got ${shown(given)}`);
  const rows = Symbol.iterator in given ? (given as Iterable<unknown>) : Object.entries(given);
  let index = 0;
  for (const row of rows) {
    const place = `${path}[${index++}]`;
    if (!Array.isArray(row) || row.length !== 2)
      throw refusal(place, `a row is [key, value], got ${shown(row)}`);
    const value = checkValue(row[1], place);
    checkRowSize(encodeValue(value).length, place);
    yield [encodeRowKey(row[0], place), value];
  }
}

async function sorted(rows: Iterable<StoredRow>, platform: Pick<Platform, "timers">): Promise<Run> {
  let runs: Run[] = [[]];
  let lastKey = "";
  for await (const batch of batchesOf(rows, platform)) {
    const unique = [...new Map(batch)].sort(([a], [b]) => (a < b ? -1 : 1));
    if (unique[0]![0] <= lastKey) runs.push([]);
    runs.at(-1)!.push(encodeValue(unique).slice());
    lastKey = unique.at(-1)![0];
  }
  while (runs.length > 1) {
    const longer: Run[] = [];
    while (runs.length > 0) {
      const run: Run = [];
      for await (const batch of batchesOf(merged(runs.splice(0, mergedAtOnce)), platform))
        run.push(encodeValue(batch).slice());
      longer.push(run);
    }
    runs = longer;
  }
  return runs[0]!;
}

/** Merges runs. Where several have the same key, the last run's row is kept. */
function* merged(runs: readonly Run[]): Generator<StoredRow, void> {
  if (runs.length === 1) return yield* rowsIn(runs[0]!);
  const half = runs.length >> 1;
  const earlier = merged(runs.slice(0, half));
  let next = earlier.next();
  for (const row of merged(runs.slice(half))) {
    for (; next.done !== true && next.value[0] <= row[0]; next = earlier.next())
      if (next.value[0] < row[0]) yield next.value;
    yield row;
  }
  for (; next.done !== true; next = earlier.next()) yield next.value;
}

function* rowsIn(run: Run): Generator<StoredRow, void> {
  for (const batch of run) yield* decodeValue(batch) as readonly StoredRow[];
}

function refusal(path: string, problem: string): DataError {
  return new DataError("invalid_argument", path, problem);
}
