/**
 * Sends the `Response` of a route. The head waits for the first bytes of the body. So a whole body leaves in
 * one write, with its length, and a body that fails at once can still be answered with an error.
 */
import { noop } from "../../model/empty.ts";
import { shown } from "../../model/shown.ts";
import type { Clock, Platform, Timer, Timers } from "../../platform/platform.ts";
import { sliceMs } from "../../runtime/scheduler/time-slice.ts";
import type { Exchange, ResponseHead } from "../../transport/exchange.ts";
import { joined } from "../../transport/http-body.ts";
import { withoutTransferHeaders } from "../responses.ts";

/** The head of a body that is still silent leaves after this time, because its client may be waiting for it. */
const headWaitMs = 250;
/** A body of several chunks that are all ready counts as whole up to this size. */
const gatheredBytesMax = 64 * 1024;
/** The clock is read after this many chunks. */
const chunksPerLook = 16;
/** The Fetch API lets control characters into a header, but HTTP does not (RFC 9110, 5.5). */
const invalidValue = /[^\t\x20-\x7e\x80-\xff]/;

export interface WriterEvents {
  /** Is called before the head of a body that is not whole. It may cancel the writer. */
  streams(isEventStream: boolean): void;
  /** Is called if a header is invalid, or if the body throws or differs from its announced length. */
  failed(error: unknown): void;
}

export class ResponseWriter {
  /** Whether the head has left, so that no other response can. */
  hasBegun = false;
  /** Whether nothing more will be written. */
  isOver = false;
  readonly #exchange: Exchange;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #events: WriterEvents;
  readonly #response: Response;
  readonly #head: ResponseHead;
  readonly #reader: ReadableStreamDefaultReader<unknown> | undefined;
  #announcedBytes: number | undefined;
  #bytes = 0;
  #chunkCount = 0;
  #pausedAt: number | undefined;
  /** The chunks that wait with the head, or the one that has reached the announced length. */
  readonly #held: Uint8Array[] = [];
  #timer: Timer | undefined;

  constructor(
    response: Response,
    exchange: Exchange,
    { clock, timers }: Platform,
    events: WriterEvents,
  ) {
    this.#exchange = exchange;
    this.#clock = clock;
    this.#timers = timers;
    this.#events = events;
    this.#response = response;
    this.#head = { status: response.status, statusText: response.statusText, headers: [] };
    this.#reader = response.body?.getReader();
  }

