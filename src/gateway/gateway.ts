/**
 * Handles all of a node's HTTP requests, whether they arrive on its own port, through an
 * application's server or through `node.fetch`.
 */
import { LatticeError } from "../model/error.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { refusedPagesLog } from "../node/refused-pages.ts";
import type { Platform } from "../platform/platform.ts";
import { acceptsEvents, type HttpHandler } from "../transport/http.ts";
import type { Exchange, PortRoutes } from "../transport/exchange.ts";
import { answerExchange } from "../transport/node/http-exchange.ts";
import { isLinkTarget, type RequestHandler } from "../transport/node/websocket-listener.ts";
import type { SocketRoute } from "../transport/node/websocket-transport.ts";
import { AllowedOrigins } from "../transport/origins.ts";
import { httpCallPath, movedTokenSegment } from "../wire/http-call.ts";
import { demand, principalOf, type AdmittedRequest } from "./authorization.ts";
import { answerAdmin, permissionFor } from "./admin/admin-route.ts";
import { answerExports } from "./admin/forwarded-export.ts";
import { offersProof, provenPrincipal } from "./admin/secret-proof.ts";
import { batchingCalls } from "./call-batches.ts";
import { answerCall } from "./call-route.ts";
import { answerClient } from "./client-route.ts";
import { AbandonedCallLimiter } from "./abandoned-call-limiter.ts";
import { ConsoleRoute } from "./console-route.ts";
import { answeringPages } from "./cross-origin.ts";
import { EventsRoute, isOfEvents } from "./events-route.ts";
import { answerHealth } from "./health.ts";
import { MetricsPage } from "./metrics.ts";
import { answerOpenApi } from "./openapi.ts";
import { checkMethod, Router, type Route } from "./router.ts";
import { ApplicationRoutes } from "./routes/application-routes.ts";
import { PassedExchange, type AcceptSocket } from "./routes/passed-exchange.ts";
import { sendFailure } from "./routes/response-writer.ts";
import { answerRows, isOfRows } from "./rows-route.ts";
import { answerSearch, isSearch } from "./search-route.ts";
import { refuseWhileWaiting, startingText } from "./starting.ts";
import { WatchRoute } from "./watch-route.ts";
import { answerFetch, guardingCookies } from "./web-fetch.ts";
import { hasWebhook, WebhookRoute } from "./webhooks/webhook-route.ts";
import { acceptWebhookTurns } from "./webhooks/webhook-turn.ts";
import { YjsRoute, yjsPrefix } from "./yjs/yjs-route.ts";

