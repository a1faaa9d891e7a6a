/**
 * Answers the calls that arrive in one poll of the event loop together, after that poll. Reading all,
 * running all and writing all takes less processor time than alternating between the three. The
 * first call of a poll does not wait, so nothing changes on a quiet node.
 */
import type { Timers } from "../platform/platform.ts";
import type { HttpHandler } from "../transport/http.ts";

export function batchingCalls(answer: HttpHandler, timers: Pick<Timers, "afterPoll">): HttpHandler {
  const batches = new Batches(timers);
  return (request) => {
    const polled = request.target.startsWith("/fn/") ? batches.join() : undefined;
    return polled?.then(() => answer(request)) ?? answer(request);
  };
}

class Batches {
  readonly #timers: Pick<Timers, "afterPoll">;
  #polled: Promise<void> | undefined;

  constructor(timers: Pick<Timers, "afterPoll">) {
    this.#timers = timers;
  }

  /** Returns what a request has to wait for, unless it is the first of its poll. */
  join(): Promise<void> | undefined {
    if (this.#polled !== undefined) return this.#polled;
    this.#polled = new Promise((resolve) => {
      this.#timers.afterPoll(() => {
        this.#polled = undefined;
        resolve();
      });
    });
    return undefined;
  }
}
