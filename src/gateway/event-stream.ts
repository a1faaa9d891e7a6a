/**
 * Server-sent events for one reader. It holds one event at most: a slow reader gets the newest
 * state, never a backlog.
 */
import { hash53 } from "../codec/hash53.ts";
import { valueToJson } from "../codec/value-json.ts";
import { LatticeError } from "../model/error.ts";
import type { Value } from "../model/value.ts";
import type { Follower } from "../features/watch/shared-watches.ts";
import type { Timer, Timers } from "../platform/platform.ts";
import type { HttpAnswer, HttpRequest } from "../transport/http.ts";
import { problemOf, retryAfterMsDefault, statusOf } from "./problem.ts";

export interface StreamEvent {
  /** The event's id: a hash of its content, so equal states have equal ids. */
  readonly id: string;
  readonly text: string;
}

/** Formats a watched value as a server-sent event. */
export function eventOf(value: unknown): StreamEvent {
  const json = value === undefined ? "null" : JSON.stringify(valueToJson(value as Value));
  const id = hash53(json).toString(36);
  return { id, text: `id: ${id}\ndata: ${json}\n\n` };
}

/**
 * How often an idle event stream sends a keep-alive comment. Otherwise the node's own server or a
 * proxy would close the idle connection, which most proxies do after a minute.
 */
export const keepAliveMs = 15_000;
export const keepAlive = ":\n\n";

export const streamHeaders = Object.freeze({
  "content-type": "text/event-stream",
  // Middleware that compresses would hold events back, and so would nginx.
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
});

/**
 * Returns a stream that reports a retryable error and ends, so that an `EventSource` reconnects.
 * Any status but 200 would stop it permanently (HTML standard, 9.2.3).
 */
export function retryAnswer(error: LatticeError): HttpAnswer {
  const retryMs = Math.ceil(error.retryAfterMs ?? retryAfterMsDefault);
  return {
    status: 200,
    // On the same connection the reader would come back to this node, even after it has stopped.
    headers: { ...streamHeaders, connection: "close" },
    body: `retry: ${retryMs}\n\n${problemEvent(error).text}`,
  };
}

/**
 * The event id that is sent at a permanent end. An `EventSource` reconnects whenever a stream
 * ends. If it reconnects with this id, the node answers 204, which makes it stop.
 */
export const refusedId = "refused-for-good";

/** The last event of a stream that a client should not open again. */
export const endEvent = `event: end\nid: ${refusedId}\ndata: null\n\n`;

/**
 * Returns the id of the last event that a reconnecting client received, or "". Some `EventSource`
 * polyfills send it as a query parameter instead of a header; that parameter is removed from
 * `parameters`.
 */
export function takeLastEventId({ headers }: HttpRequest, parameters: URLSearchParams): string {
  const parameter = parameters.get("lastEventId") ?? "";
  parameters.delete("lastEventId");
  return String(headers["last-event-id"] ?? "") || parameter;
}

export class EventStream implements AsyncIterableIterator<string>, Follower<StreamEvent> {
  readonly #timers: Timers;
  /** The id of the last event that the reader received. */
  #seenId: string;
  #newest: StreamEvent | undefined;
  #waiting: ((result: IteratorResult<string>) => void) | undefined;
  #timer: Timer | undefined;
  #isOver = false;
  /** Called once, when the reader leaves or the stream ends. */
  onEnd: (() => void) | undefined;

  /** @param seenId the id of the last event that a reconnecting reader received, or "" */
  constructor(timers: Timers, seenId: string) {
    this.#timers = timers;
    this.#seenId = seenId;
  }

  show(event: StreamEvent): void {
    this.#newest = event.id === this.#seenId ? undefined : event;
    if (this.#newest !== undefined && this.#waiting !== undefined) this.#answer(this.#take(event));
  }

  end(error?: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.onEnd?.();
    if (error !== undefined) this.#newest = problemEvent(error);
    if (this.#waiting !== undefined) this.#answer(this.#ready() ?? over);
  }

  next(): Promise<IteratorResult<string>> {
    const ready = this.#ready();
    if (ready !== undefined) return Promise.resolve(ready);
    return new Promise((resolve) => {
      this.#waiting = resolve;
      this.#timer = this.#timers.after(keepAliveMs, () => {
        this.#answer({ value: keepAlive, done: false });
      });
    });
  }

  return(): Promise<IteratorResult<string>> {
    this.#newest = undefined;
    this.end();
    return Promise.resolve(over);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #ready(): IteratorResult<string> | undefined {
    if (this.#newest !== undefined) return this.#take(this.#newest);
    return this.#isOver ? over : undefined;
  }

  #take({ id, text }: StreamEvent): IteratorResult<string> {
    this.#newest = undefined;
    this.#seenId = id;
    return { value: text, done: false };
  }

  #answer(result: IteratorResult<string>): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    this.#timer?.cancel();
    waiting?.(result);
  }
}

const over: IteratorResult<string> = Object.freeze({ value: undefined, done: true });

/**
 * Formats an error as an event named `problem`. Browsers use the name `error` for a broken
 * connection.
 */
export function problemEvent(error: unknown): StreamEvent {
  const problem = `event: problem\ndata: ${JSON.stringify(problemOf(error))}\n\n`;
  const end = isFinal(error) ? endEvent : "";
  return { id: "", text: problem + end };
}

/**
 * Whether reconnecting cannot help after this error. Expired credentials are not final, because the
 * reader may renew them.
 */
function isFinal(error: unknown): boolean {
  if (!(error instanceof LatticeError) || error.retryable) return false;
  return statusOf[error.code] < 500 && error.code !== "unauthenticated";
}
