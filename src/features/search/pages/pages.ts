/** Answers `page` and `queryMany`: validates them, finds the keys, checks grants, runs the query. */
import { encodeValue } from "../../../codec/value-bytes.ts";
import { boolean, checkOptions, invalid, isRecord } from "../../../definition/checks/options.ts";
import type { Page, SearchInput, SearchPage } from "../../../definition/search.ts";
import { plainMetadata } from "../../../model/call-metadata.ts";
import { endsOf, spanGrowth } from "../../../model/cursor-span.ts";
import { noBytes } from "../../../model/empty.ts";
import { limits } from "../../../model/limits.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import type { KeyRing } from "../cursor-keys/key-ring.ts";
import { queryOf } from "../query-of.ts";
import type { FindQuery } from "../query/query.ts";
import type { Row } from "../query/row.ts";
import { isOfFunction, type Searches } from "../searches.ts";
import { checkMayList } from "../../../model/principal.ts";
import { checkMayRead } from "./access.ts";
import { checkQuery, type Batch, type Origin } from "./batch.ts";
import { boundTo, cursorAfter, CursorError, cutToSpan, isBoundTo, positionOf } from "./cursor.ts";
import { gatherResults, type Results } from "./gather-results.ts";

const limitDefault = 100;
const text = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string",
};
const anyValue = {
  wanted: "a value",
  accepts: (value: unknown): value is Value => value !== undefined,
};
const pageRules = {
  cursor: {
    wanted: "a string",
    accepts: (value: unknown): value is string | null => value === null || text.accepts(value),
  },
  count: { ...boolean, default: false },
  query: text,
  input: anyValue,
};
const manyRules = {
  keys: {
    wanted: "an array of strings",
    accepts: (value: unknown): value is string[] =>
      Array.isArray(value) && value.every(text.accepts),
    default: null,
  },
  query: { ...text, default: null },
  input: anyValue,
};
const manyOptionRules = { timeoutMs: undefined, signal: undefined };

type KeyPage = Page<{ readonly key: string }>;

export interface PageRequest extends NodeRequest<SearchInput> {
  /** Whether the page is watched, so that its keys need the grant `watch` instead of `query`. */
  readonly isLive?: boolean;
}

/** Whether a search is answered by `Pages`. */
export function isPaged(search: unknown): search is SearchInput {
  return isRecord(search) && (search["type"] === "page" || search["type"] === "queryMany");
}

/** Whether a search returns the results of a query. */
export function runsQuery({ read }: SearchInput): boolean {
  return isRecord(read) && read["query"] !== undefined;
}

/** Returns the search for the matches of a page. */
export function findOf({ where, options }: SearchInput): SearchInput {
  return { type: "find", where, options };
}

/** Returns the request from which other nodes parse the same search. */
function inputOf(query: FindQuery): object {
  const { where, prefix, order, descending, after, limit, offset, count, brief } = query;
  const options: Record<string, unknown> = { prefix, descending, limit, offset, count, brief };
  if (query.partial) options["partial"] = true;
  if (order !== undefined) options["order"] = order;
  if (after !== undefined) options["after"] = after;
  return { type: "find", where, options };
}

function pageOptionsOf(read: unknown) {
  const misplaced = ["limit", "offset", "order"].find((name) => isRecord(read) && name in read);
  if (misplaced !== undefined) throw invalid("page", `${misplaced} is an option of find`);
  return checkOptions("page", read, pageRules, "{ query, cursor }");
}

/** Gives each item the `unindexed` of its key's row. */
function withUnindexed(
  items: readonly Pick<Row, "key">[],
  rows: readonly Row[],
): readonly Pick<Row, "key" | "unindexed">[] {
  if (!rows.some((row) => row.unindexed)) return items;
  const flawed = new Map(rows.filter((row) => row.unindexed).map((row) => [row.key, row]));
  return items.map((item) => {
    const unindexed = flawed.get(item.key)?.unindexed;
    return unindexed ? { ...item, unindexed } : item;
  });
}

export class Pages {
  readonly #runtime: Runtime;
  readonly #searches: Searches;
  readonly #keyRing: KeyRing;
  #changeCount = 0;

  constructor(runtime: Runtime, searches: Searches, keyRing: KeyRing) {
    this.#keyRing = keyRing;
    this.#runtime = runtime;
    this.#searches = searches;
  }

  /** Call this after every commit, and after every change of a partition's role, copy or code. */
  noteChange(): void {
    this.#changeCount += 1;
  }

  answer(request: PageRequest): Promise<KeyPage> {
    return request.input.type === "page" ? this.#page(request) : this.#queryMany(request);
  }

