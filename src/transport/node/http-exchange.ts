/** Adapts `node:http` requests and responses to an `HttpHandler`. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { LatticeError } from "../../model/error.ts";
import { nodeClock } from "../../platform/node/node-clock.ts";
import { hostAndPort } from "../address.ts";
import { bodyTooLarge, joined } from "../http-body.ts";
import type { HttpHandler, HttpHeaders, HttpRequest } from "../http.ts";
import { stuckMsDefault, streamSilenceMsMax } from "../limits.ts";

/** When each socket last got an answer. */
const answeredAt = new WeakMap<object, number>();

/**
 * Answers a `node:http` request with the result of `handler`. A client that stops reading the
 * response is disconnected.
 */
export async function answerExchange(
  handler: HttpHandler,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { socket } = request;
  const { status, headers, body } = await handler(new IncomingRequest(request));
  answeredAt.set(socket, nodeClock.now());
  if (typeof body === "string" || ArrayBuffer.isView(body)) {
    // RFC 9110, 8.6: a 204 has no length.
    if (status === 204) response.writeHead(status, headers);
    else response.writeHead(status, withLength(headers, body));
    response.end(request.method === "HEAD" ? undefined : body);
    // Without a listener, Node.js ends a connection whose time is up.
    if (response.writableLength > 0) response.setTimeout(stuckMsDefault);
    return;
  }
  // When the stream ends, the client has to reconnect, and so finds a running node.
  if (headers["content-type"] === "text/event-stream") response.shouldKeepAlive = false;
  response.writeHead(status, headers);
  if (request.method === "HEAD") {
    response.end();
    void body[Symbol.asyncIterator]().return?.();
    return;
  }
  response.setTimeout(streamSilenceMsMax);
  response.flushHeaders();
  try {
    await pipeline(Readable.from(body, { highWaterMark: 1 }), response);
  } catch {
    // The client disconnected, which is how most streams end. `pipeline` has closed the source.
    response.destroy();
  }
}

function withLength(headers: HttpHeaders, body: string | Uint8Array): HttpHeaders {
  // V8 is many times slower at adding a property to an object that was made by a spread.
  const all: Record<string, HttpHeaders[string]> = Object.assign({}, headers);
  all["content-length"] = String(Buffer.byteLength(body));
  return all;
}

class IncomingRequest implements HttpRequest {
  readonly #request: IncomingMessage & { readonly originalUrl?: string };

  constructor(request: IncomingMessage) {
    this.#request = request;
  }

  get method(): string {
    return this.#request.method ?? "";
  }

  get target(): string {
    return this.#request.url ?? "";
  }

  get originalTarget(): string {
    return this.#request.originalUrl ?? this.target;
  }

  get headers(): HttpHeaders {
    return this.#request.headers;
  }

  get httpVersion(): string {
    return this.#request.httpVersion;
  }

  get remoteAddress(): string {
    return hostAndPort(this.#request.socket);
  }

  get ageMsMax(): number {
    return nodeClock.now() - (answeredAt.get(this.#request.socket) ?? -Infinity);
  }

  get hasHungUp(): boolean {
    return !this.#request.socket.writable;
  }

  readBody(bytesMax: number, onChunk?: (byteCount: number) => void): Promise<Uint8Array> {
    const request = this.#request;
    return new Promise((resolve, reject) => {
      const chunks: Uint8Array[] = [];
      let length = 0;
      if (Number(request.headers["content-length"] ?? 0) > bytesMax) {
        reject(bodyTooLarge(bytesMax));
        return;
      }
      const finish = (): void => {
        resolve(joined(chunks.splice(0)));
      };
      const keep = (chunk: Uint8Array): void => {
        try {
          length += chunk.length;
          if (length > bytesMax) throw bodyTooLarge(bytesMax);
          onChunk?.(chunk.length);
          chunks.push(chunk);
        } catch (error) {
          // The rest is read and dropped, so that the peer can finish and read the answer; the
          // server limits how long that may take.
          request.off("data", keep).off("end", finish);
          chunks.length = 0;
          // eslint-disable-next-line @typescript-eslint/prefer-promise-reject-errors -- passed on
          reject(error);
        }
      };
      request.on("data", keep).on("end", finish);
      const closed = (): void => {
        if (!request.readableEnded)
          reject(
            new LatticeError(
              "cancelled",
              "the connection closed before the request's body was complete",
            ),
          );
      };
      // The peer may have left while `auth` ran.
      if (request.destroyed) closed();
      else request.on("close", closed);
    });
  }
}
