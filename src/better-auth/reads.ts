/** Serves Better Auth's reads from a `Store`. It does itself what the nodes have not done of a search's shortcuts. */
import { compareTexts } from "./conditions.ts";
import { isCreationField } from "./marks.ts";
import { checkNames, type Renames } from "./renames.ts";
import {
  joinedSearch,
  pageRowsMax,
  type Condition,
  type Found,
  type Join,
  type Row,
  type Shortcuts,
} from "./rows.ts";
import type { Model, Schema } from "./schema.ts";
import type { Store } from "./store.ts";
import { recordOf } from "./values.ts";

type Result = Record<string, unknown>;

export interface Read {
  readonly model: Model;
  readonly where: readonly Condition[];
  /** Without an order, callers expect that of insertion, which most databases happen to keep. */
  readonly sortBy?: { readonly field: string; readonly descending: boolean } | undefined;
  readonly offset: number;
  readonly limit: number;
  /** Whether any match will do, if the nodes cannot tell the oldest. */
  readonly takesAny?: boolean;
  readonly likelyId?: string | undefined;
  readonly joins?: readonly (Join & { readonly isSingle: boolean })[];
}

export class Reads {
  readonly #store: Store;
  readonly #schema: Schema;
  readonly #renames: Renames;

  constructor(store: Store, schema: Schema, renames: Renames) {
    this.#store = store;
    this.#schema = schema;
    this.#renames = renames;
  }

  async count(model: Model, where: readonly Condition[]): Promise<number> {
    await this.#renames.check(model);
    return this.#store.count(model.table, where);
  }

  /** @param brought all the pages that are needed, if they have come with a join */
  async list(read: Read, brought?: readonly Found[]): Promise<Result[]> {
    const { model, where, limit, joins = [] } = read;
    if (limit === 0) return [];
    const pages = brought ?? this.#store.find(model.table, where, shortcutsOf(read));
    const found = await windowIn(pages, read);
    if (found.length === 0) await this.#renames.check(model);
    const whole = found.map(async ({ row, record, joined }) => {
      for (const [at, join] of joins.entries()) {
        const others = await this.#joined(join, row, joined?.[at]);
        record[join.table.model] = join.isSingle ? (others[0] ?? null) : others;
      }
      return record;
    });
    return Promise.all(whole);
  }

  /** @param page the first page of the join's search, if the nodes have brought it */
  async #joined(join: Join, row: Row, page: Found | null | undefined): Promise<Result[]> {
    const [search, { table, limit }] = [joinedSearch(join, row), join];
    if (search === null) return [];
    const isAll = page && (page.cursor === null || page.rows.length >= limit);
    const read = { model: this.#schema.model(table.model), where: search.where, offset: 0, limit };
    return this.list(read, isAll ? [page] : undefined);
  }
}

function orderOf({ model, sortBy }: Read): NonNullable<Read["sortBy"]> {
  return sortBy ?? { field: model.creationField, descending: false };
}

function shortcutsOf(read: Read): Shortcuts {
  const [{ offset, limit, likelyId, joins = [] }, { field, descending }] = [read, orderOf(read)];
  const order = { descending, offset, limit: Math.min(limit, pageRowsMax) };
  return {
    ...(isCreationField(field) && { order }),
    ...(likelyId !== undefined && { likelyId }),
    ...(joins.length > 0 && { joins }),
  };
}

/** Returns the rows from the offset to the limit. Unless the pages are in order, it has to read them all. */
async function windowIn(pages: AsyncIterable<Found> | Iterable<Found>, read: Read) {
  const found: { row: Row; record: Result; joined: Found["joined"] }[] = [];
  let [skipped, start]: [number | undefined, number] = [undefined, read.offset];
  for await (const { rows, joined, ...page } of pages) {
    skipped ??= page.skipped;
    start = read.offset - (skipped ?? 0);
    for (const row of rows) {
      checkNames(read.model, row);
      found.push({ row, record: recordOf(read.model.columns, row), joined });
    }
    if ((skipped !== undefined || read.takesAny) && found.length >= start + read.limit) break;
  }
  const { field, descending } = orderOf(read);
  if (skipped === undefined || !isCreationField(field))
    found.sort((a, b) => (descending ? -1 : 1) * compare(a.record[field], b.record[field]));
  return found.slice(start, start + read.limit);
}

/** Orders values of one field. As in PostgreSQL, `null` comes last. */
function compare(a: unknown = null, b: unknown = null): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  if (typeof a === "string" && typeof b === "string") return compareTexts(a, b);
  const isJson = [a, b].some((one) => /string|object/.test(typeof one) && !(one instanceof Date));
  return isJson ? compareTexts(JSON.stringify(a), JSON.stringify(b)) : Number(a) - Number(b);
}
