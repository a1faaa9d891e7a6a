/**
 * The caller's side of `keys`, `find`, `total` and `queryMany`. A node validates the search and
 * merges the results; this file pages through them.
 */
import { searchOptionsOf, type CallOptions } from "../definition/calling/call-options.ts";
import type { HandleCallee } from "../definition/calling/handle.ts";
import type { Watch } from "../definition/calling/watch.ts";
import { holderOf } from "./holders.ts";
import { invalid, isRecord } from "../definition/checks/options.ts";
import type { KeyResult } from "../definition/pages.ts";
import type {
  Omissions,
  Page,
  Searcher,
  SearchInput,
  SearchOptions,
  SearchPage,
} from "../definition/search.ts";
import type { LatticeError } from "../model/error.ts";
import { hashText } from "../model/hash-text.ts";
import { clientLimits } from "../model/client-limits.ts";
import { searchOperation } from "../model/readings.ts";
import { checkValue } from "../model/value-check.ts";

type Options = SearchOptions & SearchInput["options"];

interface Search {
  readonly functionName: string;
  readonly input: SearchInput;
  readonly options: CallOptions;
}

/** Makes the calls and watches of searches. */
export interface SearchCallee extends Pick<HandleCallee, "call" | "watch"> {
  /** Returns the `call` for all the requests of one loop or one `queryMany`. @default `call` */
  readonly bound?: (() => HandleCallee["call"]) | undefined;
}

/** The members of a `Searcher`, each with its callee as a first argument. */
export const searches = {
  keys: (callee: SearchCallee, name: string, options?: Options) =>
    all(callee, searchOf("keys", name, {}, options)),
  find(callee: SearchCallee, name: string, where: unknown, options?: Options) {
    const search = searchOf("find", name, where, options);
    const limit = options?.limit === 0 ? 0 : 1;
    const one = (): Search => withOptions(search, { ...search.input.options, limit });
    const matches: Omissions & Record<string, unknown> = {
      first: (): Promise<unknown> => collected(callee, one(), matches).then(([match]) => match),
      toArray: (): Promise<unknown> => collected(callee, search, matches),
      page: (read: unknown = {}) => pending(callee, reading(search, "page", read)),
      watch: () => listsOf(watched(callee, search)),
    };
    return all(callee, search, matches);
  },
  total(callee: SearchCallee, name: string, given?: Options) {
    const { where, ...options } = { where: {}, ...given };
    return pending(callee, searchOf("total", name, where, options));
  },
  queryMany(
    callee: SearchCallee,
    name: string,
    keys: unknown,
    ...[query, input, options]: [string, unknown, Options?]
  ) {
    const ask = askerOf(callee);
    return allResults(keys, (some) => {
      const search = searchOf("queryMany", name, {}, options);
      return ask(reading(search, "queryMany", { keys: some, query, input }));
    });
  },
  holderOf,
};

export function searcherOf<F, I extends boolean = false>(callee: SearchCallee): Searcher<F, I> {
  const members = Object.entries<(callee: SearchCallee, ...rest: never[]) => unknown>(searches);
  const bound = members.map(([name, search]) => [name, search.bind(undefined, callee)]);
  return Object.fromEntries(bound) as Searcher<F, I>;
}

function askerOf({ call, bound }: SearchCallee): (search: Search) => Promise<unknown> {
  const send = bound?.() ?? call;
  return (search) => send({ key: "*", operation: searchOperation, ...search });
}

function watched({ watch }: SearchCallee, search: Search): Watch<unknown> {
  // The key only selects a node. Equal searches get the same key, so that they are evaluated once.
  const key = `*${hashText(JSON.stringify(search.input)).toString(36)}`;
  return watch({ ...search, key, query: searchOperation });
}

function pending(callee: SearchCallee, search: Search): object {
  const result = lazily(() => askerOf(callee)(search));
  return Object.assign(result, { watch: () => watched(callee, search) });
}

function all(callee: SearchCallee, search: Search, told: Omissions = {}): object {
  return Object.assign(told, { [Symbol.asyncIterator]: () => itemsOf(callee, search, told) });
}

async function* itemsOf(callee: SearchCallee, search: Search, told: Omissions): AsyncGenerator {
  const ask = askerOf(callee);
  let rest: Search | undefined = search;
  told.leftOut = told.missing = undefined;
  for (let next: Promise<unknown> | undefined = ask(search); rest !== undefined;) {
    const page = (await next) as SearchPage<unknown>;
    noteOmissions(told, page);
    rest = behind(rest, page);
    // The nodes work on the next page while this one is read; a reader who leaves never awaits it.
    next = rest && ask(rest);
    next?.catch(() => undefined);
    for (const item of page.items) yield item;
  }
}

/**
 * Reads all pages. This chains the promises of the calls, because those of a handler cannot crash its
 * node if they fail unawaited, whereas that of an `async` function could.
 */
function collected(callee: SearchCallee, search: Search, told: Omissions): Promise<unknown[]> {
  const ask = askerOf(callee);
  const items: unknown[] = [];
  const own: Omissions = {};
  const readOn = (part: Search): Promise<unknown[]> =>
    ask(part).then((answer) => {
      const page = answer as SearchPage<unknown>;
      const rest = behind(part, page);
      items.push(...page.items);
      Object.assign(told, noteOmissions(own, page));
      return rest ? readOn(rest) : withOmissions(items, own);
    });
  return readOn(search);
}

