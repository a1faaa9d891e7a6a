/**
 * Distributes a node's events to all readers. Readers stay subscribed even when the node restarts
 * internally, rebuilding its components under a higher boot id (its incarnation number).
 */
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { EventHistory } from "./event-history.ts";
import { EventReader } from "./event-reader.ts";
import type { NodeEvent } from "./node-event.ts";

export class EventFeed {
  readonly history = new EventHistory();
  readonly #readers = new Set<EventReader>();
  #isClosed = false;

  /** Whether the node's events have at least one reader. */
  get isHeard(): boolean {
    return this.#readers.size > 0;
  }

  /**
   * Returns a reader of all future events, which ends when the node stops.
   * @throws LatticeError `overloaded` beyond `limits.eventReadersMax`
   */
  read(): EventReader {
    if (this.#readers.size >= limits.eventReadersMax) {
      throw new LatticeError(
        "overloaded",
        `events: this node has ${limits.eventReadersMax} readers already: leave the loop ` +
          "of some, or call return() on what events() gave",
      );
    }
    const reader = new EventReader(() => this.#readers.delete(reader));
    if (this.#isClosed) reader.end();
    else this.#readers.add(reader);
    return reader;
  }

  publish(event: NodeEvent): void {
    this.history.take(event);
    for (const reader of this.#readers) reader.push(event);
  }

  close(): void {
    this.#isClosed = true;
    for (const reader of [...this.#readers]) reader.end();
  }
}