  /** @throws TypeError if HTTP cannot carry one of the response's headers */
  #takeHeaders(): void {
    const { url, headers } = this.#response;
    // Only a response that `fetch` has made has a URL.
    for (const header of url === "" ? headers : withoutTransferHeaders(headers))
      this.#addHeader(header);
  }

  #addHeader(header: [string, string]): void {
    const [name, value] = header;
    if (name === "transfer-encoding" || name === "trailer") return;
    if (invalidValue.test(value) || (name === "content-length" && !/^\d+$/.test(value)))
      throw new TypeError(`the route's header ${name} has the invalid value ${shown(value)}`);
    if (name === "content-length") this.#announcedBytes = Number(value);
    this.#head.headers.push(header);
  }

  /** Answers a HEAD request. The body is left for `cancel`. @throws TypeError for an invalid header */
  sendHead(): void {
    this.#takeHeaders();
    this.hasBegun = true;
    this.#exchange.send(this.#head);
  }

  /** Sends the response, and reads its body no faster than the client does. Never rejects. */
  async send(): Promise<void> {
    try {
      this.#takeHeaders();
      if (this.#reader !== undefined) await this.#pump(this.#reader);
      if (!this.isOver) this.#end();
    } catch (error) {
      if (!this.isOver) this.#events.failed(error);
    }
  }

  /** Writes nothing more, and tells the body's source. */
  cancel(reason: Error): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#timer?.cancel();
    this.#reader?.cancel(reason).catch(noop);
  }

  async #pump(reader: ReadableStreamDefaultReader<unknown>): Promise<void> {
    this.#timers.defer(this.#look);
    for (let read = await reader.read(); !read.done && !this.isOver; read = await reader.read()) {
      const chunk = bytesOf(read.value);
      this.#bytes += chunk.length;
      if (this.#bytes > (this.#announcedBytes ?? Infinity)) throw this.#wrongLength("at least ");
      const drained = this.hasBegun ? this.#write(chunk) : this.#hold(chunk);
      if (drained !== undefined) await drained;
      if (++this.#chunkCount % chunksPerLook === 0) await this.#letOthersRun();
    }
  }

  /** A body that is always ready, for a client that keeps up, would never leave the event loop to other work. */
  async #letOthersRun(): Promise<void> {
    const now = this.#clock.now();
    if (now - (this.#pausedAt ??= now) < sliceMs) return;
    await new Promise<void>((resolve) => this.#timers.afterPoll(resolve));
    this.#pausedAt = this.#clock.now();
  }

  /** The last announced bytes wait a moment for the body's end, because with them a longer body would look complete. */
  #write(chunk: Uint8Array): Promise<void> | undefined {
    if (this.#bytes !== this.#announcedBytes) return this.#exchange.write(chunk);
    if (this.#held.push(chunk) === 1) this.#timer = this.#timers.after(headWaitMs, this.#writeHeld);
    return undefined;
  }

  readonly #writeHeld = (): void => {
    if (this.#held.length > 0) void this.#exchange.write(joined(this.#held.splice(0)));
  };

  #hold(chunk: Uint8Array): Promise<void> | undefined {
    const count = this.#held.push(chunk);
    if (count === 1 && this.#timer !== undefined) this.#timers.defer(this.#look);
    return count > 1 && this.#bytes > gatheredBytesMax ? this.#begin() : undefined;
  }

  /** Runs once the promise jobs are done, by which time a whole body has been read to its end. */
  readonly #look = (): void => {
    if (this.isOver || this.hasBegun) return;
    if (this.#held.length > 0) void this.#begin();
    else this.#timer = this.#timers.after(headWaitMs, () => void this.#begin());
  };

  #begin(): Promise<void> | undefined {
    this.#timer?.cancel();
    const { headers } = this.#head;
    const valueOf = (wanted: string) => headers.find(([name]) => name === wanted)?.[1];
    this.#events.streams(valueOf("content-type")?.startsWith("text/event-stream") === true);
    if (this.isOver) return undefined;
    // nginx would hold the body back until its buffer is full.
    if (this.#announcedBytes === undefined && valueOf("x-accel-buffering") === undefined)
      headers.push(["x-accel-buffering", "no"]);
    this.hasBegun = true;
    this.#exchange.begin(this.#head);
    return this.#held.length > 0 ? this.#write(joined(this.#held.splice(0))) : undefined;
  }

  #end(): void {
    const head = this.#head;
    const hasLength = head.status !== 204 && head.status !== 304;
    if (hasLength && this.#bytes < (this.#announcedBytes ?? 0)) throw this.#wrongLength("");
    this.isOver = true;
    this.#timer?.cancel();
    if (this.hasBegun) {
      this.#writeHeld();
      return this.#exchange.end();
    }
    if (hasLength && this.#announcedBytes === undefined)
      head.headers.push(["content-length", String(this.#bytes)]);
    this.#exchange.send(head, this.#reader && joined(this.#held.splice(0)));
  }

  #wrongLength(bound: string): TypeError {
    const sizes = `is ${String(this.#announcedBytes)}, but its body has ${bound}${this.#bytes} bytes`;
    const isEncoded = this.#head.headers.some(([name]) => name === "content-encoding");
    const advice = isEncoded
      ? "fetch decodes a body, so drop Content-Encoding and Content-Length to pass it on, as hono/proxy does"
      : "leave the header out";
    return new TypeError(`the response's Content-Length ${sizes}: ${advice}`);
  }
}

function bytesOf(chunk: unknown): Uint8Array {
  if (typeof chunk === "string") return Buffer.from(chunk);
  if (ArrayBuffer.isView(chunk))
    return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength);
  throw new TypeError(`the response's body has given ${shown(chunk)}: give it bytes`);
}

const texts = {
  400: "Bad Request",
  404: "Not Found",
  500: "Internal Server Error",
  503: "Service Unavailable",
  504: "Gateway Timeout",
};

/** Answers in place of a route, and tells the sender no details. A 503 invites a retry after `retryAfter` seconds. */
export function sendFailure(
  exchange: Exchange,
  status: keyof typeof texts,
  retryAfter = "1",
): void {
  const body = Buffer.from(`${texts[status]}\n`);
  const headers: ResponseHead["headers"] = [
    ["content-type", "text/plain;charset=UTF-8"],
    ["content-length", String(body.length)],
  ];
  if (status === 503) headers.push(["retry-after", retryAfter]);
  exchange.send({ status, statusText: "", headers }, body);
}