/** Returns the search for what follows one of its pages, or `undefined` if that was the last. */
function behind(search: Search, { items, hasMore }: SearchPage<unknown>): Search | undefined {
  const { options } = search.input;
  const limit = options.limit === undefined ? undefined : options.limit - items.length;
  if (!hasMore || limit === 0) return undefined;
  return withOptions(search, { ...resumed(options, items.at(-1)), limit });
}

function withOptions(search: Search, options: SearchInput["options"]): Search {
  return { ...search, input: { ...search.input, options } };
}

/** Adds what a page leaves out to what the earlier pages of its search have, and returns the sum. */
export function noteOmissions(sum: Omissions, { leftOut, missing }: Omissions): Omissions {
  sum.leftOut ??= leftOut;
  sum.missing = missing ? [...new Set([...(sum.missing ?? []), ...missing])] : sum.missing;
  return sum;
}

/** The properties are not enumerable, so the list remains a plain value. */
function withOmissions(list: unknown[], { leftOut, missing }: Omissions): unknown[] {
  return Object.defineProperties(list, {
    leftOut: { value: leftOut },
    missing: { value: missing },
  });
}

/** Returns the options that continue a search behind its last item, which is a key or a match. */
export function resumed(options: SearchInput["options"], last: unknown): SearchInput["options"] {
  if (!isRecord(last)) return { ...options, after: last };
  const { order, offset } = options as { readonly order?: string; readonly offset?: number };
  // The other values are left out, because arrays could make the request too large.
  const values = Object.entries(last["values"] as object).filter(([name]) => name === order);
  const after = { key: last["key"], values: Object.fromEntries(values) };
  return { ...options, after, ...(offset !== undefined && { offset: 0 }) };
}

/** Asks until every key has its result. A node answers for as many keys as fit into a page. */
async function allResults(
  given: unknown,
  ask: (keys: unknown) => Promise<unknown>,
): Promise<unknown[]> {
  if (!Array.isArray(given)) throw invalid("queryMany", "keys must be an array");
  const keys = given.slice();
  const results: unknown[] = [];
  let count = Math.min(keys.length, clientLimits.pageItemsMax);
  do {
    try {
      const page = await ask(keys.slice(results.length, results.length + count));
      for (const { result } of (page as Page<KeyResult<unknown>>).items) results.push(result);
    } catch (error) {
      // The keys share a request with the input, so half as many may fit.
      count >>= 1;
      if (count === 0 || (error as LatticeError).code !== "too_large") throw error;
    }
  } while (results.length < keys.length);
  return results;
}

function reading(search: Search, type: SearchInput["type"], read: unknown): Search {
  const { where, options } = search.input;
  return { ...search, input: { type, where, options, read: checkValue(read, type) } };
}

/**
 * Turns the pages of a watched `find` into lists with their `Omissions`. A generator would not
 * do, because it cannot be ended while it waits.
 */
function listsOf(results: Watch<unknown>): Watch<unknown> {
  return {
    ...results,
    [Symbol.asyncIterator]() {
      const iterator = results[Symbol.asyncIterator]();
      const lists: AsyncIterableIterator<unknown> = {
        async next() {
          const result = await iterator.next();
          if (result.done === true || Array.isArray(result.value)) return result;
          const page = result.value as SearchPage<unknown>;
          return { done: false, value: withOmissions([...page.items], page) };
        },
        return: () => iterator.return!(),
        [Symbol.asyncIterator]: () => lists,
      };
      return lists;
    },
  };
}

/** Returns a thenable that calls `make` only when it is first awaited. */
export function lazily<T>(make: () => Promise<T>): Pick<Promise<T>, "then" | "catch" | "finally"> {
  let promise: Promise<T> | undefined;
  const made = (): Promise<T> => (promise ??= make());
  return {
    then: (fulfilled, rejected) => made().then(fulfilled, rejected),
    catch: (rejected) => made().catch(rejected),
    finally: (settled) => made().finally(settled),
  };
}

/**
 * Refuses conditions and prefixes that are `undefined`, or left empty by it. They would be dropped on
 * the way to the node, so a missing user name would match every user's keys. A bound may be `undefined`
 * beside a defined part, and a literal `{}` matches everything.
 */
function checkDefined(type: string, where: unknown, options: { readonly prefix?: unknown }): void {
  const refuse = (name: string): never => {
    throw invalid(type, `${name} is undefined: to match every key, give no such condition`);
  };
  if ("prefix" in options && options.prefix === undefined) refuse("prefix");
  if (where === undefined) throw invalid(type, "where is undefined: to match every key, pass {}");
  for (const [name, wanted] of isRecord(where) ? Object.entries(where) : []) {
    if (wanted === undefined) refuse(name);
    if (!isRecord(wanted)) continue;
    const isEmpty = Object.values(wanted).every((part) => part === undefined);
    for (const part in wanted)
      if (wanted[part] === undefined && (isEmpty || !/^[gl]te?$/.test(part)))
        refuse(`${name}.${part}`);
  }
}

function searchOf(
  type: SearchInput["type"],
  functionName: string,
  where: unknown,
  { timeoutMs, signal, ...options }: Options = {},
): Search {
  checkDefined(type, where, options);
  const input = checkValue({ type, where, options }, type) as unknown as SearchInput;
  return { functionName, input, options: searchOptionsOf({ timeoutMs, signal }) };
}
