/**
 * Takes what comes below one path out of the server that an application has already.
 *
 * A server tells its listeners of everything by `emit`, so that is where it is taken out: none of
 * them sees it, whenever it was registered, and two never answer one request.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Timers } from "../../platform/platform.ts";
import { acceptsEvents } from "../http.ts";
import { refusalThrough, type PortPolicy } from "./port-policy.ts";
import { Stragglers } from "./stragglers.ts";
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

/** A server of `node:http` or `node:https`, which Express, Fastify and others have inside. */
export interface HttpServer {
  emit(event: string, ...args: unknown[]): boolean;
  on(event: "upgrade", listener: (...args: unknown[]) => void): unknown;
  off(event: "upgrade", listener: (...args: unknown[]) => void): unknown;
  listenerCount(event: string, listener?: (...args: unknown[]) => void): number;
}

/** Who takes what. Urls begin after the path, as on the node's own port. */
export interface Takers {
  readonly policy: PortPolicy;
  readonly onRequest: RequestHandler | undefined;
  readonly acceptLink: LinkHandler;
  readonly acceptOther: UpgradeHandler;
}

/**
 * @param path begins with a slash and does not end with one
 * @returns a function that gives the path back, and ends what is in use within seconds
 */
export function shareServer(
  server: HttpServer,
  path: string,
  takers: Takers,
  timers: Timers,
): () => void {
  const emit = server.emit.bind(server);
  const inUse = new Stragglers();
  let isShared = true;
  server.emit = (event, ...args) => {
    if (event !== "request" && event !== "upgrade") return emit(event, ...args);
    const request = args[0] as IncomingMessage;
    const url = below(path, request.url ?? "");
    // The application's 404 would end an EventSource for good, before the next node is attached.
    if (url === undefined || !(isShared || acceptsEvents(request))) return emit(event, ...args);
    Object.assign(request, { url, originalUrl: request.url });
    inUse.add(args[1] as ServerResponse | Duplex);
    if (event === "request") takeRequest(takers, request, args[1] as ServerResponse);
    else takeUpgrade(takers, request, args[1] as Duplex, args[2] as Buffer);
    return true;
  };
  // Without a listener Node.js upgrades nothing; with one, somebody has to answer the others.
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

/** Whether the application listens to upgrades itself. */
function hasOwnUpgrades(server: HttpServer): boolean {
  return server.listenerCount("upgrade") > server.listenerCount("upgrade", refuseUntaken);
}

/** Registered once for each node that shares the server. */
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

/** The url after the path, if it is below it. */
function below(path: string, url: string): string | undefined {
  if (!url.startsWith(path)) return undefined;
  const rest = url.slice(path.length);
  return /^([/?]|$)/.test(rest) ? plainTarget(rest) : undefined;
}
