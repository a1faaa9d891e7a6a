/**
 * Implements `handle.events()`: watches a key's newest event, and fetches the events between the
 * reader's cursor and that one. Nodes keep no state per reader, so readers can be slow or offline
 * for any length of time.
 */
import type { EntityEvent, EventPage } from "../definition/events.ts";
import type { HandleCallee, HandleWatch } from "../definition/calling/handle.ts";
import { checkOptions } from "../definition/checks/options.ts";
import { LatticeError } from "../model/error.ts";
import { clientLimits } from "../model/client-limits.ts";
import { eventsInput, eventsOperation } from "../model/readings.ts";

const isString = (value: unknown): value is string => typeof value === "string";
const rules = {
  after: { wanted: 'the cursor of an event or "now"', accepts: isString },
  task: { wanted: "the id of a task", accepts: isString },
};

export class EventReader implements AsyncIterator<EntityEvent> {
  readonly #callee: Pick<HandleCallee, "call" | "watch">;
  readonly #request: HandleWatch;
  readonly #events = this.#read();
  #cursor: string | undefined;
  #task: string | undefined;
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
    const { after, task } = checkOptions("events", input, rules, "{ after }");
    this.#cursor = after;
    this.#task = task;
    while (!this.#isOver) {
      const watch = this.#callee.watch({
        ...this.#request,
        query: eventsOperation,
        input: eventsInput("now", task),
      });
      const newest = (this.#newest = watch[Symbol.asyncIterator]());
      let isAsking = false;
      let isNews = false;
      try {
        for await (const page of { [Symbol.asyncIterator]: () => newest }) {
          isAsking = true;
          if (yield* this.#catchUp(page as EventPage, isNews)) return;
          isNews = true;
          isAsking = false;
        }
        return;
      } catch (error) {
        if (!isAsking || !(error instanceof LatticeError)) throw error;
        // The client was closed.
        if (error.code === "cancelled" && options.signal?.aborted !== true) return;
        // A new watch tells when there is a primary again.
        if (!isTransient(error)) throw error;
      }
    }
  }

  /**
   * Yields the events from the reader's cursor up to the page `newest`.
   * @param isNews whether the events in `newest` can be used without fetching them again; false for
   *   a watch's first page, whose events may be too old to show
   * @returns whether the task that is being followed has ended
   */
  async *#catchUp(newest: EventPage, isNews: boolean): AsyncGenerator<EntityEvent, boolean> {
    if (this.#cursor === "now") this.#cursor = newest.to;
    for (let isBehind = this.#cursor !== newest.to || newest.hasEnded === true; isBehind;) {
      const page = isNews && newest.from === this.#cursor ? newest : await this.#ask();
      this.#cursor = page.to;
      isBehind = page.hasMore;
      yield* page.events;
      if (page.hasEnded === true) return true;
    }
    return false;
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
      timeoutMs: clientLimits.deadlineMsDefault,
    } as const;
    const input = eventsInput(this.#cursor, this.#task);
    const call = { functionName, key, operation: eventsOperation, input, options };
    return this.#callee.call(call) as Promise<EventPage>;
  }
}

function isTransient({ retryable, code }: LatticeError): boolean {
  return retryable || code === "deadline_exceeded";
}
