/** Adapts `node:http` requests and responses to a handler that takes a `Request` and returns a `Response`. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { createRequest, sendResponse } from "@remix-run/node-fetch-server";
import { streamSilenceMsMax } from "../limits.ts";

/** The routes of an application, which share a node's port. */
export interface PortRoutes {
  /** Whether a path and query are the application's, and not the node's own. */
  takes(target: string): boolean;
  /** Answers a request; never rejects. */
  answer(request: Request, remoteAddress: string): Promise<Response>;
  /** Is called if a response cannot be sent to its end, such as when its body throws. */
  failed(error: unknown): void;
}

/** The sockets whose current request is a route's, until the server's time limit for that request has passed. */
const uploading = new WeakSet<object>();

/** Answers a request with a route. Both bodies stream at the pace of their readers. */
export async function answerWithRoutes(
  routes: PortRoutes,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
): Promise<void> {
  let request: Request;
  try {
    request = createRequest(incoming, outgoing);
  } catch {
    // The Fetch API cannot express the request's host, path or method.
    outgoing.writeHead(400).end();
    return;
  }
  const { socket } = incoming;
  uploading.add(socket);
  const response = await routes.answer(request, `${socket.remoteAddress}:${socket.remotePort}`);
  // A stream may be silent for as long as it likes, but its reader must not stop reading.
  outgoing.setTimeout(streamSilenceMsMax, () => outgoing.writableLength > 0 && outgoing.destroy());
  try {
    await sendResponse(outgoing, response);
  } catch (error) {
    if (!outgoing.destroyed) routes.failed(error);
    outgoing.destroy();
  }
  const hasTimeLimit = uploading.delete(socket);
  if (incoming.complete) return;
  // What the route has left of the body is dropped, so that its sender can finish and read the answer.
  if (hasTimeLimit) incoming.removeAllListeners("data").resume();
  else socket.destroySoon();
}

/** Exempts the requests of routes from a server's time limit for a whole request. They have their own deadline. */
export function allowSlowUploads(server: Server): void {
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean;
  server.emit = (event: string, ...args: unknown[]) => {
    const isLate = event === "clientError" && (args[0] as NodeJS.ErrnoException).code === lateCode;
    return (isLate && uploading.delete(args[1] as object)) || emit(event, ...args);
  };
}

const lateCode = "ERR_HTTP_REQUEST_TIMEOUT";
