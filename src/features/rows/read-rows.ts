/** Reads one page of a table. Unlike `range`, it stops before the page outgrows a reply. */
import { encodeValue } from "../../codec/value-bytes.ts";
import { quote } from "../../definition/checks/known-names.ts";
import { checkOption, integer, invalid, isRecord } from "../../definition/checks/options.ts";
import type { RowKey, RowRange, TableView } from "../../definition/table.ts";
import { LatticeError } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";

/** A range that may continue behind `after`, the last row key of its previous page. */
type PagedRange = RowRange & { readonly after?: RowKey | null };
type Row = readonly [RowKey, Value];

/** Only a page with a single row may be larger than this. */
const pageBytesMax = 256 * 1024;
const pageRowsMax = 1_000;
/** How many rows are read at once. So few fit into one `range` even if each has 1 MiB. */
const batchLength = 7;
const limitRule = { ...integer(1), default: 100 };

/**
 * Answers the input `{ table, range }` with a page in the form of `RowsView`.
 * @throws LatticeError `not_found` for an unknown table, `invalid_argument` for a wrong range
 */
export function readRows(context: TurnContext, input: unknown): Value {
  const turn = TurnContext.turnOf(context);
  try {
    const { table, range } = isRecord(input) ? input : {};
    const name = checkTable(turn.operation.function, table);
    if (!isRecord(range)) throw invalid("rows", "range must be an object");
    turn.draft!.readAsStored();
    return pageOf(turn.draft!.view[name] as TableView<Value>, range);
  } catch (error) {
    // The reader made the mistake, so it must not be logged as an error of the function.
    throw error instanceof LatticeError ? turn.refuse(error) : error;
  }
}

export function tableNamesOf({ shape }: RegisteredFunction): readonly string[] {
  return Object.keys(shape).filter((name) => shape[name]!.kind === "table");
}

/** Returns `name` if the function has such a table. @throws LatticeError `not_found` */
export function checkTable(registered: RegisteredFunction, name: unknown): string {
  const names = tableNamesOf(registered);
  if (typeof name === "string" && names.includes(name)) return name;
  const exist = `it has ${names.join(", ") || "none"}`;
  throw new LatticeError(
    "not_found",
    `${registered.name} has no table ${quote(String(name))}; ${exist}`,
  );
}

function pageOf(table: TableView<Value>, range: PagedRange): Record<string, Value> {
  const limit = Math.min(checkOption("rows", "limit", range.limit, limitRule), pageRowsMax);
  const rows: Row[] = [];
  let bytes = 0;
  let hasMore = false;
  for (const row of rowsOf(table, range)) {
    bytes += encodeValue(row).length;
    hasMore = rows.length === limit || (rows.length > 0 && bytes > pageBytesMax);
    if (hasMore) break;
    rows.push(row);
  }
  const lowest = rows.at(range.descending === true ? -1 : 0)?.[0];
  return { rows, hasMore, offset: table.count({ lt: lowest }), size: table.size };
}

function* rowsOf(table: TableView<Value>, { after, ...range }: PagedRange): Generator<Row> {
  const bound = range.descending === true ? "lt" : "gt";
  let next = { ...range, limit: batchLength, ...(after != null && { [bound]: after }) };
  for (;;) {
    const batch = table.range(next);
    yield* batch;
    if (batch.length < batchLength) return;
    next = { ...next, [bound]: batch.at(-1)![0] };
  }
}
