/**
 * A request to the application's routes that has arrived on a port. The libraries that bridge `node:http` and
 * the Fetch API do not let a server abort a request, or hold a response's head back, so this does without them.
 */
import { ServerResponse, STATUS_CODES, type IncomingMessage, type Server } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { noBytes } from "../../model/empty.ts";
import type { Timers } from "../../platform/platform.ts";
import { hostAndPort } from "../address.ts";
import { senderLeft, type Exchange, type ResponseHead, type SocketHandlers } from "../exchange.ts";
import { maxFrameBytesDefault, routeSocketLimits, streamSilenceMsMax } from "../limits.ts";
import type { ConnectionSet } from "./connection-set.ts";
import { RequestWithLazySignal } from "./lazy-signal.ts";
import { RequestBody } from "./request-body.ts";
import { socketServer } from "./socket-options.ts";
import { WebSocketConnection } from "./websocket-connection.ts";

/** What accepting a WebSocket takes. */
interface Upgrade {
  /** The bytes that have followed the request. */
  readonly head: Buffer;
  readonly connections: ConnectionSet;
}

/** The sockets on which the body of a request to a route is arriving, with that request. */
const uploading = new WeakMap<object, IncomingMessage>();
/** The headers that a route cannot set on the response that accepts a WebSocket. */
const ofHandshake = /^(connection|upgrade|content-.*|transfer-encoding|sec-websocket-.*)$/;

export class PortExchange implements Exchange {
  readonly outlastsStop = true;
  readonly remoteAddress: string;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;
  readonly #socket: Socket;
  readonly #timers: Timers;
  readonly #upgrade: Upgrade | undefined;
  #body: RequestBody | undefined;
  #isWatched = false;
  #isUpgraded = false;

