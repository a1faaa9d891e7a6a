/** WebSockets in Node.js: the transport of nodes, and of clients outside browsers. */
import type { IncomingMessage } from "node:http";
import type { WebSocket } from "ws";
import { withLogin, withoutLogin } from "../../model/address-login.ts";
import { LatticeError } from "../../model/error.ts";
import type { Timers } from "../../platform/platform.ts";
import type { HttpRequest } from "../http.ts";
import {
  connectionCountMax,
  dialTimeoutMsDefault,
  maxFrameBytesDefault,
  unfinishedHandshakeCountMax,
} from "../limits.ts";
import type {
  Accept,
  Connection,
  ConnectionHandlers,
  DialOptions,
  ListenOptions,
  Transport,
} from "../transport.ts";
import { abnormalCode, tooLargeCode } from "../close-code.ts";
import { isLinkLocal } from "../../model/link-local.ts";
import { proofHeader } from "../../platform/node/cluster-secret.ts";
import { hostAndPort, parseAddress } from "../address.ts";
import { linkRules } from "../../wire/link-rules.ts";
import { ConnectionSet } from "./connection-set.ts";
import { ending } from "./failure.ts";
import { attachGuarded } from "./first-frame.ts";
import { AcceptingProof, DiallingProof } from "./link-proof.ts";
import { addressesBehind, lookupReachable } from "./name-lookup.ts";
import { encryptsLinks, type PortPolicy } from "./port-policy.ts";
import { WebSocketConnection } from "./websocket-connection.ts";
import { socketOptions, socketServer } from "./socket-options.ts";
import { shareServer, type HttpServer } from "./shared-server.ts";
import {
  listenHttp,
  refuseUpgrade,
  type LinkHandler,
  type PortOptions,
  type RequestHandler,
  type UpgradeHandler,
  type WebSocketListener,
} from "./websocket-listener.ts";
import * as ws from "./ws.ts";

const clientFrameBytesMax = linkRules["from-client"].frameBytesMax;
const emptiedAddon =
  "the bundler has replaced an addon of ws by an empty module: leave ws out of the bundle " +
  '(in Next.js, serverExternalPackages: ["ws"]), or set WS_NO_BUFFER_UTIL=1';

export type SocketRequest = Pick<HttpRequest, "target" | "headers" | "remoteAddress">;

export interface SocketTaker {
  readonly maxFrameBytes: number;
  /** The close code for a frame that exceeds `maxFrameBytes`. @default 1009 */
  readonly tooLargeCode?: number;
  readonly accept: Accept;
}

/**
 * Chooses the handler for a WebSocket on a path other than `/`, before any frame is read. Returns
 * `undefined` for an unknown path, and never rejects.
 */
export type SocketRoute = (request: SocketRequest) => Promise<SocketTaker> | undefined;

export interface WebSocketTransportOptions {
  /**
   * A node's rules for who may connect, and the cluster's secret.
   * @default none, as for a client
   */
  readonly policy?: PortPolicy;
  /** A peer that is silent for this long is pinged. @default 15,000 */
  readonly silentMs?: number;
  /** A peer that does not answer the ping within this time is dropped. @default 10,000 */
  readonly pongTimeoutMs?: number;
  /**
   * A peer that reads none of its pending bytes for this long is disconnected.
   * @default 10,000, plus one second per MiB
   */
  readonly stuckMs?: number;
  /**
   * The limit on the bytes queued for sending to a peer. Above it, a peer that reads nothing is
   * disconnected within seconds.
   * @default 128 MiB
   */
  readonly maxBufferedBytes?: number;
  /** Whether accepted connections end within seconds when the listener closes. @default false */
  readonly hangsUp?: boolean;
  /** Answers plain HTTP requests. @default all are answered with 404 */
  readonly onRequest?: RequestHandler | undefined;
  readonly onSocket?: SocketRoute | undefined;
  readonly port?: PortOptions | undefined;
}

