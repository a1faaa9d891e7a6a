/**
 * `defineRoutes` defines an application's own HTTP API. It is listed in a node's `functions`, so it is
 * loaded, deployed and metered like any other function.
 */
import type { Principal } from "../model/principal.ts";
import { shown } from "../model/shown.ts";
import { checkOptions, invalid } from "./checks/options.ts";
import type { Log } from "./contexts.ts";
import { defineFunction } from "./define-function.ts";
import type { AnyFunction } from "./function-definition.ts";
import type { FunctionOptions } from "./function-options.ts";
import type { NodeClient } from "./node-client.ts";
import type { WebhookDefinition } from "./webhook.ts";

/**
 * The `ctx` of a route: a trusted client inside the node, which needs no grants and may call internal
 * handlers. It stays usable after the response, unless the route has missed its deadline. Its watches end
 * with the response, and one that begins later throws `cancelled`.
 */
export interface RouteContext extends NodeClient {
  /**
   * Asks the node's `auth` who has sent a request, and resolves with `undefined` if that refuses. The
   * cookies are left out if the request's origin is not allowed. A node without `auth` admits everybody.
   * When the admitted user's login ends, so do the request's watches and its WebSocket.
   * @throws LatticeError `unavailable` if the credentials cannot be checked now
   */
  readonly authenticate: (request: Request) => Promise<Principal | undefined>;
  /**
   * Returns a client that acts as this user. It may do only what the user's own client may.
   * @throws LatticeError `invalid_argument` for a malformed principal
   */
  readonly as: (principal: Principal) => NodeClient<false>;
  /**
   * Accepts a WebSocket. The socket opens once the route has returned `response`, or a copy of it, whose headers
   * go with the handshake. To refuse, return another response. If the request asks for no WebSocket, `response`
   * is a 426, and the socket closes unopened. A message may have 16 MiB.
   */
  readonly upgrade: (request: Request) => {
    readonly socket: WebSocket;
    readonly response: Response;
  };
  /** The cluster's time in milliseconds since the epoch, as a handler's `ctx.now()` gives it. */
  readonly now: () => number;
  /** The sender's address as `host:port` or `[::1]:port`, or "" for a request that came through `node.fetch`. */
  readonly remoteAddress: string;
  readonly log: Log;
}

export type RouteHandler = (request: Request, ctx: RouteContext) => Response | Promise<Response>;

/** A function that has no handlers, and answers the requests that are not the node's own. */
export type RoutesDefinition = WebhookDefinition;

const where = "defineRoutes";

/**
 * Defines the handler of every HTTP request that is not one of the node's own. Anybody may send those.
 * It must return its `Response` within `deadlineMs`, 30 s by default, but the body may stream for longer.
 * @throws LatticeError `invalid_argument` if the handler is no function, or for an invalid option
 * @example
 * ```ts
 * import { crdt, defineFunction, defineRoutes } from "latticework";
 *
 * export const page = defineFunction({
 *   state: { views: crdt.counter() },
 *   handlers: { view: (ctx) => ctx.state.views.add(1) },
 * });
 * export const api = defineRoutes(async (request, ctx) => {
 *   await ctx.get(page, new URL(request.url).pathname).view();
 *   return new Response("hello");
 * });
 * ```
 */
export function defineRoutes(
  handler: RouteHandler,
  options: Pick<FunctionOptions, "deadlineMs"> = {},
): RoutesDefinition {
  if (typeof handler !== "function") {
    const wanted = "a function (request, ctx) => Response, such as app.fetch";
    throw invalid(where, `it takes ${wanted}, got ${shown(handler)}`);
  }
  checkOptions(where, options, { deadlineMs: undefined }, "app.fetch, { deadlineMs: 60_000 }");
  return Object.freeze({ ...defineFunction({ deadlineMs: options.deadlineMs }), routes: handler });
}

/** Returns the handler of a definition made by `defineRoutes`, in this copy of the package or another. */
export function routesOf(definition: Partial<AnyFunction>): RouteHandler | undefined {
  return (definition as { readonly routes?: RouteHandler }).routes;
}
