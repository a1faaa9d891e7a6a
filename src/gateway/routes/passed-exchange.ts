/** A request to the application's routes that has come through `node.fetch`. */
import { Readable } from "node:stream";
import { isError } from "../../model/any-realm.ts";
import type { Timers } from "../../platform/platform.ts";
import {
  senderLeft,
  type Exchange,
  type ResponseHead,
  type SocketHandlers,
  type SocketWire,
} from "../../transport/exchange.ts";
import { RequestBody } from "../../transport/node/request-body.ts";

/** Connects a route's WebSocket to its other end. Only a test cluster can do that without a port. */
export type AcceptSocket = (handlers: SocketHandlers) => SocketWire;

/** A body is produced this far ahead of its reader, so a short one ends its request even if nobody reads it. */
const ahead = { highWaterMark: 16 * 1024, size: (chunk: Uint8Array) => chunk.length };

export class PassedExchange implements Exchange {
  readonly remoteAddress = "";
  readonly outlastsStop = false;
  readonly #given: Request;
  readonly #timers: Timers;
  readonly #acceptSocket: AcceptSocket | undefined;
  readonly #response = Promise.withResolvers<Response>();
  #closed: ((reason?: Error) => void) | undefined;
  #body: RequestBody | undefined;
  #controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  #drained: (() => void) | undefined;

  constructor(given: Request, timers: Timers, acceptSocket?: AcceptSocket) {
    this.#given = given;
    this.#timers = timers;
    this.#acceptSocket = acceptSocket;
  }

  get response(): Promise<Response> {
    return this.#response.promise;
  }

  get canUpgrade(): boolean {
    const upgrade = this.#given.headers.get("upgrade")?.toLowerCase();
    return this.#acceptSocket !== undefined && upgrade === "websocket";
  }

  open({ signal }: AbortController, closed: (reason?: Error) => void): Request {
    const given = this.#given;
    const { url, method, headers } = given;
    if (given.bodyUsed)
      throw new TypeError("pass node.fetch a request before anything reads its body");
    if (given.body !== null)
      this.#body = new RequestBody(Readable.fromWeb(given.body), this.#timers);
    const body = this.#body?.stream ?? null;
    const request = new Request(url, { method, headers, body, signal, duplex: "half" });
    this.#closed = closed;
    if (given.signal.aborted) this.#timers.defer(this.#aborted);
    else given.signal.addEventListener("abort", this.#aborted);
    return request;
  }

  abortBody(reason: Error): void {
    this.#body?.abort(reason);
  }

  send(head: ResponseHead, body?: Uint8Array): void {
    this.#response.resolve(new Response(this.#given.method === "HEAD" ? null : body, head));
    this.#close();
  }

  begin(head: ResponseHead): void {
    const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
      this.#controller = controller;
    };
    const cancel = (reason: unknown): void => this.#close(asError(reason));
    const body = new ReadableStream({ start, pull: () => this.#drained?.(), cancel }, ahead);
    this.#response.resolve(new Response(body, head));
  }

  write(chunk: Uint8Array): Promise<void> | undefined {
    this.#controller!.enqueue(chunk);
    if (this.#controller!.desiredSize! > 0) return undefined;
    return new Promise((resolve) => (this.#drained = resolve));
  }

  end(): void {
    this.#controller!.close();
    this.#close();
  }

  cut(reason: unknown): void {
    this.#controller?.error(reason);
    this.#close();
  }

  upgrade(headers: Headers, handlers: SocketHandlers): SocketWire {
    this.#closed = undefined;
    this.#close();
    const wire = this.#acceptSocket!(handlers);
    // The constructor refuses this status.
    const response = Object.defineProperties(new Response(null, { headers }), {
      status: { value: 101 },
      ok: { value: false },
    });
    this.#response.resolve(response);
    return wire;
  }

  readonly #aborted = (): void => {
    const reason = asError(this.#given.signal.reason);
    // Nobody reads this. A rejection would be logged as a failure by the server that has passed the request on.
    this.#response.resolve(new Response(null, { status: 400 }));
    this.#controller?.error(reason);
    this.#close(reason);
  };

  #close(reason?: Error): void {
    const closed = this.#closed;
    this.#closed = undefined;
    this.#given.signal.removeEventListener("abort", this.#aborted);
    closed?.(reason);
    this.#body?.finish();
  }
}

function asError(reason: unknown): Error {
  return isError(reason) ? reason : senderLeft();
}
