/** Adapts `node:http` requests and responses to a handler that takes a `Request` and returns a `Response`. */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { createRequest, sendResponse } from "@remix-run/node-fetch-server";
import { noop } from "../../model/empty.ts";
import type { Timers } from "../../platform/platform.ts";
import { streamSilenceMsMax } from "../limits.ts";

/** The routes of an application, which share a node's port. */
export interface PortRoutes {
  /** Whether a path and query are the application's, and not the node's own. */
  takes(target: string): boolean;
  /** Answers a request; never rejects. */
  answer(request: Request, sender: Sender): Promise<Response>;
  /** Is called if a response cannot be sent to its end, such as when its body throws. */
  failed(error: unknown): void;
  readonly timers: Pick<Timers, "afterPoll">;
}

export interface Sender {
  readonly remoteAddress: string;
  /** Resolves when the response has ended, or its client has left. */
  readonly over: Promise<unknown>;
}

/** The sockets whose current request a route is answering. */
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
    // The library's signal does not reach copies of a request, which routers make to limit such a body.
    if ("transfer-encoding" in incoming.headers)
      request = new Request(request, { signal: request.signal });
  } catch {
    // The Fetch API cannot express the request's host, path or method.
    outgoing.writeHead(400).end();
    return;
  }
  const { socket } = incoming;
  uploading.add(socket);
  const over = new Promise((resolve) => outgoing.once("close", resolve));
  const remoteAddress = `${socket.remoteAddress}:${socket.remotePort}`;
  await send(routes, outgoing, await routes.answer(request, { remoteAddress, over }));
  uploading.delete(socket);
  // Node.js now drops a body that nobody reads, so a later read must fail rather than get only a part.
  if (request.body?.locked === false && !request.bodyUsed) request.body.cancel().catch(noop);
  if (!incoming.complete && incoming.listenerCount("data") === 0) incoming.resume();
}

async function send(
  routes: PortRoutes,
  outgoing: ServerResponse,
  response: Response,
): Promise<void> {
  // A stream may be silent for as long as it likes, but its reader must not stop reading.
  outgoing.setTimeout(streamSilenceMsMax, () => outgoing.writableLength > 0 && outgoing.destroy());
  // The headers leave with the first chunk, unless that takes its time.
  routes.timers.afterPoll(() => outgoing.writableEnded || outgoing.flushHeaders());
  try {
    await sendResponse(outgoing, response);
  } catch (error) {
    if (!outgoing.destroyed) routes.failed(error);
    if (outgoing.headersSent) outgoing.destroy();
    else outgoing.writeHead(500, "Internal Server Error").end();
  }
}

/** Exempts the requests of routes from a server's time limit for a whole request. They have their own deadline. */
export function allowSlowUploads(server: Server): void {
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean;
  server.emit = (event: string, ...args: unknown[]) => {
    const isLate = event === "clientError" && (args[0] as NodeJS.ErrnoException).code === lateCode;
    return (isLate && uploading.has(args[1] as object)) || emit(event, ...args);
  };
}

const lateCode = "ERR_HTTP_REQUEST_TIMEOUT";