  constructor(outgoing: ServerResponse, timers: Timers, upgrade?: Upgrade) {
    this.#incoming = outgoing.req;
    this.#outgoing = outgoing;
    this.#socket = outgoing.req.socket;
    this.#timers = timers;
    this.#upgrade = upgrade;
    this.remoteAddress = hostAndPort(this.#socket);
  }

  get canUpgrade(): boolean {
    return this.#upgrade !== undefined;
  }

  open(ending: AbortController, closed: (reason?: Error) => void): Request {
    const incoming = this.#incoming;
    const { method = "GET", headers } = incoming;
    const body = hasBody(incoming) ? new RequestBody(incoming, this.#timers) : undefined;
    const init = { method, body: body?.stream ?? null, duplex: "half" } as const;
    // Routers copy a request whose length is unknown, to limit its body.
    const request =
      "transfer-encoding" in headers
        ? new Request(urlOf(incoming), { ...init, signal: ending.signal })
        : new RequestWithLazySignal(urlOf(incoming), method === "GET" ? undefined : init, ending);
    // This takes half the time of passing the headers to the constructor.
    for (const name in headers) request.headers.append(name, String(headers[name]));
    if (body !== undefined) uploading.set(this.#socket, incoming);
    this.#body = body;
    this.#outgoing.on("close", () => {
      // A large body has been ended long before it has left.
      const isSent = this.#outgoing.writableEnded && !(this.#isWatched && this.#socket.destroyed);
      if (!this.#isUpgraded) closed(isSent ? undefined : senderLeft());
    });
    return request;
  }

  abortBody(reason: Error): void {
    this.#body?.abort(reason);
  }

  send(head: ResponseHead, body?: Uint8Array): void {
    this.#writeHead(head);
    this.#end(body);
  }

  begin(head: ResponseHead): void {
    this.#writeHead(head);
    // `flushHeaders` would encode the head as UTF-8 instead of Latin-1.
    this.#outgoing.write(noBytes);
  }

  write(chunk: Uint8Array): Promise<void> | undefined {
    const outgoing = this.#outgoing;
    const hasRoom = outgoing.write(chunk);
    this.#watchReader();
    return hasRoom ? undefined : new Promise((resolve) => outgoing.once("drain", resolve));
  }

  end(): void {
    this.#end(undefined);
  }

  cut(): void {
    // In HTTP/1.0 a body ends with its connection, so only a reset shows that it is incomplete.
    if (this.#incoming.httpVersion === "1.0" && !(this.#socket instanceof TLSSocket))
      this.#socket.resetAndDestroy();
    this.#outgoing.destroy();
  }

  upgrade(headers: Headers, handlers: SocketHandlers): WebSocketConnection | undefined {
    const { head, connections } = this.#upgrade!;
    const socket = this.#socket;
    const protocol = headers.get("sec-websocket-protocol") ?? false;
    const options = {
      skipUTF8Validation: false,
      handleProtocols: () => protocol,
      maxFragments: routeSocketLimits.fragmentCountMax,
      closeTimeout: routeSocketLimits.closeTimeoutMs,
    };
    const server = socketServer(maxFrameBytesDefault, options);
    server.on("headers", (lines) => {
      for (const [name, value] of headers)
        if (!ofHandshake.test(name)) lines.push(`${name}: ${value}`);
    });
    let connection: WebSocketConnection | undefined;
    server.handleUpgrade(this.#incoming, socket, head, (upgraded) => {
      this.#isUpgraded = true;
      socket.off("end", destroy);
      const { limits, remove } = connections;
      connection = new WebSocketConnection(upgraded, this.remoteAddress, limits, remove);
      connection.stream = socket;
      connection.attach(handlers);
      connections.add(connection);
    });
    return connection;
  }

  #writeHead({ status, statusText, headers }: ResponseHead): void {
    this.#outgoing.writeHead(status, statusText || (STATUS_CODES[status] ?? ""), headers as never);
  }

  #end(last: Uint8Array | undefined): void {
    if (this.#body !== undefined) {
      this.#body.finish();
      if (this.#incoming.complete) uploading.delete(this.#socket);
      else endWithSocket(this.#incoming);
    }
    this.#outgoing.end(last);
    if (this.#outgoing.writableLength > 0) this.#watchReader();
  }

  /** A response may be silent for as long as it likes, but its reader must not stop reading. */
  #watchReader(): void {
    if (this.#isWatched) return;
    this.#isWatched = true;
    const outgoing = this.#outgoing;
    outgoing.setTimeout(
      streamSilenceMsMax,
      () => outgoing.writableLength > 0 && outgoing.destroy(),
    );
    // A request that has arrived meanwhile would inherit the limit.
    outgoing.prependListener("finish", () => this.#socket.setTimeout(0));
  }
}

/**
 * Makes the response with which a request for a WebSocket can be refused, since Node.js makes none.
 * Returns `undefined` if the connection still owes an earlier response.
 */
export function responseToUpgrade(request: IncomingMessage): ServerResponse | undefined {
  const { socket } = request;
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  try {
    response.assignSocket(socket);
  } catch {
    return undefined;
  }
  response.on("finish", () => socket.destroySoon());
  socket.on("end", destroy);
  for (const event of ["drain", "timeout"]) socket.on(event, () => response.emit(event));
  return response;
}

function destroy(this: Socket): void {
  this.destroy();
}

/** Once a request has been answered, Node.js no longer tells it that its connection has closed. */
function endWithSocket(incoming: IncomingMessage): void {
  const { socket } = incoming;
  const end = (): void => void incoming.destroy();
  socket.once("close", end);
  incoming.once("close", () => socket.off("close", end));
}

/** Whether a request has a body that the Fetch API can express (RFC 9112, 6.3). */
function hasBody({ method, headers }: IncomingMessage): boolean {
  if (method === "GET" || method === "HEAD") return false;
  return "transfer-encoding" in headers || Number(headers["content-length"] ?? 0) > 0;
}

/** @throws TypeError if the URL's path would differ from the one that a proxy has seen */
function urlOf({ headers: { host = "localhost" }, url = "", socket }: IncomingMessage): string {
  if (!/^[^/\\?#@\s]+$/.test(host) || !/^\/[^\\?]*(\?|$)/.test(url))
    throw new TypeError("the request has an invalid host or path");
  return `${socket instanceof TLSSocket ? "https" : "http"}://${host}${url}`;
}

/** Exempts the requests of routes from a server's time limit for a whole request. They have their own limits. */
export function allowSlowUploads(server: Server): void {
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean;
  server.emit = (event: string, ...args: unknown[]) => {
    const isLate = event === "clientError" && (args[0] as NodeJS.ErrnoException).code === lateCode;
    return (isLate && uploading.get(args[1] as object)?.complete === false) || emit(event, ...args);
  };
}

const lateCode = "ERR_HTTP_REQUEST_TIMEOUT";
