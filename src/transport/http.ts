/**
 * Minimal HTTP request and response types. They let the same code serve the node's own port,
 * application servers and `node.fetch`, without the cost of Fetch API objects unless the request
 * arrived through that API.
 */

/** HTTP headers by lower-case name, as in Node.js. */
export type HttpHeaders = Readonly<Record<string, string | string[] | undefined>>;

export interface HttpRequest {
  /** The HTTP method, in upper case. */
  readonly method: string;
  /**
   * The request's path and query, relative to the path at which an application has mounted the
   * node.
   */
  readonly target: string;
  /** The request's path and query as sent, including the path at which the node is mounted. */
  readonly originalTarget: string;
  readonly headers: HttpHeaders;
  /** The HTTP version, such as "1.1". It is absent if an application has passed the request on. */
  readonly httpVersion?: string;
  /** The sender's `host:port`, or "" if an application has passed the request on. */
  readonly remoteAddress: string;
  /**
   * The time since the previous answer on the request's connection, or `Infinity` on a new one. It is
   * absent if the request was not read from a socket.
   */
  readonly ageMsMax?: number;
  /** Whether the sender has closed its connection, if that is known. */
  readonly hasHungUp?: boolean;
  /**
   * Reads the whole body. Call this at most once.
   * @param onChunk receives the size of each chunk before it is kept, and can refuse it by throwing
   * @throws LatticeError `too_large` as soon as the body is known to exceed `bytesMax`; `cancelled`
   *   if the request is aborted
   */
  readBody(bytesMax: number, onChunk?: (byteCount: number) => void): Promise<Uint8Array>;
}

export interface HttpAnswer {
  readonly status: number;
  /** The response headers, by lower-case name. `content-length` is added automatically. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * The response body: text, bytes, or a stream of text. A stream is read only as fast as the
   * client reads, and its `return` is called if the client disconnects.
   */
  readonly body: string | Uint8Array | AsyncIterable<string>;
}

/** Whether a request asks for server-sent events, as an `EventSource` does. */
export function acceptsEvents(request: {
  readonly method?: string | undefined;
  readonly headers: HttpHeaders;
}): boolean {
  const { method, headers } = request;
  return method === "GET" && headers["accept"]?.includes("text/event-stream") === true;
}

/** Answers a request; never rejects. */
export type HttpHandler = (request: HttpRequest) => Promise<HttpAnswer>;
