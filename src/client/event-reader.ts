/**
 * Implements `handle.events()`: watches a key's newest event, and fetches the events between the
 * reader's cursor and that one. Nodes keep no state per reader, so readers can be slow or offline
 * for any length of time.
 */
import type { EntityEvent, EventPage } from "../definition/events.ts";
import type { HandleCallee, HandleWatch } from "../definition/calling/handle.ts";
import { checkOptions } from "../definition/checks/options.ts";
import { LatticeError } from "../model/error.ts";
import { limits } from "../model/limits.ts";
import { eventsOperation } from "../model/readings.ts";

const rules = {
  after: {
    wanted: 'the cursor of an event or "now"',
    accepts: (value: unknown): value is string => typeof value === "string",
  },
};

export class EventReader implements AsyncIterator<EntityEvent> {
  readonly #callee: Pick<HandleCallee, "call" | "watch">;
  readonly #request: HandleWatch;
  readonly #events = this.#read();
  #cursor: string | undefined;
  #newest: AsyncIterator<unknown> | undefined;
  #isOver = false;

  constructor(callee: Pick<HandleCallee, "call" | "watch">, request: HandleWatch) {
    this.#callee = callee;
    this.#request = request;
  }

  next(): Promise<IteratorResult<EntityEvent>> {
    return this.#events.next();
  }

  /** Ends the iteration even while `next` is pending, which a plain generator cannot do. */
  async return(): Promise<IteratorResult<EntityEvent>> {
    this.#isOver = true;
    await this.#newest?.return?.();
    return this.#events.return();
  }

  async *#read(): AsyncGenerator<EntityEvent, void> {
    const { input = {}, options } = this.#request;
    this.#cursor = checkOptions("events", input, rules, "{ after }").after;
    while (!this.#isOver) {
      const watch = this.#callee.watch({ ...this.#request, query: eventsOperation, input: "now" });
      const newest = (this.#newest = watch[Symbol.asyncIterator]());
      let isAsking = false;
      let isNews = false;
      try {
        for await (const page of { [Symbol.asyncIterator]: () => newest }) {
          isAsking = true;
          yield* this.#catchUp(page as EventPage, isNews);
          isNews = true;
          isAsking = false;
        }
        return;
      } catch (error) {
        if (!isAsking || !(error instanceof LatticeError)) throw error;
        // The client was closed.
        if (error.code === "cancelled" && options.signal?.aborted !== true) return;
        // A new watch tells when there is a primary again.
        if (!error.retryable && error.code !== "deadline_exceeded") throw error;
      }
    }
  }

  /**
   * Yields the events from the reader's cursor up to the page `newest`.
   * @param isNews whether the events in `newest` can be used without fetching them again; false for
   *   a watch's first page, whose events may be too old to show
   */
  async *#catchUp(newest: EventPage, isNews: boolean): AsyncGenerator<EntityEvent, void> {
    if (this.#cursor === "now") this.#cursor = newest.to;
    for (let isBehind = this.#cursor !== newest.to; isBehind;) {
      const page = isNews && newest.from === this.#cursor ? newest : await this.#ask();
      this.#cursor = page.to;
      isBehind = page.hasMore;
      yield* page.events;
    }
  }

  /**
   * Fetches the next page of events. The read is linearizable, because a deposed primary would not
   * know the cursor and would report a gap.
   */
  #ask(): Promise<EventPage> {
    const { functionName, key } = this.#request;
    const options = {
      signal: this.#request.options.signal,
      readFrom: "linearizable",
      timeoutMs: limits.deadlineMsDefault,
    } as const;
    const call = { functionName, key, operation: eventsOperation, input: this.#cursor, options };
    return this.#callee.call(call) as Promise<EventPage>;
  }
}
