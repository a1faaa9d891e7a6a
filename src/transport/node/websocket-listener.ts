/**
 * The port of a node. WebSocket upgrades of `/` become connections; everything else is offered to the
 * application's routes and to registered handlers (the gateway), and refused if none takes it. The routes may
 * have a second port, on which they get everything but webhooks.
 *
 * Before any handler sees a request, `port-policy.ts` decides whether its sender may come, and
 * sockets that do not finish their handshake are limited in number and time (`port.ts`).
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo, Server } from "node:net";
import type { Duplex } from "node:stream";
import type { Timers } from "../../platform/platform.ts";
import { checkHost, checkPort, hostDefault, portOption } from "../binding.ts";
import type { PortRoutes } from "../exchange.ts";
import { routeSocketLimits } from "../limits.ts";
import type { Listener } from "../transport.ts";
import { ConnectionSet } from "./connection-set.ts";
import { listenFailure } from "./failure.ts";
import type { InheritedSocket } from "./inherited-socket.ts";
import { allowSlowUploads, PortExchange, responseToUpgrade } from "./port-exchange.ts";
import { isEncrypted, isRelayed, refusalOf, type PortPolicy } from "./port-policy.ts";
import { openPort, type Port } from "./port.ts";
import type { Visits } from "./visits.ts";

/** Offers an HTTP request to a handler. A handler that returns true must end the response. */
export type RequestHandler = (request: IncomingMessage, response: ServerResponse) => boolean;
/**
 * Offers an HTTP upgrade to a handler. A handler that returns true owns the socket and its errors.
 */
export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

/**
 * Accepts the WebSocket of a node or client. Returns false if there are too many connections.
 * @param isRelayed whether it came from a web page, or through a proxy or an application
 */
export type LinkHandler = (
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  isRelayed: boolean,
) => boolean;

export interface WebSocketListener extends Listener {
  /** The address of the routes' own port, as `http://host:port`. */
  readonly routesAddress: string | undefined;
  /**
   * Adds a request handler, and returns a function that removes it. Handlers are tried in the order
   * of registration.
   */
  onRequest(handler: RequestHandler): () => void;
  /**
   * Adds a handler for upgrades of paths other than `/`, and returns a function that removes it.
   */
  onUpgrade(handler: UpgradeHandler): () => void;
}

export interface PortOptions {
  /**
   * A listening socket to use instead of binding a port. The configured host must match its
   * address.
   */
  readonly inherited?: InheritedSocket | undefined;
  readonly visits?: Visits | undefined;
  readonly routes?: PortRoutes | undefined;
  readonly routesPort?: number | undefined;
}

/**
 * Opens a node's port for HTTP requests and WebSockets.
 * @param hangUpTimers if given, open connections end with the listener
 * @throws `permission_denied` for an address that the policy does not protect, `invalid_argument`
 *   for a bad port, `failed_precondition` when the port is taken
 */
