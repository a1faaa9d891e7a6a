/** Answers searches on a node, by the cheapest way that each allows. */
import type { AnyFunction, Condition as OnIndex, QueryContext, Shape } from "latticework";
import { creationsIn, markedOf, type Marked } from "./marks.ts";
import type { rowIndex } from "./row-index.ts";
import {
  joinedSearch,
  keyOf,
  pageRowsMax,
  sampleCountMax,
  type Condition,
  type Field,
  type Found,
  type Row,
  type Sample,
  type Search,
  type Table,
} from "./rows.ts";
import { candidatesOf, claimOf, valueIn } from "./terms.ts";

export type Reader = Pick<
  QueryContext<Shape>,
  "caller" | "fail" | "find" | "get" | "holderOf" | "queryMany" | "total"
>;

type RowFunction = Omit<AnyFunction, "queries"> & {
  readonly index: typeof rowIndex;
  readonly queries: { read(ctx: never, where: readonly Condition[]): Row | null };
};

type Candidates = {
  readonly term?: string | OnIndex<string>;
  readonly mark?: OnIndex<string>;
  readonly created?: OnIndex<string>;
};

/** A row is joined only if all is shorter than this. Even at three bytes a character, a result holds it. */
const joinedCharactersMax = 300_000;

/** All tables share one function, so a search that took its lock would make all commits take turns. */
export const unlocked = { readFrom: "primary" } as const;

export class Finder {
  readonly #ctx: Reader;
  readonly #rows: RowFunction;
  readonly #isInTransaction: boolean;

  constructor(ctx: Reader, rows: RowFunction, { isInTransaction }: { isInTransaction: boolean }) {
    this.#ctx = ctx;
    this.#rows = rows;
    this.#isInTransaction = isInTransaction;
  }

