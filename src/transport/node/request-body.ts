/**
 * The body of a request to a route. The route reads it at its own pace, and gets all of it or an error,
 * but never only a part. Whatever it leaves is read and dropped, because the next request on the
 * connection waits behind it.
 */
import type { Readable } from "node:stream";
import { noop } from "../../model/empty.ts";
import { outlive } from "../../platform/node/outlived-errors.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import { senderLeft } from "../exchange.ts";
import { requestTimeoutMs } from "../limits.ts";

/**
 * After the response, this much is read ahead of the route. That is more than the buffers of a connection hold,
 * so a sender that has written its whole body need not wait for a route that has stopped reading.
 */
const aheadBytesMax = 16 * 1024 * 1024;
/** After the response, a route that reads nothing for this long loses the rest of the body. */
const lookEveryMs = 5_000;
/** The connection is closed if more than this would have to be dropped. */
const droppedBytesMax = 256 * 1024 * 1024;

const byBytes = { highWaterMark: 0, size: (chunk: Uint8Array) => chunk.length };

/** `complete` is that of `IncomingMessage`. */
type Source = Readable & { readonly complete?: boolean };

export class RequestBody {
  readonly stream: ReadableStream<Uint8Array>;
  readonly #source: Source;
  readonly #timers: Pick<Timers, "after">;
  /** Is `undefined` once the route gets no further chunks. */
  #controller: ReadableStreamDefaultController<Uint8Array> | undefined;
  #isListening = false;
  #isAnswered = false;
  #givenBytes = 0;
  #droppedBytes = 0;
  #timer: Timer | undefined;

  constructor(source: Source, timers: Pick<Timers, "after">) {
    this.#source = source;
    this.#timers = timers;
    const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
      this.#controller = controller;
    };
    const cancel = (): void => this.#stopGiving();
    this.stream = new ReadableStream({ start, pull: () => this.#resume(), cancel }, byBytes);
  }

  /** Makes the route's reads fail, unless the whole body has arrived: its sender need not wait for the response. */
  abort(reason: Error): void {
    const source = this.#source;
    if (source.complete !== true) return this.#fail(reason);
    // Node.js destroys the request of a sender that has left, but its last bytes can still be read.
    source.off("data", this.#take);
    for (let chunk: unknown; (chunk = source.read()) !== null;) this.#take(chunk as Uint8Array);
    this.#ended();
  }

  #fail(reason: Error): void {
    this.#controller?.error(outlive(reason));
    this.#stopGiving();
  }

  /** Reads the rest of the body, for the route if that has begun to read. Call it when the response ends. */
  finish(): void {
    if (this.#isAnswered || this.#source.readableEnded) return;
    this.#isAnswered = true;
    if (!this.stream.locked && !this.#isListening)
      this.#fail(new TypeError("the response has ended before the request's body was read"));
    this.#resume();
    if (!this.#source.destroyed) this.#lookLater(requestTimeoutMs);
  }

  /** @param leftMs how long the connection stays open unless the route reads on */
  #lookLater(leftMs: number): void {
    const readBytes = this.#givenBytes - this.#unreadBytes;
    this.#timer = this.#timers.after(lookEveryMs, () => {
      const isRead =
        this.#controller !== undefined && this.#givenBytes - this.#unreadBytes > readBytes;
      if (this.#unreadBytes > 0 && !isRead)
        this.#fail(new TypeError("the route has stopped reading the body after its response"));
      if (isRead) this.#lookLater(requestTimeoutMs);
      else if (leftMs > lookEveryMs) this.#lookLater(leftMs - lookEveryMs);
      else this.#source.destroy();
    });
  }

  get #unreadBytes(): number {
    return -(this.#controller?.desiredSize ?? 0);
  }

  #stopGiving(): void {
    this.#controller = undefined;
    if (this.#isAnswered) this.#resume();
  }

  #resume(): void {
    const source = this.#source;
    if (!this.#isListening) {
      this.#isListening = true;
      source.on("data", this.#take).on("end", this.#ended).on("close", this.#closed);
      source.on("error", noop);
      if (source.destroyed) this.#closed();
    }
    source.resume();
  }

  readonly #take = (chunk: Uint8Array): void => {
    if (this.#controller !== undefined) {
      this.#givenBytes += chunk.length;
      this.#controller.enqueue(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    } else if ((this.#droppedBytes += chunk.length) > droppedBytesMax) this.#source.destroy();
    const isAhead = this.#unreadBytes > (this.#isAnswered ? aheadBytesMax : 0);
    if (this.#controller === undefined ? !this.#isAnswered : isAhead) this.#source.pause();
  };

  readonly #ended = (): void => {
    this.#controller?.close();
    this.#controller = undefined;
  };

  readonly #closed = (): void => {
    this.#timer?.cancel();
    if (this.#controller !== undefined) this.abort(this.#source.errored ?? senderLeft());
  };
}
