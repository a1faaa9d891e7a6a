/**
 * Searches, as `client.keys`, `find`, `page`, `total` and `queryMany` make them:
 *
 *   GET /fn/{function}?prefix=&after=&limit=
 *   GET /fn/{function}:find?where=&order=&descending=&prefix=&limit=&offset=&after=
 *   GET /fn/{function}:page?where=&order=&descending=&prefix=&limit=&offset=&cursor=&count=&query=&input=
 *   GET /fn/{function}:total?where=&by=&sum=&prefix=
 *   GET /fn/{function}:queryMany?keys=&query=&input=
 *   GET /fn/{function}:holderOf?name=&value=&prefix=
 *
 * The first four also take `partial`. All but the first also take their parameters as a JSON body, by `POST`.
 */
import { mergeCallOptions, noCallOptions } from "../definition/calling/call-options.ts";
import { checkKnownNames } from "../definition/checks/known-names.ts";
import { invalid, isRecord } from "../definition/checks/options.ts";
import type { IndexValue, Match, Page, SearchPage } from "../definition/search.ts";
import { LatticeError } from "../model/error.ts";
import { limits } from "../model/limits.ts";
import { holderOperation, searchOperation } from "../model/readings.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { bodyText } from "../transport/http-body.ts";
import { acceptsEvents, type HttpAnswer } from "../transport/http.ts";
import type { KeysView, MatchesView } from "../views/views.ts";
import { checkMayList } from "../model/principal.ts";
import type { AdmittedRequest } from "./authorization.ts";
import { callOptionsOf, numberOr } from "./call-headers.ts";
import { inputOf, jsonAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";

type Parameters = Readonly<Record<string, unknown>>;
type Search = <T>(options: Parameters, read?: Parameters) => Promise<T>;
type Ask = <T>(operation: string, input: Parameters) => Promise<T>;
type Answer = (search: Search, given: Parameters, ask: Ask) => Promise<unknown>;
type Row = Match<Readonly<Record<string, IndexValue>>>;

const limitDefault = 100;
/**
 * Parsers for the query parameters that are not strings. The search itself refuses invalid numbers
 * and flags.
 */
const readers: Readonly<Record<string, (text: string) => unknown>> = {
  where: inputOf,
  input: inputOf,
  keys: inputOf,
  value: inputOf,
  offset: numberOr,
  count: flagOf,
  limit: numberOr,
  descending: flagOf,
  partial: flagOf,
};

const answers: Readonly<Record<string, Answer>> = {
  keys: listKeys,
  find,
  page: (search, { cursor, count, query, input, ...options }) =>
    search(options, { cursor, count, query, input }),
  total: (search, options) => search(options),
  queryMany,
  holderOf: async (_search, given, ask) => ({
    key: await ask(holderOperation, { prefix: "", ...given }),
  }),
};

/** Whether a request under `/fn` lists or searches a function's keys. */
export function isSearch({ path, http }: AdmittedRequest): boolean {
  const isRead = http.method !== "POST" || path[0]?.includes(":") === true;
  return path.length === 1 && isRead && !acceptsEvents(http);
}

/**
 * Answers a request for which `isSearch` holds.
 * @throws LatticeError `permission_denied` if a grant is missing, or the search's own error
 */
export async function answerSearch(
  node: LatticeNode,
  request: AdmittedRequest,
): Promise<HttpAnswer> {
  const [functionName = "", type = "keys", ...rest] = request.path[0]!.split(":");
  if (!Object.hasOwn(answers, type) || rest.length > 0) {
    throw new LatticeError(
      "not_found",
      "the function's name must be followed by :holderOf, :page, :queryMany, :find or :total",
    );
  }
  checkMethod(request, "GET", ...(type === "keys" ? [] : ["POST"]));
  const parameters = await parametersOf(request, type);
  checkSearch(request, { functionName, type }, parameters);
  const { where = {}, ...given } = parameters;
  const { timeoutMs } = mergeCallOptions(noCallOptions, callOptionsOf(request.http.headers) ?? {});
  const { principal } = request;
  const asking = { functionName, principal, timeoutMs: timeoutMs ?? limits.deadlineMsDefault };
  const ask: Ask = (operation, input) =>
    node.parts.requests.ask(node.identity.id, operation, input, asking);
  const search: Search = (options, read) =>
    ask(searchOperation, { type, where, options, ...(read && { read }) });
  return jsonAnswer(await answers[type]!(search, given, ask));
}

function checkSearch(
  request: AdmittedRequest,
  { functionName, type }: { readonly functionName: string; readonly type: string },
  parameters: Parameters,
): void {
  const { where, prefix } = parameters;
  if (where !== undefined && (type === "keys" || type === "queryMany")) {
    throw invalid(type, "there is no parameter where: use /fn/{function}:find");
  }
  // The search itself checks the grant for each key on which it runs a query.
  if (type === "queryMany") return;
  checkMayList(request.principal, functionName, typeof prefix === "string" ? prefix : "");
  if (type === "holderOf")
    checkKnownNames(type, "parameter", Object.keys(parameters), ["name", "value", "prefix"]);
}

async function listKeys(search: Search, given: Parameters): Promise<KeysView> {
  const { items, ...rest } = await search<SearchPage<string>>({ limit: limitDefault, ...given });
  return { keys: items, ...rest };
}

/** Answers for as many keys as fit into a page, so that a small request cannot fill the memory. */
async function queryMany(search: Search, { keys, ...read }: Parameters): Promise<unknown> {
  if (!Array.isArray(keys)) throw invalid("queryMany", 'keys must be an array, such as ["a","b"]');
  const some = keys.slice(0, limits.pageItemsMax);
  const { items } = await search<Page<unknown>>({}, { ...read, keys: some });
  return items.length < keys.length ? { items, remaining: keys.slice(items.length) } : { items };
}

async function find(
  search: Search,
  { after = "", offset, ...given }: Parameters,
): Promise<MatchesView> {
  const misplaced = ["cursor", "count", "query"].find((name) => name in given);
  if (misplaced !== undefined) throw invalid("find", `for ${misplaced}, use /fn/{function}:page`);
  // A caller repeats its first request with `after`, and that position is already past the offset.
  const start = after === "" ? offset !== undefined && { offset } : { after: rowOf(after) };
  const options = { limit: limitDefault, ...given, ...start };
  const { items: matches, hasMore, ...omissions } = await search<SearchPage<Row>>(options);
  const last = matches.at(-1);
  const page = { matches, ...omissions };
  return hasMore && last ? { ...page, next: cursorOf(last, given["order"]) } : page;
}

async function parametersOf({ http, query }: AdmittedRequest, type: string): Promise<Parameters> {
  const texts = [...new URLSearchParams(query)];
  const ofQuery = Object.fromEntries(
    texts.map(([name, text]) => [name, Object.hasOwn(readers, name) ? readers[name]!(text) : text]),
  );
  if (http.method !== "POST") return ofQuery;
  const body = inputOf(bodyText(await http.readBody(limits.clientPayloadBytesMax))) ?? {};
  if (isRecord(body)) return { ...ofQuery, ...body };
  throw invalid(type, 'the body must be an object, such as {"where":{"amount":{"gte":100}}}');
}

function flagOf(text: string): unknown {
  if (text === "false") return false;
  return text === "true" || text === "" || text;
}

/** Encodes a row's position as a URL-safe cursor. */
function cursorOf({ key, values }: Row, order: unknown): string {
  const place = {
    key,
    values: typeof order === "string" ? { [order]: values[order] ?? null } : {},
  };
  return Buffer.from(JSON.stringify(place)).toString("base64url");
}

function rowOf(cursor: unknown): unknown {
  try {
    return JSON.parse(Buffer.from(cursor as string, "base64url").toString());
  } catch {
    throw invalid("find", "after must be the `next` of an earlier page");
  }
}
