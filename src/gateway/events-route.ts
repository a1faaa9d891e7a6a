/**
 * `GET /fn/{function}/{key}/events?after=&task=` returns one page of a key's events, or streams
 * them. An event's id is its cursor, so a reader can resume at any node.
 */
import { valueToJson } from "../codec/value-json.ts";
import { mergeCallOptions, noCallOptions } from "../definition/calling/call-options.ts";
import { checkKnownNames } from "../definition/checks/known-names.ts";
import type { EntityEvent, EventPage, EventsOptions } from "../definition/events.ts";
import { checkReader } from "../features/events/operations.ts";
import { eventNamesOf } from "../features/events/declared.ts";
import { SharedWatches, type Follower } from "../features/watch/shared-watches.ts";
import { limits } from "../model/limits.ts";
import { eventsInput, eventsOperation } from "../model/readings.ts";
import type { Value } from "../model/value.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { Platform, Timers } from "../platform/platform.ts";
import { acceptsEvents, type HttpAnswer } from "../transport/http.ts";
import { credentialsOf, endWithLogin, type AdmittedRequest } from "./authorization.ts";
import { callOptionsOf } from "./call-headers.ts";
import {
  endEvent,
  keepAlive,
  keepAliveMs,
  problemEvent,
  refusedId,
  streamHeaders,
  takeLastEventId,
} from "./event-stream.ts";
import { jsonAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";

type Ask = (after: string | undefined) => Promise<EventPage>;

/**
 * Whether a path asks for a key's events. In a function that declares no events, `events` may name
 * a handler or query instead.
 */
export function isOfEvents(
  { registry }: LatticeNode,
  [name = "", , last]: readonly string[],
): boolean {
  return last === "events" && eventNamesOf(registry.find(name)).length > 0;
}

export class EventsRoute {
  readonly #platform: Pick<Platform, "timers">;
  /**
   * One watch per key or task, which yields a page with the newest event whenever the key emits
   * one. All HTTP clients that stream the same events share it.
   */
  readonly #watches = new SharedWatches((page) => page as EventPage);

  constructor(platform: Pick<Platform, "timers">) {
    this.#platform = platform;
  }

  async answer(node: LatticeNode, request: AdmittedRequest): Promise<HttpAnswer> {
    checkMethod(request, "GET");
    const { http, principal } = request;
    const [functionName = "", key = ""] = request.path;
    checkReader(node.registry, { functionName, key }, principal);
    const { after, task } = optionsOf(request);
    if (after === refusedId) return { status: 204, headers: {}, body: "" };
    const { timeoutMs = limits.deadlineMsDefault } = mergeCallOptions(
      noCallOptions,
      callOptionsOf(http.headers) ?? {},
    );
    // The read is linearizable, because a deposed primary would not know the cursor and would
    // report a gap.
    const options = { readFrom: "linearizable", timeoutMs } as const;
    const ask: Ask = (cursor) =>
      node.reader.call({
        functionName,
        key,
        operation: eventsOperation,
        input: eventsInput(cursor, task),
        options,
      }) as Promise<EventPage>;
    const found = await ask(after);
    const page = after === "now" ? { ...found, events: [] } : found;
    if (!acceptsEvents(http)) return jsonAnswer(bodyOf(page));
    const stream = new FeedStream(this.#platform.timers, page, ask, node.parts.clusterNow());
    const input = eventsInput("now", task);
    const watch = () =>
      node.reader.watch({ functionName, key, query: eventsOperation, input, options: {} });
    const name = JSON.stringify([functionName, key, task]);
    const subscription = this.#watches.follow(name, watch, stream);
    const endLogin = endWithLogin(node, credentialsOf(http), principal, (error) =>
      stream.end(error),
    );
    stream.onEnd = () => {
      endLogin();
      subscription.leave();
    };
    return { status: 200, headers: streamHeaders, body: stream };
  }
}

function optionsOf({ query, http }: AdmittedRequest): EventsOptions {
  const parameters = new URLSearchParams(query);
  // An `EventSource` comes back with the same URL.
  const after = takeLastEventId(http, parameters) || parameters.get("after");
  checkKnownNames("events", "parameter", [...parameters.keys()], ["after", "task"]);
  const task = parameters.get("task") ?? undefined;
  return { after: after === null || after === "" ? undefined : after, task };
}

function bodyOf({ events, to, hasMore, hasEnded }: EventPage): Value {
  const body = { events: events.map(shownOf), next: to, hasMore };
  return hasEnded === undefined ? body : { ...body, hasEnded };
}

function shownOf({ type, data = null, at, cursor }: EntityEvent): Value {
  return { type, data: data as Value, at, cursor };
}

/**
 * Streams a key's events to one HTTP client. It fetches the next page only after the client has
 * consumed the previous one, so a stalled client costs one page and delays no one else.
 */
class FeedStream implements AsyncIterableIterator<string>, Follower<EventPage> {
  /** Called once, when the reader leaves or the stream ends. */
  onEnd: (() => void) | undefined;
  readonly #timers: Timers;
  readonly #ask: Ask;
  readonly #texts: AsyncGenerator<string, void>;
  /**
   * The page with the key's newest event, as reported by a watch. It is cleared once the stream has
   * checked whether the reader needs it.
   */
  #newest: EventPage | undefined;
  #ending: { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(timers: Timers, first: EventPage, ask: Ask, openedAt: number) {
    this.#timers = timers;
    this.#ask = ask;
    this.#texts = this.#write(first, openedAt);
  }

  show(newest: EventPage): void {
    this.#newest = newest;
    this.#wake?.();
  }

  end(error?: unknown): void {
    if (this.#ending !== undefined) return;
    this.#ending = { error };
    this.onEnd?.();
    this.#wake?.();
  }

  next(): Promise<IteratorResult<string>> {
    return this.#texts.next();
  }

  return(): Promise<IteratorResult<string>> {
    this.end();
    return this.#texts.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async *#write(first: EventPage, openedAt: number): AsyncGenerator<string, void> {
    let last = first;
    yield textOf(first) ?? positionEvent(first.to, Math.floor(openedAt));
    while (this.#ending === undefined) {
      if (last.hasEnded === true) {
        this.end();
        yield endEvent;
        return;
      }
      const page = await this.#pageAfter(last).catch((error: unknown) => this.end(error));
      last = page ?? last;
      yield (page && textOf(page)) ?? keepAlive;
    }
    if (this.#ending.error !== undefined) yield problemEvent(this.#ending.error).text;
  }

  /**
   * Waits for the next page of events, but no longer than the keep-alive interval. Returns
   * `undefined` if there is nothing new.
   */
  async #pageAfter({ to, hasMore }: EventPage): Promise<EventPage | undefined> {
    if (hasMore) return this.#ask(to);
    if (this.#newest === undefined) await this.#news();
    const newest = this.#newest;
    this.#newest = undefined;
    if (newest === undefined || (newest.to === to && newest.hasEnded !== true)) return undefined;
    return newest.from === to ? newest : this.#ask(to);
  }

  #news(): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#wake = undefined;
        resolve();
      };
      const timer = this.#timers.after(keepAliveMs, wake);
      this.#wake = wake;
    });
  }
}

/**
 * Formats a server-sent event that gives a client a resume position before its first real event. It
 * has a `data` field because libraries ignore the id of an event without data. It has a name so
 * that it does not reach `onmessage`. Its data has the shape of an event, for parsers that ignore
 * names.
 */
function positionEvent(cursor: string, at: number): string {
  const data = JSON.stringify({ type: "(position)", data: {}, at, cursor });
  return `id: ${cursor}\nevent: position\ndata: ${data}\n\n`;
}

/**
 * Formats a page as server-sent events. They are unnamed, because an event's type could clash with
 * a name that `EventSource` uses.
 */
function textOf({ events }: EventPage): string | undefined {
  const texts = events.map(
    (event) => `id: ${event.cursor}\ndata: ${JSON.stringify(valueToJson(shownOf(event)))}\n\n`,
  );
  return texts.length === 0 ? undefined : texts.join("");
}