export async function listenHttp(
  options: PortOptions & { readonly host?: string; readonly port: number },
  policy: PortPolicy,
  acceptLink: LinkHandler,
  hangUpTimers: Timers | undefined,
): Promise<WebSocketListener> {
  const { host = hostDefault, port, inherited, visits, routes, routesPort } = options;
  const hasTls = isEncrypted(host, policy);
  if (!hasTls && policy.insecure !== true) checkHost(host);
  checkPort(port);
  const requestHandlers: RequestHandler[] = [];
  const upgradeHandlers: UpgradeHandler[] = [];
  // These have a set of their own, so that they cannot use up the room for the links of nodes.
  const socketsOfRoutes = routes && new ConnectionSet(routes.timers, routeSocketLimits);
  const ports: Port[] = [];

  function takeRequest(
    request: IncomingMessage,
    response: ServerResponse,
    isOfRoutes: boolean,
  ): void {
    const refused = refusalOf(request, { host, isLink: false, isOfRoutes }, policy);
    if (refused !== undefined) answer(response, parseInt(refused.status), refused.text);
    else if (isOfRoutes) routes!.answer(new PortExchange(response, routes!.timers));
    else if (!requestHandlers.some((take) => take(request, response)))
      answer(response, 404, emptyText);
  }

  function takeUpgrade(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    isOfRoutes: boolean,
  ): void {
    const isLink = !isOfRoutes && isLinkTarget(request.url!);
    const refused = refusalOf(request, { host, isLink, isOfRoutes }, policy);
    if (refused !== undefined) refuseUpgrade(socket, refused.status, refused.text);
    else if (isOfRoutes) {
      // Node.js wraps the socket of a request that has a body.
      const response = socket === request.socket ? responseToUpgrade(request) : undefined;
      const upgrade = { head, connections: socketsOfRoutes! };
      if (response === undefined) request.socket.destroy();
      else routes!.answer(new PortExchange(response, routes!.timers, upgrade));
    } else if (isLink) {
      if (acceptLink(request, socket, head, isRelayed(request, policy))) return;
      refuseUpgrade(socket, "503 Service Unavailable", fullText);
    } else if (!upgradeHandlers.some((take) => take(request, socket, head))) {
      refuseUpgrade(socket, "404 Not Found", emptyText);
    }
  }

  /** @param areRoutesMeant whether the application's routes get a request with this path and query */
  function open(areRoutesMeant: PortRoutes["takes"]): Server {
    const opened = openPort(hasTls || policy.certificate !== undefined, policy.certificate);
    ports.push(opened);
    for (const speaker of opened.speakers) {
      if (routes !== undefined) allowSlowUploads(speaker);
      speaker.on("request", (request, response) => {
        request.url = plainTarget(request.url ?? "");
        takeRequest(request, response, areRoutesMeant(request.url, false));
      });
      speaker.on("upgrade", (request, socket: Duplex, head) => {
        socket.on("error", ignoreReset);
        request.url = plainTarget(request.url ?? "");
        takeUpgrade(request, socket, head, areRoutesMeant(request.url, true));
      });
    }
    visits?.watch(opened.server, opened.speakers);
    return opened.server;
  }

  function close(): Promise<void> {
    // A descriptor is closed within the call; open connections only delay the server's event.
    if (ports.length > 0) inherited?.close();
    for (const opened of ports.splice(0)) {
      opened.close();
      if (hangUpTimers !== undefined) opened.hangUp(hangUpTimers);
    }
    return Promise.resolve();
  }

  try {
    const server = open((target, isWebSocket) => routes?.takes(target, isWebSocket) === true);
    if (inherited === undefined) await bind(server, host, port, portOption);
    else inherited.feed(server);
    let routesAddress: string | undefined;
    if (routes !== undefined && routesPort !== undefined) {
      const ofRoutes = open((target, isWebSocket) => isWebSocket || !routes.isWebhook(target));
      await bind(ofRoutes, host, routesPort, "--routes-port, routesPort");
      routesAddress = addressOf(ofRoutes.address() as AddressInfo, hasTls).replace("ws", "http");
    }
    return {
      address: addressOf(inherited?.address ?? (server.address() as AddressInfo), hasTls),
      routesAddress,
      onRequest: (handler) => register(requestHandlers, handler),
      onUpgrade: (handler) => register(upgradeHandlers, handler),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

export const emptyText =
  "Nothing is served at this path. Links of nodes and clients are WebSockets at /.\n";
export const fullText = "Too many connections.\n";

/**
 * Normalizes a request target to its path and query, with exactly one leading slash. Clients whose
 * base URL ends in a slash send two slashes, and some proxies send the whole URL (RFC 9112, 3.2.2).
 */
export function plainTarget(target: string): string {
  if (target.startsWith("/") && target[1] !== "/") return target;
  return target.replace(/^(https?:\/\/[^/?]*)?\/*/i, "/");
}

export function isLinkTarget(target: string): boolean {
  return target === "/" || target.startsWith("/?");
}

/** @param option names the flag and the option that choose the port */
function bind(server: Server, host: string, port: number, option: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const failed = (error: Error): void => {
      reject(listenFailure(host, port, error, option));
    };
    server.once("error", failed);
    server.listen({ host: host.replace(/^\[(.*)\]$/, "$1"), port }, () => {
      server.off("error", failed);
      resolve();
    });
  });
}

export function answer(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, {
    "content-type": "text/plain",
    "content-length": Buffer.byteLength(text),
  });
  response.end(text);
}

export function refuseUpgrade(socket: Duplex, status: string, text: string): void {
  const length = String(Buffer.byteLength(text));
  socket.end(
    `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: text/plain\r\n` +
      `content-length: ${length}\r\n\r\n${text}`,
    () => socket.destroy(),
  );
}

/** Ignores errors on a socket that no handler has taken yet. */
export function ignoreReset(): void {
  // `close` follows and cleans up.
}

function register<T>(handlers: T[], handler: T): () => void {
  handlers.push(handler);
  return () => {
    const index = handlers.indexOf(handler);
    if (index >= 0) handlers.splice(index, 1);
  };
}

/**
 * Returns the URL at which programs on this machine reach a listener, even one bound to all
 * interfaces.
 */
function addressOf({ address, family, port }: AddressInfo, hasTls: boolean): string {
  const here = anywhere.get(address);
  const host = here ?? (family === "IPv6" ? `[${address}]` : address);
  return `${hasTls && here === undefined ? "wss" : "ws"}://${host}:${port}`;
}

const anywhere: ReadonlyMap<string, string> = new Map([
  ["0.0.0.0", "127.0.0.1"],
  ["::", "[::1]"],
]);
