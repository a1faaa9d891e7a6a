/**
 * Serves the requests below one path of an application's existing server.
 *
 * They are intercepted in the server's `emit`, so that none of the application's listeners sees
 * them, whenever it was registered, and no request is answered twice.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Timers } from "../../platform/platform.ts";
import { acceptsEvents } from "../http.ts";
import { refusalThrough, type PortPolicy } from "./port-policy.ts";
import { ConnectionDrainer } from "./connection-drainer.ts";
import { ignoreUpgrades, isWebSocket } from "./upgrades.ts";
import {
  answer,
  emptyText,
  fullText,
  ignoreReset,
  isLinkTarget,
  plainTarget,
  refuseUpgrade,
  type LinkHandler,
  type RequestHandler,
  type UpgradeHandler,
} from "./websocket-listener.ts";

/**
 * A `node:http` or `node:https` server, such as the one underlying an Express or Fastify
 * application.
 */
export interface HttpServer {
  emit(event: string, ...args: unknown[]): boolean;
  on(event: "upgrade", listener: (...args: unknown[]) => void): unknown;
  off(event: "upgrade", listener: (...args: unknown[]) => void): unknown;
  listenerCount(event: string, listener?: (...args: unknown[]) => void): number;
}

/** The node's handlers for requests on a shared server. They see URLs without the mount path. */
export interface Takers {
  readonly policy: PortPolicy;
  readonly onRequest: RequestHandler | undefined;
  readonly acceptLink: LinkHandler;
  readonly acceptOther: UpgradeHandler;
}

/**
 * Routes the requests and upgrades below `path` of an application's server to the node.
 * @param path begins with a slash and does not end with one
 * @returns a function that releases the path, and closes its connections within seconds
 */
export function shareServer(
  server: HttpServer,
  path: string,
  takers: Takers,
  timers: Timers,
): () => void {
  const emit = server.emit.bind(server);
  const inUse = new ConnectionDrainer();
  let isShared = true;
  server.emit = (event, ...args) => {
    if (event !== "request" && event !== "upgrade") return emit(event, ...args);
    const request = args[0] as IncomingMessage;
    const url = below(path, request.url ?? "");
    // The application's 404 would stop an EventSource from reconnecting to the next attached node.
    if (url === undefined || !(isShared || acceptsEvents(request))) return emit(event, ...args);
    Object.assign(request, { url, originalUrl: request.url });
    inUse.add(args[1] as ServerResponse | Duplex);
    if (event === "request") takeRequest(takers, request, args[1] as ServerResponse);
    else takeUpgrade(takers, request, args[1] as Duplex, args[2] as Buffer);
    return true;
  };
  // Node.js upgrades nothing without a listener, and with one, unclaimed upgrades need an answer.
  server.on("upgrade", refuseUntaken);
  ignoreUpgrades(server, (request) => {
    if (!isShared || isWebSocket(request)) return false;
    return below(path, request.url ?? "") !== undefined || !hasOwnUpgrades(server);
  });
  return () => {
    isShared = false;
    server.off("upgrade", refuseUntaken);
    inUse.end(timers);
  };
}

/** Whether the application has its own `upgrade` listener on the server. */
function hasOwnUpgrades(server: HttpServer): boolean {
  return server.listenerCount("upgrade") > server.listenerCount("upgrade", refuseUntaken);
}

/**
 * Answers an upgrade with 404, unless the application has an upgrade listener of its own. Each node
 * on the server registers this once.
 */
function refuseUntaken(this: HttpServer, ...args: unknown[]): void {
  const socket = args[1] as Duplex;
  if (hasOwnUpgrades(this) || socket.writableEnded) return;
  socket.on("error", ignoreReset);
  refuseUpgrade(socket, "404 Not Found", "");
}

function takeRequest(
  { policy, onRequest }: Takers,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const refused = refusalThrough(request, policy);
  if (refused !== undefined) answer(response, parseInt(refused.status), refused.text);
  else if (onRequest?.(request, response) !== true) answer(response, 404, emptyText);
}

function takeUpgrade(
  { policy, acceptLink, acceptOther }: Takers,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): void {
  socket.on("error", ignoreReset);
  const refused = refusalThrough(request, policy);
  if (refused !== undefined) refuseUpgrade(socket, refused.status, refused.text);
  else if (!isLinkTarget(request.url ?? "")) {
    if (!acceptOther(request, socket, head)) refuseUpgrade(socket, "404 Not Found", emptyText);
  } else if (!acceptLink(request, socket, head, true))
    refuseUpgrade(socket, "503 Service Unavailable", fullText);
}

/** Strips the mount path from a URL. Returns `undefined` if the URL is not below that path. */
function below(path: string, url: string): string | undefined {
  if (!url.startsWith(path)) return undefined;
  const rest = url.slice(path.length);
  return /^([/?]|$)/.test(rest) ? plainTarget(rest) : undefined;
}
