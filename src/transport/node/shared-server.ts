/**
 * Takes what comes below one path out of the server that an application has already.
 *
 * A server tells its listeners of everything by `emit`, so that is where it is taken out: none of
 * them sees it, whenever it was registered, and two never answer one request.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { refusalThrough, type PortPolicy } from "./port-policy.ts";
import {
  answer,
  emptyText,
  ignoreReset,
  refuseUpgrade,
  type RequestHandler,
  type UpgradeHandler,
} from "./websocket-listener.ts";

/** A server of `node:http` or `node:https`, which Express, Fastify and others have inside. */
export interface HttpServer {
  emit(event: string, ...args: unknown[]): boolean;
  on(event: "upgrade", listener: (...args: unknown[]) => void): unknown;
  off(event: "upgrade", listener: (...args: unknown[]) => void): unknown;
  listenerCount(event: string): number;
}

/** Who takes what. Urls begin after the path, as on the node's own port. */
export interface Takers {
  readonly policy: PortPolicy;
  readonly onRequest: RequestHandler | undefined;
  readonly acceptLink: UpgradeHandler;
  readonly acceptOther: UpgradeHandler;
}

/**
 * @param path begins with a slash and does not end with one
 * @returns a function that gives the path back
 */
export function shareServer(server: HttpServer, path: string, takers: Takers): () => void {
  const emit = server.emit.bind(server);
  let isShared = true;
  server.emit = (event, ...args) => {
    if (!isShared || (event !== "request" && event !== "upgrade")) return emit(event, ...args);
    const request = args[0] as IncomingMessage;
    const url = below(path, request.url ?? "");
    if (url === undefined) return emit(event, ...args);
    request.url = url;
    if (event === "request") takeRequest(takers, request, args[1] as ServerResponse);
    else takeUpgrade(takers, request, args[1] as Duplex, args[2] as Buffer);
    return true;
  };
  // Without a listener Node.js upgrades nothing; with one, somebody has to answer the others.
  const refuseOthers = (_: unknown, socket: unknown): void => {
    if (server.listenerCount("upgrade") > 1) return;
    (socket as Duplex).on("error", ignoreReset);
    refuseUpgrade(socket as Duplex, "404 Not Found", "");
  };
  server.on("upgrade", refuseOthers);
  return () => {
    isShared = false;
    server.off("upgrade", refuseOthers);
  };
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
  else if (request.url !== "/") {
    if (!acceptOther(request, socket, head)) refuseUpgrade(socket, "404 Not Found", emptyText);
  } else if (!acceptLink(request, socket, head))
    refuseUpgrade(socket, "503 Service Unavailable", "");
}

/** The url after the path, if it is below it. */
function below(path: string, url: string): string | undefined {
  if (!url.startsWith(path)) return undefined;
  const rest = url.slice(path.length);
  if (rest === "" || rest.startsWith("?")) return `/${rest}`;
  return rest.startsWith("/") ? rest : undefined;
}