  async find(search: Search): Promise<Found> {
    const names = search.shortcuts?.tables;
    if (names) return { rows: [], cursor: null, tables: await this.#tables(names) };
    const found = (await this.#byKey(search)) ?? (await this.#byIndex(search));
    const [row, joins = []] = [found.rows[0], search.shortcuts?.joins];
    if (found.rows.length !== 1 || joins.length === 0) return found;
    const searches = joins.map((join) => joinedSearch(join, row!));
    const joined = await Promise.all(searches.map(async (one) => one && this.find(one)));
    const whole = { ...found, joined };
    return JSON.stringify(whole).length > joinedCharactersMax ? found : whole;
  }

  async #tables(names: readonly string[]): Promise<Sample[]> {
    const tables: Sample[] = [];
    let lt = "\u{10FFFF}";
    while (tables.length < sampleCountMax) {
      const sample = await this.#lastIn({ lt });
      if (sample === undefined) return tables;
      tables.push(sample);
      lt = creationsIn(sample.model).prefix;
    }
    const missing = names.filter((name) => !tables.some(({ model }) => model === name));
    const others = await Promise.all(missing.map((name) => this.#lastIn(creationsIn(name))));
    return [...tables, ...others.filter((sample) => sample !== undefined)];
  }

  /** Samples the last row in a range of the index `created`. */
  async #lastIn(range: { lt: string } | { prefix: string }): Promise<Sample | undefined> {
    const options = { ...unlocked, order: "created", descending: true, limit: 1 } as const;
    for (let created = range; ;) {
      const [match] = (await this.#ctx.find(this.#rows, { created }, options).page()).items;
      if (match === undefined) return undefined;
      const model = match.values.created!.replace(/\t[^\t]*$/, "");
      const row = await this.#ctx.get(this.#rows, match.key).read([]);
      if (row) return { model, fields: Object.keys(row), isUser: match.values.user !== null };
      created = { ...range, lt: match.values.created! };
    }
  }

  /** An id or a claim leads straight to its row, while a search asks every node, and waits for their indexes. */
  async #byKey({ table, where, cursor, shortcuts }: Search): Promise<Found | undefined> {
    const read = async (key: string | undefined): Promise<Found | undefined> => {
      const row = key && (await this.#ctx.get(this.#rows, key).read(where));
      return row ? { rows: [row], cursor: null } : undefined;
    };
    const withId = (id: Field) => read(keyOf(table.model, id));
    const id = valueIn(where, "id");
    if (id !== undefined) return (await withId(id)) ?? { rows: [], cursor: null };
    if (cursor !== null) return undefined;
    let found = shortcuts?.likelyId === undefined ? undefined : await withId(shortcuts.likelyId);
    for (const fields of table.unique) {
      if (found) break;
      const [name, value] = claimOf(table, fields, (field) => valueIn(where, field));
      if (value !== null) found = await read(await this.#ctx.holderOf(this.#rows, name, value));
    }
    // Rows written before the field became unique have no claim, so the caller searches if none is found.
    return found;
  }

  /** Returns the rows that have some unique values, claimed or not. It may stop once it has found two. */
  async allWith(search: Search): Promise<Found> {
    const rows: Row[] = [];
    let cursor: string | null = null;
    do {
      const found: Found = await this.#page({ ...search, cursor }, candidatesOf(search), {
        limit: pageRowsMax,
      });
      rows.push(...found.rows);
      ({ cursor } = found);
    } while (cursor !== null && rows.length < 2);
    return { rows, cursor: null };
  }

  async #byIndex(search: Search): Promise<Found> {
    const { table, where, shortcuts } = search;
    const unique = table.unique.find((fields) =>
      fields.every((field) => (valueIn(where, field) ?? null) !== null),
    );
    if (unique !== undefined && shortcuts?.count !== true) {
      const found = await this.allWith(search);
      if (found.rows.length < 2) return found;
      this.#ctx.fail("failed_precondition", sharedValue(table, unique, found.rows));
    }
    if (search.shortcuts) return this.#byMarks(search);
    return this.#page(search, candidatesOf(search), { limit: pageRowsMax });
  }

  async #byMarks(search: Search): Promise<Found> {
    const { table, shortcuts: { count, order } = {} } = search;
    const marked = markedOf(search);
    const { wanted, unwanted, isExact } = marked;
    if (count && isExact) {
      const [all, others = 0] = await Promise.all([
        this.#count(wanted ? { mark: wanted } : { term: table.model }),
        unwanted && this.#count({ mark: { ...wanted, ...unwanted } }),
      ]);
      return { rows: [], cursor: null, count: Math.max(0, all - others) };
    }
    const narrow = narrowed(search, marked);
    if (order === undefined)
      return this.#page(search, narrow ?? candidatesOf(search), { limit: pageRowsMax });
    const skipped = isExact && unwanted === undefined ? order.offset : 0;
    const limit = Math.min(pageRowsMax, order.offset - skipped + order.limit);
    const options = { order: "created", descending: order.descending, offset: skipped, limit };
    const where = { ...narrow, created: creationsIn(table.model) };
    return { ...(await this.#page(search, where, options)), skipped };
  }

  async #page({ where, cursor }: Search, candidates: Candidates, options: object): Promise<Found> {
    const page = await this.#ctx
      .find(this.#rows, candidates, { ...options, ...unlocked })
      .page({ query: "read", input: where, cursor });
    const found = page.items.filter(({ result }) => result !== null);
    const keys = found.map(({ key }) => key);
    // A transaction reads the rows again, to lock them and to see its own changes.
    const rows = this.#isInTransaction
      ? await this.#ctx.queryMany(this.#rows, keys, "read", where)
      : found.map(({ result }) => result);
    return { rows: rows.filter((row) => row !== null), cursor: page.cursor ?? null };
  }

  async #count(where: Candidates): Promise<number> {
    return (await this.#ctx.total(this.#rows, { where, ...unlocked })).count;
  }
}

/** Says that rows which are older than a unique constraint violate it. It quotes no value, which may be secret. */
export function sharedValue(
  { model }: Table,
  fields: readonly string[],
  rows: readonly Row[],
): string {
  const ids = rows
    .slice(0, 2)
    .map(({ id }) => JSON.stringify(id))
    .join(" and ");
  return `the ${model} rows ${ids} have the same ${fields.join(" and ")}, which is unique: change or delete one of them by its id`;
}

/** The conditions on the index that say more than the table's name. A node reads least if there is only one. */
function narrowed(search: Search, { wanted, isExact }: Marked): Candidates | undefined {
  const { term } = candidatesOf(search);
  const terms = term === search.table.model ? undefined : { term };
  return wanted ? { mark: wanted, ...(!isExact && terms) } : terms;
}
