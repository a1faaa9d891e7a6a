/**
 * An HTTP request and its answer, as plain as they can be. One piece of code then serves the node's
 * own port, the servers of applications, and `node.fetch`, and no call pays for the objects of the
 * web's Fetch API unless it came by them.
 */

/** By names in lower case, as Node.js has them. */
export type HttpHeaders = Readonly<Record<string, string | string[] | undefined>>;

export interface HttpRequest {
  /** In capitals. */
  readonly method: string;
  /** Path and query, below the path at which an application has mounted the node. */
  readonly target: string;
  /** Path and query as sent, including that mount path. */
  readonly originalTarget: string;
  readonly headers: HttpHeaders;
  /** Such as "1.1"; absent if an application has passed the request on. */
  readonly httpVersion?: string;
  /** `host:port`, or "" if an application has passed it on, and knows who sent it. */
  readonly remoteAddress: string;
  /**
   * The body; to be called once.
   * @param onChunk is told the size of each piece before it is kept, and can refuse it by throwing
   * @throws LatticeError `too_large` as soon as it is known to exceed `bytesMax`, `cancelled` if it
   *   breaks off
   */
  readBody(bytesMax: number, onChunk?: (byteCount: number) => void): Promise<Uint8Array>;
}

export interface HttpAnswer {
  readonly status: number;
  /** By names in lower case; `content-length` is added. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * A text, bytes, or pieces of text that are sent as they come. A piece is only asked for when the
   * reader has taken the one before; `return` is called if he leaves.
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
