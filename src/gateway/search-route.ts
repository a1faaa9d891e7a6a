/**
 * Searches, as `client.keys`, `find` and `total` make them:
 *
 *   GET /fn/{function}?prefix=&after=&limit=
 *   GET /fn/{function}:find?where=&order=&descending=&prefix=&after=&limit=
 *   GET /fn/{function}:total?where=&by=&sum=&partial=&prefix=
 *
 * The last two also take their parameters as a JSON body, by `POST`.
 */
import { mergeCallOptions, noCallOptions } from "../definition/calling/call-options.ts";
import { invalid, isRecord } from "../definition/checks/options.ts";
import type { IndexValue, Match, SearchPage } from "../definition/search.ts";
import { LatticeError } from "../model/error.ts";
import { limits } from "../model/limits.ts";
import { searchOperation } from "../model/readings.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { bodyText } from "../transport/http-body.ts";
import { acceptsEvents, type HttpAnswer } from "../transport/http.ts";
import type { KeysView, MatchesView } from "../views/views.ts";
import { demand, type AdmittedRequest } from "./authorization.ts";
import { callOptionsOf, numberOr } from "./call-headers.ts";
import { inputOf, jsonAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";

type Parameters = Readonly<Record<string, unknown>>;
type Row = Match<Readonly<Record<string, IndexValue>>>;

const limitDefault = 100;
/**
 * Parsers for the query parameters that are not strings. The search itself refuses invalid numbers
 * and flags.
 */
const readers: Readonly<Record<string, (text: string) => unknown>> = {
  where: (text) => inputOf(text),
  limit: numberOr,
  descending: flagOf,
  partial: flagOf,
};

/** Whether a request under `/fn` lists or searches a function's keys. */
export function isSearch({ path, http }: AdmittedRequest): boolean {
  const isRead = http.method !== "POST" || path[0]?.includes(":") === true;
  return path.length === 1 && isRead && !acceptsEvents(http);
}

/**
 * Answers a `keys`, `find` or `total` request.
 * @throws LatticeError `permission_denied` without the `list` grant, or the search's own error
 */
export async function answerSearch(
  node: LatticeNode,
  request: AdmittedRequest,
): Promise<HttpAnswer> {
  const [functionName = "", type = "keys", ...rest] = request.path[0]!.split(":");
  if (!["keys", "find", "total"].includes(type) || rest.length > 0) {
    throw new LatticeError("not_found", "after a function there can be :find or :total");
  }
  checkMethod(request, "GET", ...(type === "keys" ? [] : ["POST"]));
  const { where = {}, ...given } = await parametersOf(request, type);
  const { prefix = "" } = given;
  demand(request, "list", functionName, typeof prefix === "string" ? prefix : "");
  const { timeoutMs } = mergeCallOptions(noCallOptions, callOptionsOf(request.http.headers) ?? {});
  const search = <T>(options: Parameters): Promise<T> =>
    node.parts.requests.ask<unknown, T>(
      node.identity.id,
      searchOperation,
      { type, where, options },
      {
        functionName,
        timeoutMs: timeoutMs ?? limits.deadlineMsDefault,
      },
    );
  if (type === "total") return jsonAnswer(await search(given));
  if (type === "find") return jsonAnswer(await find(search, given));
  const { items, hasMore } = await search<SearchPage<string>>({ limit: limitDefault, ...given });
  return jsonAnswer({ keys: items, hasMore } satisfies KeysView);
}

async function find(
  search: (options: Parameters) => Promise<SearchPage<Row>>,
  { after = "", ...given }: Parameters,
): Promise<MatchesView> {
  const options = { limit: limitDefault, ...given, ...(after !== "" && { after: rowOf(after) }) };
  const { items: matches, hasMore, leftOut } = await search(options);
  const last = matches.at(-1);
  const page = { matches, ...(leftOut && { leftOut }) };
  return hasMore && last ? { ...page, next: cursorOf(last, given["order"]) } : page;
}

async function parametersOf({ http, query }: AdmittedRequest, type: string): Promise<Parameters> {
  const texts = [...new URLSearchParams(query)];
  if (type === "keys" && texts.some(([name]) => name === "where")) {
    throw invalid(type, "there is no parameter where: use /fn/{function}:find");
  }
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