export class WebSocketTransport implements Transport {
  readonly #timers: Timers;
  readonly #connections: ConnectionSet;
  /** A node's rules for who may connect, or `undefined` in a client. */
  readonly #policy: PortPolicy | undefined;
  readonly #onRequest: RequestHandler | undefined;
  readonly #onSocket: SocketRoute | undefined;
  readonly #hangsUp: boolean;
  readonly #port: PortOptions | undefined;
  /** The number of WebSocket upgrades whose handler is still being chosen. */
  #undecidedCount = 0;
  #acceptLink: LinkHandler = () => false;
  /** Where the routes' own port is reached, once the transport listens on one. */
  routesAddress: string | undefined;

  constructor(timers: Timers, options: WebSocketTransportOptions = {}) {
    this.#timers = timers;
    this.#policy = options.policy;
    this.#onRequest = options.onRequest;
    this.#onSocket = options.onSocket;
    this.#port = options.port;
    this.#hangsUp = options.hangsUp ?? false;
    this.#connections = new ConnectionSet(timers, options);
  }

  /** The number of connections that have not closed yet. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Expands a host name or a `dns+srv://NAME` address into the addresses to dial. */
  resolve(address: string): Promise<readonly string[]> {
    return addressesBehind(address, encryptsLinks(this.#policy) ? "wss" : "ws");
  }

  dial(address: string, handlers: ConnectionHandlers, options: DialOptions = {}): Connection {
    const { timeoutMs = dialTimeoutMsDefault, maxFrameBytes = maxFrameBytesDefault } = options;
    const secret = this.#policy?.secret;
    const proof = secret === undefined ? undefined : new DiallingProof(secret);
    let socket: WebSocket;
    try {
      socket = this.#connect(address, maxFrameBytes, proof);
    } catch (error) {
      // Addresses also come from other nodes, so a malformed one is a failed dial, not an
      // exception.
      return this.#failedDial(address, handlers, String(error));
    }
    const { limits, remove } = this.#connections;
    const timer = this.#timers.after(timeoutMs, () => {
      connection.abandon(ending("unreachable", `${address}: no answer in ${timeoutMs} ms`));
    });
    const connection = new WebSocketConnection(socket, address, limits, (ended) => {
      timer.cancel();
      remove(ended);
    });
    socket.once("open", () => {
      timer.cancel();
    });
    socket.once("upgrade", (response) => {
      connection.stream = response.socket;
      proof?.answered(response);
    });
    connection.attach(proof?.guard(connection, handlers) ?? handlers);
    this.#connections.add(connection);
    return connection;
  }

