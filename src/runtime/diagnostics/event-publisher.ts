/**
 * Reports each event of a node to its log and to the readers of `node.events()`. The code that
 * raises an event neither knows the readers nor waits for them.
 */
import type { Clock } from "../../platform/platform.ts";
import type { EventFeed } from "./event-feed.ts";
import type { EventLog } from "./event-log.ts";
import type { NodeEvent } from "./node-event.ts";

type Untimed<Event> = Event extends unknown ? Omit<Event, "at"> : never;

/** A node event without its timestamp. */
export type Happening = Untimed<NodeEvent>;

export class EventPublisher {
  readonly #clock: Clock;
  readonly #log: EventLog;
  readonly #feed: EventFeed;

  constructor(clock: Clock, log: EventLog, feed: EventFeed) {
    this.#clock = clock;
    this.#log = log;
    this.#feed = feed;
  }

  /**
   * Whether the node's events have a reader. If not, events that are not logged need not be
   * computed.
   */
  get isHeard(): boolean {
    return this.#feed.isHeard;
  }

  tell(happening: Happening): void {
    const event: NodeEvent = { at: this.#clock.wallNow(), ...happening };
    this.#log.take(event);
    this.#feed.publish(event);
  }

  /** Logs the events that are still being batched. */
  flush(): void {
    this.#log.flush();
  }
}
