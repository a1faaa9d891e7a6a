/** The events of a node as server-sent events, one JSON object each. */
import type { Visibility } from "../../node/reports/visibility.ts";
import type { NodeEvent } from "../../runtime/diagnostics/node-event.ts";
import type { Timers } from "../../platform/platform.ts";
import type { HttpAnswer } from "../../transport/http.ts";
import { keepAlive, keepAliveMs, streamHeaders } from "../event-stream.ts";

export function eventLines(
  events: AsyncIterableIterator<NodeEvent>,
  visibility: Visibility,
  timers: Timers,
): HttpAnswer {
  return {
    status: 200,
    headers: streamHeaders,
    body: { [Symbol.asyncIterator]: () => new EventLines(events, visibility, timers) },
  };
}

/**
 * Formats node events as server-sent events. It is not a generator, because a generator's `return`
 * would wait for the next event.
 */
class EventLines implements AsyncIterator<string> {
  readonly #events: AsyncIterableIterator<NodeEvent>;
  readonly #visibility: Visibility;
  readonly #timers: Timers;
  #next: Promise<IteratorResult<NodeEvent>> | undefined;
  #hasBegun = false;

  constructor(events: AsyncIterableIterator<NodeEvent>, visibility: Visibility, timers: Timers) {
    this.#events = events;
    this.#visibility = visibility;
    this.#timers = timers;
  }

  async next(): Promise<IteratorResult<string>> {
    // Tells the reader at once that it will miss nothing from now on.
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      return { value: keepAlive, done: false };
    }
    this.#next ??= this.#events.next();
    const event = await this.#orSilence(this.#next);
    if (event === undefined) return { value: keepAlive, done: false };
    this.#next = undefined;
    if (event.done === true) return { value: undefined, done: true };
    return {
      value: `data: ${JSON.stringify(this.#visibility.event(event.value))}\n\n`,
      done: false,
    };
  }

  async return(): Promise<IteratorResult<string>> {
    await this.#events.return?.();
    return { value: undefined, done: true };
  }

  #orSilence<T>(next: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#timers.after(keepAliveMs, () => {
        resolve(undefined);
      });
      next.then(resolve, reject).finally(() => {
        timer.cancel();
      });
    });
  }
}
