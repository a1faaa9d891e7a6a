/**
 * One request to the application's routes, and the way back to its sender. There is one implementation
 * for a node's ports, and one for `node.fetch`. Neither decides anything: the request's life does
 * (`gateway/routes/request-life.ts`).
 */
import type { Timers } from "../platform/platform.ts";
import type { ConnectionHandlers } from "./transport.ts";

export interface Exchange {
  /** The sender's `host:port`, or "" if an application has passed the request on. */
  readonly remoteAddress: string;
  /** Whether `upgrade` may be called. */
  readonly canUpgrade: boolean;
  /** Whether the exchange gets some seconds to finish after its node has stopped, and is then cut off. */
  readonly outlastsStop: boolean;
  /**
   * Returns the request. Call it once, and first.
   * @param ending aborts the request's signal
   * @param closed is called once, when the exchange is over. It gets a reason if the sender has left too early
   * @throws TypeError if the Fetch API cannot express the request's host, path or method
   */
  open(ending: AbortController, closed: (reason?: Error) => void): Request;
  /** Makes the reader of the request's body fail, unless all of that has arrived. */
  abortBody(reason: Error): void;
  /** Sends a whole response in one write. */
  send(head: ResponseHead, body?: Uint8Array): void;
  /** Sends the head of a response whose body follows. */
  begin(head: ResponseHead): void;
  /** Sends a part of the body. If it returns a promise, the next part must wait for that. */
  write(chunk: Uint8Array): Promise<void> | undefined;
  end(): void;
  /** Breaks off a response that has begun, so that its reader cannot take it for complete. */
  cut(reason: unknown): void;
  /**
   * Accepts a WebSocket. Its handler `close` then takes the place of `closed`. Returns `undefined`, and ends the
   * exchange, if the handshake is invalid or the sender has left.
   */
  upgrade(headers: Headers, handlers: SocketHandlers): SocketWire | undefined;
}

/** The routes of an application, as a node's ports see them. */
export interface PortRoutes {
  /** Whether a path and query on the node's own port are the application's. */
  takes(target: string, isWebSocket: boolean): boolean;
  /** Whether a path and query are those of a webhook, which is all that the routes leave on a port of their own. */
  isWebhook(target: string): boolean;
  answer(exchange: Exchange): void;
  readonly timers: Timers;
}

export interface ResponseHead {
  readonly status: number;
  readonly statusText: string;
  /** The headers with their names in lower case. A name may occur several times. */
  readonly headers: [name: string, value: string][];
}

export type SocketHandlers = Required<Pick<ConnectionHandlers, "frame" | "text" | "close">>;

/** An open WebSocket that carries text and binary messages. */
export interface SocketWire {
  readonly bufferedBytes: number;
  /** Sends a message, without copying its bytes. */
  send(message: Uint8Array | string): void;
  /** Starts the closing handshake after all messages, with any code that RFC 6455 allows, or none. */
  closeWith(code: number | undefined, reason: string): void;
  /** Drops the connection without a handshake. */
  terminate(): void;
}

/** The reason of a request's signal if nobody is left to read the response. */
export function senderLeft(): Error {
  return new DOMException("nobody reads the response", "AbortError");
}
