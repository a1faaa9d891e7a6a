/** The client over HTTP: the handles and searches of `connect`, with a request for each call. */
import type { HttpCallOptions } from "../../definition/calling/call-options.ts";
import {
  handleOf,
  type HandleCall,
  type HandleCallee,
  type HttpHandle,
} from "../../definition/calling/handle.ts";
import { checkOptions, invalid, isRecord } from "../../definition/checks/options.ts";
import type { HttpSearcher } from "../../definition/search.ts";
import { withoutLogin } from "../../model/address-login.ts";
import { isThenable } from "../../model/any-realm.ts";
import { noop } from "../../model/empty.ts";
import { checkKey } from "../../model/names.ts";
import { typeOf } from "../../model/shown.ts";
import { httpCallType } from "../../wire/http-call.ts";
import { checkNodes } from "../connect-options.ts";
import { tokenOf } from "../credentials.ts";
import { isSameLogin, userChangedError, type Login } from "../identity.ts";
import { searcherOf } from "../searcher.ts";
import type { Sender } from "./exchange.ts";
import { HttpCall } from "./http-call.ts";
import { knownCluster } from "./known-cluster.ts";

export interface HttpClientOptions {
  /**
   * Addresses of nodes, or of a proxy before them, written as for `connect`. At most 64. Calls take
   * turns among them. A user and password in an address are sent to it as Basic authentication.
   */
  readonly nodes: readonly string[];
  /**
   * The user's token, or a function that returns it; `null` sends none. The function is called once
   * for each call, whose retries keep that token.
   */
  readonly auth?: string | null | (() => string | null | Promise<string | null>) | undefined;
  /** Further headers of every request, such as `{ cookie }`. A browser's own cookies are not sent. */
  readonly headers?: Readonly<Record<string, string | null | undefined>> | undefined;
  /**
   * Sends the requests, such as `node.fetch` or `(request) => env.GRID.fetch(request)`.
   * @default the global `fetch`
   */
  readonly fetch?: ((request: Request) => Response | Promise<Response>) | undefined;
}

/** A client of a cluster with the functions `F`. It keeps nothing open, and needs no closing. */
export interface HttpClient<F> extends HttpSearcher<F> {
  /**
   * Returns a handle for a function and key. Calls reject with a `LatticeError`, whose
   * `indeterminate` says whether they may have taken effect.
   * @throws LatticeError `invalid_argument` for an invalid key
   */
  get<N extends keyof F & string>(name: N, key: string): HttpHandle<F[N]>;
}

/** Errors show only the type of a value that may be a secret. */
const got = (value: unknown): string => (value === "" ? "an empty string" : typeOf(value));
const rules = {
  nodes: undefined,
  auth: {
    wanted: "a string that is not empty, null, or a function that returns one of these",
    accepts: (value: unknown) =>
      value === null || typeof value === "function" || (typeof value === "string" && value !== ""),
    got,
  },
  headers: {
    wanted: "a plain object of strings, such as { cookie } or Object.fromEntries(headers)",
    accepts: (value: unknown) =>
      isRecord(value) &&
      !isThenable(value) &&
      !(Symbol.iterator in value) &&
      Object.values(value).every((one) => typeof (one ?? "") === "string"),
    got,
  },
  fetch: { wanted: "a function", accepts: (value: unknown) => typeof value === "function" },
};

/** Headers that describe the body or connection of another request, and must not be passed on. */
const ofOneRequest =
  /^(content-.*|transfer-encoding|connection|keep-alive|upgrade|expect|te|host)$/i;

/** Work that takes several calls, such as a loop over pages. It keeps the login of its first call. */
interface Loop {
  login?: Login;
}

/**
 * Creates a client that needs only `fetch`. This sends nothing, so create one for each request,
 * with that user's token.
 * @throws LatticeError `invalid_argument` for invalid options
 * @example
 * ```ts
 * import { crdt, defineFunction } from "latticework";
 * import { httpClient } from "latticework/http";
 *
 * const counter = defineFunction({
 *   state: { count: crdt.counter() },
 *   handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
 * });
 * const client = httpClient<{ counter: typeof counter }>({ nodes: ["http://127.0.0.1:7400"] });
 * await client.get("counter", "visits").add(1);
 * ```
 */
