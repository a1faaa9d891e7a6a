/**
 * Reports everything that happens to a node, once, to its log and to readers of its events. The
 * parts below neither know of them nor wait for them.
 */
import type { Clock } from "../../platform/platform.ts";
import type { EventFeed } from "./event-feed.ts";
import type { EventLog } from "./event-log.ts";
import type { NodeEvent } from "./node-event.ts";

type Untimed<Event> = Event extends unknown ? Omit<Event, "at"> : never;

/** An event without its time. */
export type Happening = Untimed<NodeEvent>;

export class Announcer {
  readonly #clock: Clock;
  readonly #log: EventLog;
  readonly #feed: EventFeed;

  constructor(clock: Clock, log: EventLog, feed: EventFeed) {
    this.#clock = clock;
    this.#log = log;
    this.#feed = feed;
  }

  /** Whether anybody reads events. If not, those that are not logged need not be found out. */
  get isHeard(): boolean {
    return this.#feed.isHeard;
  }

  tell(happening: Happening): void {
    const event: NodeEvent = { at: this.#clock.wallNow(), ...happening };
    this.#log.take(event);
    this.#feed.publish(event);
  }

  /** Writes what the log has postponed. */
  flush(): void {
    this.#log.flush();
  }
}