  async #queryMany(request: PageRequest): Promise<Pick<Results, "items">> {
    const { read, options } = request.input;
    checkOptions("queryMany", options, manyOptionRules, "name, keys, query, input, { signal }");
    const { keys, query, input } = checkOptions("queryMany", read, manyRules, "name, keys, query");
    const batch = this.#batchOf(request, query, input);
    const { items } = await this.#results(request, batch, keys.slice(0, limits.pageItemsMax));
    return { items };
  }

  async #page(request: PageRequest): Promise<KeyPage> {
    const { functionName, principal } = request;
    const { where, read } = request.input;
    const { query, input, cursor, count } = pageOptionsOf(read);
    const search = queryOf(
      this.#runtime.registry.find(functionName),
      findOf(request.input),
    ) as FindQuery;
    if (principal !== undefined) checkMayList(principal, functionName, search.prefix);
    if (query === undefined && input !== undefined) throw invalid("page", "input needs a query");
    const batch = query === undefined ? undefined : this.#batchOf(request, query, input);
    const origin = this.#originOf(search);
    const found = await this.#find(request, search, { cursor, count });
    const { items: rows, hasMore, leftOut, missing } = found;
    const { items, keyCount } = batch
      ? await this.#results(
          request,
          { where, ...batch },
          rows.map(({ key }) => key),
          origin,
        )
      : { items: rows, keyCount: rows.length };
    const last = hasMore || keyCount < rows.length ? rows[keyCount - 1] : undefined;
    const page: { -readonly [K in keyof KeyPage]: KeyPage[K] } = {
      items: withUnindexed(items, rows),
    };
    if (last) page.cursor = await this.#cursorFor(request, cursorAfter(last, search));
    if (found.count !== undefined) page.count = found.count;
    if (leftOut) page.leftOut = leftOut;
    if (missing) page.missing = missing;
    return page;
  }

  #originOf(search: FindQuery): Origin {
    const { routes } = this.#runtime;
    const { epoch } = routes;
    const changeCount = this.#changeCount;
    return { search, isCurrent: () => changeCount === this.#changeCount && epoch === routes.epoch };
  }

  async #find(
    request: PageRequest,
    search: FindQuery,
    { cursor, count }: { readonly cursor: string | null | undefined; readonly count: boolean },
  ): Promise<SearchPage<Row> & Pick<KeyPage, "count">> {
    const ends = endsOf(cursor ?? "");
    const from = ends.from && (await this.#plain(request, ends.from));
    const to = ends.to && (await this.#plain(request, ends.to));
    const limit = request.input.options.limit ?? limitDefault;
    const query: FindQuery = {
      ...search,
      limit: Math.min(to === undefined ? limit : limit * spanGrowth, limits.pageItemsMax),
      after: from ? positionOf(from, search) : search.after,
      offset: from ? 0 : search.offset,
      count: count || search.count,
      brief: runsQuery(request.input),
    };
    const asked = { ...request, input: inputOf(query) };
    const found = (await this.#searches.search(asked, query)) as SearchPage<Row>;
    return to === undefined ? found : cutToSpan(found, to, search);
  }

  /** Encrypts the cursor of a function's search, which its caller may not be allowed to read. */
  #cursorFor(request: PageRequest, cursor: string): string | Promise<string> {
    if (!isOfFunction(request)) return cursor;
    return this.#keyRing.seal(boundTo(request.functionName, cursor));
  }

  async #plain(request: PageRequest, cursor: string): Promise<string> {
    const plain = await this.#keyRing.open(cursor);
    if (plain === undefined)
      throw new CursorError("of this cluster, and this one is damaged or from another");
    // The caller of a function could forge a plain cursor, to learn what the function hides.
    const isOwn = plain !== cursor && isBoundTo(request.functionName, plain);
    if (isOwn || !isOfFunction(request)) return plain;
    throw new CursorError("of the same search in a function");
  }

  #batchOf(request: PageRequest, query: string, input: Value | undefined): Omit<Batch, "keys"> {
    const { registry } = this.#runtime;
    const { functionName, principal } = request;
    if (principal !== undefined) registry.checkForClients(functionName, query);
    checkQuery(registry, functionName, query);
    const { chain, trace, readTag, inSession, principal: id } = request.requester ?? plainMetadata;
    const requester = {
      chain,
      trace,
      readTag,
      principal: principal?.id ?? id,
      ...(inSession && { inSession }),
    };
    return { query, input: input === undefined ? noBytes : encodeValue(input), requester };
  }

  #results(
    request: PageRequest,
    batch: Omit<Batch, "keys">,
    keys: readonly string[],
    origin?: Origin,
  ): Promise<Results> {
    const { functionName, principal, isLive } = request;
    if (principal !== undefined) {
      const permission = isLive
        ? "watch"
        : this.#runtime.registry.permissionFor(functionName, batch.query);
      checkMayRead(principal, permission, functionName, keys);
    }
    return gatherResults(this.#runtime, { request, batch, origin }, keys);
  }
}