export function httpClient<F>(options: HttpClientOptions): HttpClient<F> {
  if (isRecord(options) && "session" in options) needsConnection("sessions");
  checkOptions("httpClient", options, rules, '{ nodes: ["http://127.0.0.1:7400"] }');
  const send = callerOf(options);
  const source: HandleCallee = {
    call: (request) => explainingLoops(request, send(request)),
    watch: () => needsConnection("watches"),
    takesOrdered: true,
  };
  const inLoop =
    (loop: Loop = {}) =>
    (request: HandleCall) =>
      send(request, loop);
  const client = {
    ...searcherOf<F>({ ...source, bound: inLoop }),
    get(functionName: string, key: string) {
      checkKey(key);
      return handleOf(source, functionName, key);
    },
    open: () => needsConnection("documents"),
    token: () => needsConnection("sessions"),
  };
  return client as unknown as HttpClient<F>;
}

function callerOf(options: HttpClientOptions) {
  const { auth, fetch } = options;
  const headers = Object.entries(options.headers ?? {}).filter(
    (header): header is [string, string] =>
      typeof header[1] === "string" &&
      !ofOneRequest.test(header[0]) &&
      (auth === undefined || header[0].toLowerCase() !== "authorization"),
  );
  const urls = checkNodes(options.nodes, "httpClient").map((node) => node.replace(/^ws/, "http"));
  const addresses = new Map(urls.map((url) => [withoutLogin(url).replace(/\/$/, ""), url]));
  const nodes = [...addresses.keys()];
  /** For each entity with ordered calls, a promise that resolves when all of them have ended. */
  const queues = new Map<string, Promise<unknown>>();

  return async (request: HandleCall, loop: Loop = {}): Promise<unknown> => {
    if (request.laterStages !== undefined) needsConnection("chains");
    const call = new HttpCall(knownCluster(nodes), request);
    const isOrdered = (request.options as HttpCallOptions).ordered === true;
    const earlier = isOrdered ? queues.get(call.entityName) : undefined;
    let token: string | undefined;
    const running = call.run(async () => {
      token = typeof auth === "function" ? await tokenOf(auth) : (auth ?? undefined);
      await earlier;
      return { fetch, addresses, headers: headersOf(headers, token) };
    });
    if (isOrdered) {
      const queue: Promise<unknown> = Promise.allSettled([earlier, running]).then(
        () => queues.get(call.entityName) === queue && queues.delete(call.entityName),
      );
      queues.set(call.entityName, queue);
    }
    const result = await running;
    // The headers are the same in every call, so only the token can change the user.
    const login = { user: { id: call.principal }, soleCredential: token ?? "" };
    if (!isSameLogin((loop.login ??= login), login)) throw userChangedError();
    return result;
  };
}

function headersOf(given: [string, string][], token: string | undefined): Sender["headers"] {
  if (token !== undefined && !/^[!-~]+$/.test(token))
    throw invalid("httpClient", "a token must be printable ASCII without spaces");
  let headers: Headers;
  try {
    headers = new Headers(given);
  } catch {
    // The original error would show the header's value.
    throw invalid("httpClient", "headers has a name or a value that HTTP does not allow");
  }
  headers.set("content-type", httpCallType);
  if (token !== undefined) headers.set("authorization", `Bearer ${token}`);
  return Object.fromEntries(headers);
}

/** `events` and `broadcasts` may be a function's own operations, so only a loop over them is refused. */
function explainingLoops({ operation }: HandleCall, result: Promise<unknown>): Promise<unknown> {
  if (operation !== "events" && operation !== "broadcasts") return result;
  return Object.assign(result, {
    [Symbol.asyncIterator]() {
      result.catch(noop);
      needsConnection(operation);
    },
  });
}

function needsConnection(what: string): never {
  throw invalid("httpClient", `${what} need a connection: use connect of latticework/client`);
}