  /**
   * Starts listening. Rejects if the port cannot be bound, or if the policy would leave the address
   * unprotected.
   */
  async listen(options: ListenOptions, accept: Accept): Promise<WebSocketListener> {
    if (!ws.canMask()) throw new LatticeError("failed_precondition", emptiedAddon);
    const { maxFrameBytes = maxFrameBytesDefault, maxFirstFrameBytes } = options;
    const secret = this.#policy?.secret;
    const server = socketServer(maxFrameBytes);
    // With a secret, a peer that offers no proof is a client, and gets the smaller frame limit.
    const clientServer = secret === undefined ? server : socketServer(clientFrameBytesMax);
    const proofs = new WeakMap<IncomingMessage, AcceptingProof>();
    server.on("headers", (headers, request) => {
      const nonce = request.headers[proofHeader];
      if (secret === undefined || typeof nonce !== "string") return;
      const proof = new AcceptingProof(secret, request, nonce);
      proofs.set(request, proof);
      headers.push(`${proofHeader}: ${proof.header}`);
    });
    const acceptSocket = (
      socket: WebSocket,
      request: IncomingMessage,
      isRelayed: boolean,
    ): void => {
      const connection = this.#accepted(socket, request);
      connection.isRelayed = isRelayed;
      const handlers = accept(connection);
      const proof = proofs.get(request);
      if (maxFirstFrameBytes === undefined && proof === undefined) connection.attach(handlers);
      else {
        const { socket: stream } = request;
        attachGuarded(connection, handlers, {
          socket: stream,
          proof,
          bytesMax: maxFirstFrameBytes ?? maxFrameBytes,
        });
      }
    };
    this.#acceptLink = (request, socket, head, isRelayed) => {
      if (this.#connections.size >= connectionCountMax) return false;
      const taker = proofHeader in request.headers ? server : clientServer;
      taker.handleUpgrade(request, socket, head, (upgraded) => {
        acceptSocket(upgraded, request, isRelayed);
      });
      return true;
    };
    const hangUpTimers = this.#hangsUp ? this.#timers : undefined;
    const listener = await listenHttp(
      { ...options, ...this.#port },
      this.#policy ?? {},
      this.#acceptLink,
      hangUpTimers,
    );
    if (this.#onRequest !== undefined) listener.onRequest(this.#onRequest);
    listener.onUpgrade(this.#acceptOther);
    this.routesAddress = listener.routesAddress;
    return listener;
  }

  /**
   * Also serves connections and requests below a path of an application's server.
   * @returns a function that stops sharing the server
   */
  share(server: HttpServer, path: string): () => void {
    const takers = {
      policy: this.#policy ?? {},
      onRequest: this.#onRequest,
      acceptLink: this.#acceptLink,
      acceptOther: this.#acceptOther,
    };
    return shareServer(server, path, takers, this.#timers);
  }

  #accepted(socket: WebSocket, request: IncomingMessage): WebSocketConnection {
    const { limits, remove } = this.#connections;
    const connection = new WebSocketConnection(socket, hostAndPort(request.socket), limits, remove);
    connection.headers = request.headers;
    connection.stream = request.socket;
    this.#connections.add(connection);
    return connection;
  }

  readonly #acceptOther: UpgradeHandler = (request, socket, head) => {
    const { url: target = "", headers } = request;
    if (
      this.#connections.size >= connectionCountMax ||
      this.#undecidedCount >= unfinishedHandshakeCountMax
    ) {
      refuseUpgrade(socket, "503 Service Unavailable", "");
      return true;
    }
    const decided = this.#onSocket?.({
      target,
      headers,
      remoteAddress: hostAndPort(request.socket),
    });
    if (decided === undefined) return false;
    this.#undecidedCount += 1;
    void decided.then(({ maxFrameBytes, tooLargeCode: code, accept }) => {
      this.#undecidedCount -= 1;
      socketServer(maxFrameBytes).handleUpgrade(request, socket, head, (upgraded) => {
        if (code !== undefined) replaceTooLargeCode(upgraded, code);
        const connection = this.#accepted(upgraded, request);
        connection.attach(accept(connection));
      });
    });
    return true;
  };

  /**
   * Opens a WebSocket to an address.
   * @throws Error if the address is malformed, or if a node dials a link-local one
   */
  #connect(address: string, maxFrameBytes: number, proof: DiallingProof | undefined): WebSocket {
    const options = { ...socketOptions(maxFrameBytes), ...proof?.dialOptions };
    if (this.#policy === undefined) {
      // `ws` would send a password without undoing its percent-encoding.
      const headers = { ...withLogin({}, address), ...options.headers };
      const masking = ws.canMask() ? {} : { generateMask: noMask };
      return new ws.WebSocket(withoutLogin(address), { ...options, ...masking, headers });
    }
    if (isLinkLocal(parseAddress(address)?.host ?? "")) {
      throw new Error("nodes do not dial link-local addresses");
    }
    return new ws.WebSocket(address, { ...options, lookup: lookupReachable, generateMask: noMask });
  }

  #failedDial(address: string, handlers: ConnectionHandlers, message: string): Connection {
    let state: Connection["state"] = "opening";
    this.#timers.defer(() => {
      state = "closed";
      handlers.close(abnormalCode, { type: "unreachable", message: `${address}: ${message}` });
    });
    const nothing = (): void => undefined;
    return {
      get state() {
        return state;
      },
      remoteAddress: address,
      bufferedBytes: 0,
      send: nothing,
      close: nothing,
      terminate: nothing,
    };
  }
}

/**
 * Gives frames the mask zero, so that neither end has to visit their bytes. Masks protect proxies
 * that misread a web page's frames as HTTP, and these frames come from no web page.
 */
function noMask(mask: Buffer): void {
  mask.fill(0);
}

/**
 * Changes the close code that `ws` sends for an oversized frame. `ws` has no option for that, so
 * this wraps `socket.close`, and recognizes the library's own call because it passes no reason.
 */
function replaceTooLargeCode(socket: WebSocket, replacement: number): void {
  const close = socket.close.bind(socket);
  socket.close = (code, reason) => {
    if (code === tooLargeCode && reason === undefined) close(replacement, "message too large");
    else close(code, reason);
  };
}
