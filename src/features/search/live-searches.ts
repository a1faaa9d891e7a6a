/**
 * Runs the searches that clients watch for live results. The `watch` feature handles them like
 * watched queries. A few times per second, this module asks every node which of the searches are
 * affected by changes on that node.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { resumed } from "../../client/searcher.ts";
import type { LeftOut, SearchInput, SearchPage } from "../../definition/search.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest, RequestName } from "../../runtime/operations.ts";
import type { Selection } from "../watch/subscriptions/selection.ts";
import type { QueryOutcome } from "../watch/subscriptions/watchers.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName, type NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { searchOperation } from "../../model/readings.ts";
import type { Principal } from "../../model/principal.ts";
import { checkValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import type { Row } from "./query/row.ts";
import type { Indexes } from "./indexes.ts";
import { ChangedKeys } from "./pages/changed-keys.ts";
import { findOf, isPaged, runsQuery, type Pages } from "./pages/pages.ts";
import { queryOf } from "./query-of.ts";

export const changesOperation: RequestName<ChangesInput, Changes> = "(changes)";
const pollMs = 200;
const pollTimeoutMs = 1_000;

/** The watched searches of one function. */
interface Watched {
  readonly searches: Map<Selection, SearchInput>;
  /** The keys whose results each live page shows, or `undefined` while it is being computed. */
  readonly shown: Map<Selection, readonly string[] | undefined>;
  /** The position reached in the change log of each node that answered the last poll. */
  positions: ReadonlyMap<NodeId, number>;
}

interface ChangesInput {
  readonly since: number;
  readonly searches: readonly SearchInput[];
  /** The asking node, if it wants to know which keys have changed. */
  readonly keysFor?: NodeId;
}

export interface Changes {
  readonly position: number;
  /** Whether each search in the request may have a new result. */
  readonly touched: readonly boolean[];
  /** The keys that have changed, if they were asked for and are known. */
  readonly keys?: readonly string[];
}

/** A watched search, with the client whose grants and identity apply to its query. */
type BoundSearch = SearchInput & { readonly watcher?: Principal };

/** Adds the watcher to a page that runs a query, in place of any that the client has stated. */
export function bindWatcher(input: Uint8Array, { id, grants }: Principal): Uint8Array {
  const search: unknown = decodeValue(input);
  if (!isPaged(search)) return input;
  const plainGrants = grants?.map(({ may, functions, keys }) => ({ may, functions, keys }));
  const watcher = runsQuery(search) ? { id, grants: plainGrants } : undefined;
  return encodeValue(checkValue({ ...search, watcher }, "watch"));
}

export class LiveSearches {
  readonly changedKeys = new ChangedKeys();
  readonly #pages: Pages;
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #changed: (name: EntityName) => void;
  readonly #watched = new Map<string, Watched>();

  /**
   * @param changed is called when a watched search must run again, with the entity name under which
   *   the watch is registered
   */
  constructor(
    runtime: Runtime,
    indexes: Indexes,
    pages: Pages,
    changed: (name: EntityName) => void,
  ) {
    this.#runtime = runtime;
    this.#indexes = indexes;
    this.#pages = pages;
    this.#changed = changed;
  }

  /** Runs an already validated watched search, and starts polling for changes that affect it. */
  async run(selection: Selection): Promise<QueryOutcome> {
    try {
      const value = await this.#compute(selection);
      return { type: "value", reading: { value: value as Value, degraded: false } };
    } catch (error) {
      const { retryable, code, message } = error as LatticeError;
      return retryable ? { type: "later" } : { type: "failed", code, message };
    }
  }