export class Gateway {
  readonly router: Router;
  readonly routes: PortRoutes;
  readonly #platform: Platform;
  readonly #answerPages: HttpHandler;
  #answerPassedOn: HttpHandler;
  readonly #yjs: YjsRoute;
  readonly #webhooks = new WebhookRoute();
  #application: ApplicationRoutes | undefined;
  #node: LatticeNode | undefined;
  /** The node, while it waits for others before `open`. */
  #waiting: LatticeNode | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.routes = {
      // Until the node knows its code, any path may be one of the application's.
      takes: (target, isWebSocket) =>
        (this.#hasRoutes ?? true) && !this.#isOwn(target, isWebSocket),
      isWebhook: (target) => this.#isWebhook(target),
      answer: (exchange) => {
        try {
          this.#answerRoute(exchange);
        } catch {
          // The Fetch API cannot express the request.
          sendFailure(exchange, 400);
        }
      },
      timers: platform.timers,
    };
    this.router = new Router((error) => {
      platform.logger.error("a defect: a request could not be answered", { error });
    });
    this.#answerPages = batchingCalls(answeringPages(this.router.answer), platform.timers);
    this.#answerPassedOn = this.#guarded([]);
    this.#yjs = new YjsRoute(platform);
    const watches = new WatchRoute(platform);
    const events = new EventsRoute(platform);
    const limiter = new AbandonedCallLimiter(platform.clock);
    this.#add("fn", (node, request) => {
      const { length } = request.path;
      const [first, second = movedTokenSegment] = request.path;
      if (first === httpCallPath && second === movedTokenSegment && length <= 2)
        return answerClient(node, request, limiter, platform.timers);
      if (isSearch(request)) return answerSearch(node, request);
      if (length !== 2 && length !== 3) {
        const form = "/fn/{function}/{key}/{handler}, with / in a key written as %2F";
        throw new LatticeError("not_found", `the path must have the form ${form}`);
      }
      if (isOfRows(request)) return answerRows(node, request);
      if (isOfEvents(node, request.path)) return events.answer(node, request);
      if (acceptsEvents(request.http)) return watches.follow(node, request);
      if (length === 2) return watches.state(node, request);
      return limiter.limit(node.parts.turns, request, () => answerCall(node, request));
    });
    this.router.add("webhooks", (request) => this.#webhooks.answer(this.#started, request));
    this.router.add("healthz", (request) => {
      checkMethod(request, "GET");
      return answerHealth(this.#node, request.path.join("/"));
    });
    this.#add("admin", (node, request) => {
      demand(request, permissionFor(request));
      return answerAdmin(node, request);
    });
    this.#add("openapi.json", (node, request) => {
      checkMethod(request, "GET");
      demand(request, "observe");
      return answerOpenApi(node);
    });
    const metrics = new MetricsPage();
    this.#add("metrics", (node, request) => {
      checkMethod(request, "GET");
      demand(request, "observe");
      return metrics.answer(node);
    });
    const pages = new ConsoleRoute();
    this.router.add("console", (request) => pages.answer(request, this.#started.access));
  }

  /** Lets operators learn which nodes this one waits for, until it has started. */
  awaitPeers(node: LatticeNode): void {
    this.#waiting = node;
  }

  /** Begins routing requests to the node, once it has started. */
  open(node: LatticeNode): void {
    this.#node = node;
    this.#waiting = undefined;
    this.#answerPassedOn = this.#guarded(node.parts.settings.allowedOrigins);
    this.#yjs.open(node);
    this.#application = new ApplicationRoutes(node);
    acceptWebhookTurns(node);
    answerExports(node);
  }

  #answerRoute(exchange: Exchange): void {
    if (this.#application === undefined) sendFailure(exchange, 503);
    else this.#application.answer(exchange);
  }

  get #hasRoutes(): boolean | undefined {
    const registry = this.#node?.registry;
    return registry?.isProvisional === false ? registry.routesName !== undefined : undefined;
  }

  #isOwn(target: string, isWebSocket: boolean): boolean {
    if (isWebSocket && (isLinkTarget(target) || target.startsWith(yjsPrefix))) return true;
    if (!this.router.has(target)) return false;
    if (!target.startsWith("/webhooks") || this.#hasRoutes !== true) return true;
    return this.#isWebhook(target);
  }

  #isWebhook(target: string): boolean {
    const name = /^\/webhooks\/([^?]*?)\/?(?:\?|$)/.exec(target)?.[1];
    return name !== undefined && this.#node !== undefined && hasWebhook(this.#node, name);
  }

  readonly onSocket: SocketRoute = (request) => this.#yjs.onSocket(request);

  /**
   * Handles an HTTP request. It accepts even unknown paths, so that they get the same 404 response
   * as from `node.fetch`.
   */
  readonly onRequest: RequestHandler = (request, response) => {
    void answerExchange(this.#answerPages, request, response);
    return true;
  };

  /**
   * Answers a Fetch API request. Without routes it does so under any path prefix, because only some
   * frameworks strip their mount path.
   */
  async fetch(request: Request, acceptSocket?: AcceptSocket): Promise<Response> {
    const { pathname } = new URL(request.url);
    const path = this.#hasRoutes === true ? pathname : this.#routed(pathname);
    const exchange = new PassedExchange(request, this.#platform.timers, acceptSocket);
    if (!this.routes.takes(path, exchange.canUpgrade))
      return answerFetch(this.#answerPassedOn, request, path);
    this.#answerRoute(exchange);
    return exchange.response;
  }

  /**
   * Strips the application's mount prefix from a path. A leading `/webhooks` may be such a prefix
   * too, because some applications mounted the node there before it had a `/webhooks` route.
   */
  #routed(path: string): string {
    const routed = this.router.routed(path) ?? path;
    if (!routed.startsWith("/webhooks/") || this.#isWebhook(routed)) return routed;
    return this.router.routed(routed.slice("/webhooks".length)) ?? routed;
  }

  #guarded(allowedOrigins: readonly string[]): HttpHandler {
    const allowed = new AllowedOrigins(allowedOrigins);
    return guardingCookies(this.router.answer, allowed, refusedPagesLog(this.#platform));
  }

  get #started(): LatticeNode {
    if (this.#node === undefined) throw new LatticeError("unavailable", startingText);
    if (this.#node.isStopped) throw new LatticeError("unavailable", "this node has stopped");
    return this.#node;
  }

  /** Adds a route whose requests are authenticated first. */
  #add(
    name: string,
    route: (node: LatticeNode, request: AdmittedRequest) => ReturnType<Route>,
  ): void {
    this.router.add(name, ({ http, path, query }) => {
      if (this.#waiting !== undefined && name === "admin")
        return refuseWhileWaiting(this.#waiting, http);
      const node = this.#started;
      const request = { http, path, query };
      const isProof = name === "admin" && offersProof(request);
      const principal = isProof ? provenPrincipal(node, request) : principalOf(node.access, http);
      if (!(principal instanceof Promise)) return route(node, { http, path, query, principal });
      return principal.then((known) => route(node, { http, path, query, principal: known }));
    });
  }
}
