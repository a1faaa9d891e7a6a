/** Runs the searches that clients watch. The `watch` feature handles them like watched queries. */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { noteOmissions, resumed } from "../../client/searcher.ts";
import type { Omissions, SearchInput, SearchPage } from "../../definition/search.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { failedOutcome } from "../watch/query-outcome.ts";
import type { Selection } from "../watch/subscriptions/selection.ts";
import type { QueryOutcome } from "../watch/subscriptions/watchers.ts";
import type { ReadTag } from "../watch/tracking/read-tags.ts";
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { searchOperation } from "../../model/readings.ts";
import { plainPrincipal, type Principal } from "../../model/principal.ts";
import { checkValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import type { Row } from "./query/row.ts";
import { isPaged, runsQuery, type Pages } from "./pages/pages.ts";

/** A watched search, with the client whose grants and identity apply to its query. */
type BoundSearch = SearchInput & { readonly watcher?: Principal };

/** Adds the watcher to a page that runs a query, in place of any that the client has stated. */
export function bindWatcher(input: Uint8Array, principal: Principal): Uint8Array {
  const search: unknown = decodeValue(input);
  if (!isPaged(search)) return input;
  const watcher = runsQuery(search) ? plainPrincipal(principal) : undefined;
  return encodeValue(checkValue({ ...search, watcher }, "watch"));
}

export class LiveSearches {
  readonly #runtime: Runtime;
  readonly #pages: Pages;

  constructor(runtime: Runtime, pages: Pages) {
    this.#runtime = runtime;
    this.#pages = pages;
  }

  /** Runs an already validated watched search. */
  async run(selection: Selection, readTag: ReadTag): Promise<QueryOutcome> {
    try {
      const value = await this.#compute(selection, readTag);
      return { type: "value", reading: { value: value as Value, degraded: false } };
    } catch (error) {
      return failedOutcome(error as LatticeError);
    }
  }

  #compute(selection: Selection, readTag: ReadTag): Promise<unknown> {
    const { requests, self } = this.#runtime;
    const { functionName } = splitEntityName(selection.target.entity);
    const search = decodeValue(selection.target.input) as unknown as BoundSearch;
    if (search.type === "queryMany")
      throw new LatticeError("invalid_argument", "queryMany cannot be watched: watch a page");
    const isWanted = (): boolean => selection.watchers.size > 0;
    const requester = { ...plainMetadata, readTag };
    const options = { functionName, timeoutMs: limits.deadlineMsDefault, isWanted, requester };
    const ask = (input: SearchInput): Promise<unknown> =>
      requests.ask(self, searchOperation, input, options);
    if (search.type === "find") return allMatches(search, ask);
    if (search.type !== "page" || !runsQuery(search)) return ask(search);
    const request = { operation: searchOperation, input: search, ...options };
    return this.#pages.answer({ principal: search.watcher, isLive: true, ...request });
  }
}

async function allMatches(
  search: SearchInput,
  ask: (input: SearchInput) => Promise<unknown>,
): Promise<readonly Row[] | SearchPage<Row>> {
  const most = limits.watchedMatchesMax;
  const limit = Math.min(search.options.limit ?? Infinity, most + 1);
  // Matches are deduplicated by key, because a key may move from one page into the next.
  const found = new Map<string, Row>();
  const omissions: Omissions = {};
  for (let { options } = search; found.size < limit;) {
    const input = { ...search, options: { ...options, limit: limit - found.size } };
    const page = (await ask(input)) as SearchPage<Row>;
    noteOmissions(omissions, page);
    for (const row of page.items) found.set(row.key, row);
    if (!page.hasMore) break;
    options = resumed(options, page.items.at(-1));
  }
  const items = [...found.values()];
  const { leftOut, missing } = omissions;
  const told = { ...(leftOut && { leftOut }), ...(missing && { missing }) };
  if (items.length <= most) return leftOut || missing ? { items, hasMore: false, ...told } : items;
  const message = `a watched search has at most ${most} matches: narrow it, or give a limit`;
  throw new LatticeError("too_large", message);
}