  async #compute(selection: Selection): Promise<unknown> {
    const { requests, self } = this.#runtime;
    const { functionName } = splitEntityName(selection.target.entity);
    const search = decodeValue(selection.target.input) as unknown as BoundSearch;
    if (search.type === "queryMany")
      throw new LatticeError("invalid_argument", "queryMany cannot be watched: watch a page");
    const { searches, shown } = this.#watchedOf(functionName);
    searches.set(selection, search.type === "page" ? findOf(search) : search);
    const isWanted = (): boolean => selection.watchers.size > 0;
    const options = { functionName, timeoutMs: limits.deadlineMsDefault, isWanted };
    const ask = (input: SearchInput): Promise<unknown> =>
      requests.ask(self, searchOperation, input, options);
    if (search.type === "find") return allMatches(search, ask);
    if (search.type !== "page" || !runsQuery(search)) return ask(search);
    shown.set(selection, undefined);
    const request = { operation: searchOperation, input: search, ...options };
    const page = await this.#pages.answer({ principal: search.watcher, isLive: true, ...request });
    if (shown.has(selection))
      shown.set(
        selection,
        page.items.map(({ key }) => key),
      );
    return page;
  }

  #watchedOf(functionName: string): Watched {
    let watched = this.#watched.get(functionName);
    if (watched === undefined) {
      this.#watched.set(
        functionName,
        (watched = { searches: new Map(), shown: new Map(), positions: new Map() }),
      );
      this.#pollLater(functionName, watched);
    }
    return watched;
  }

  #pollLater(functionName: string, watched: Watched): void {
    this.#runtime.scheduler.after(pollMs, () => void this.#poll(functionName, watched));
  }

  async #poll(functionName: string, watched: Watched): Promise<void> {
    const { searches } = watched;
    const untouched = await this.#untouched(functionName, watched);
    for (const selection of searches.keys()) {
      const isOver = selection.watchers.size === 0;
      if (isOver) {
        searches.delete(selection);
        watched.shown.delete(selection);
      }
      // A result without watchers is kept for a while, and must be recomputed for the next watcher.
      if (isOver || !untouched.has(selection)) this.#changed(selection.target.entity);
    }
    if (searches.size === 0) this.#watched.delete(functionName);
    else this.#pollLater(functionName, watched);
  }

  /** Returns the watched searches for which every node reports no relevant change. */
  async #untouched(functionName: string, watched: Watched): Promise<ReadonlySet<Selection>> {
    const { requests, self } = this.#runtime;
    const [selections, searches] = [[...watched.searches.keys()], [...watched.searches.values()]];
    const before = watched.positions;
    const positions = new Map<NodeId, number>();
    const options = { functionName, timeoutMs: pollTimeoutMs };
    const ask = async (node: NodeId): Promise<Changes> => {
      const input: ChangesInput = {
        since: before.get(node) ?? -1,
        searches,
        ...(watched.shown.size > 0 && { keysFor: self }),
      };
      const changes = await requests.ask(node, changesOperation, input, options);
      positions.set(node, changes.position);
      return changes;
    };
    const nodes = [...new Set([self, ...requests.peers, ...before.keys()])];
    const answers = await Promise.all(
      nodes.map((node) => ask(node).catch((): Changes => ({ position: -1, touched: [] }))),
    );
    watched.positions = positions;
    const outdated = outdatedPages(watched, answers);
    return new Set(
      selections.filter(
        (selection, at) =>
          !outdated.has(selection) && answers.every(({ touched }) => touched[at] === false),
      ),
    );
  }

  /** Tells another node which of its watched searches are affected by this node's changes. */
  changes({ functionName, input }: NodeRequest<ChangesInput>): Changes {
    const { registry } = this.#runtime;
    const { since, searches, keysFor } = input;
    const keys = keysFor === undefined ? undefined : this.changedKeys.take(functionName, keysFor);
    const queries = searches.map((search) => queryOf(registry.find(functionName), search));
    const log = this.#indexes.changesOf(functionName);
    return {
      position: log?.position ?? -1,
      touched: log?.touches(since, queries) ?? [],
      ...(keys && { keys }),
    };
  }
}

/** Returns the live pages that may show the result of a key that has changed. */
function outdatedPages({ shown }: Watched, answers: readonly Changes[]): ReadonlySet<Selection> {
  if (answers.some(({ keys }) => keys === undefined)) return new Set(shown.keys());
  const changed = new Set(answers.flatMap(({ keys }) => keys!));
  const isOutdated = (page: Selection): boolean =>
    shown.get(page)?.some((key) => changed.has(key)) ?? true;
  return new Set(changed.size === 0 ? [] : [...shown.keys()].filter(isOutdated));
}

async function allMatches(
  search: SearchInput,
  ask: (input: SearchInput) => Promise<unknown>,
): Promise<readonly Row[] | SearchPage<Row>> {
  const most = limits.watchedMatchesMax;
  const limit = Math.min(search.options.limit ?? Infinity, most + 1);
  // Matches are deduplicated by key, because a key may move from one page into the next.
  const found = new Map<string, Row>();
  let leftOut: LeftOut | undefined;
  for (let { options } = search; found.size < limit;) {
    const input = { ...search, options: { ...options, limit: limit - found.size } };
    const page = (await ask(input)) as SearchPage<Row>;
    leftOut ??= page.leftOut;
    for (const row of page.items) found.set(row.key, row);
    if (!page.hasMore) break;
    options = resumed(options, page.items.at(-1));
  }
  const items = [...found.values()];
  if (items.length <= most)
    return leftOut && search.takesPage ? { items, hasMore: false, leftOut } : items;
  const message = `a watched search has at most ${most} matches: narrow it, or give a limit`;
  throw new LatticeError("too_large", message);
}
