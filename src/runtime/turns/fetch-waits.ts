/**
 * Holds the turns of cold keys while those are fetched from a slow disk, so that other keys are
 * served meanwhile. Each key keeps its order of arrival, even if something else wakes it first.
 */
import type { EntityName } from "../../model/ids.ts";
import type { Store } from "./ports.ts";
import type { Turn } from "./turn.ts";

/** A key with more calls is read at once, because only the backlog may hold a burst. */
const turnsPerKeyMax = 16;

interface FetchEvents {
  held(turn: Turn): void;
  /** Called with the unanswered turns of one key, in order, when they may go on. */
  released(turns: readonly Turn[]): void;
}

export class FetchWaits {
  readonly #store: Store;
  readonly #events: FetchEvents;
  readonly #waiting = new Map<EntityName, Turn[]>();

  constructor(store: Store, events: FetchEvents) {
    this.#store = store;
    this.#events = events;
  }

  /** Takes a turn that has to wait, or returns false. It may be released before this returns. */
  hold(turn: Turn): boolean {
    const earlier = this.#waiting.size > 0 ? this.#waiting.get(turn.name) : undefined;
    const turns = earlier ?? this.#fetch(turn);
    if (turns === undefined) return false;
    this.#events.held(turn);
    if (turns.push(turn) > turnsPerKeyMax) this.#end(turn.name, turns);
    return true;
  }

  #fetch({ request: { address } }: Turn): Turn[] | undefined {
    const fetched = this.#store.fetch?.(address);
    return fetched && this.#waitFor(fetched, address.name);
  }

  #waitFor(fetched: Promise<void>, name: EntityName): Turn[] {
    const turns: Turn[] = [];
    this.#waiting.set(name, turns);
    void fetched.then(() => this.#end(name, turns));
    return turns;
  }

  #end(name: EntityName, turns: readonly Turn[]): void {
    if (this.#waiting.get(name) !== turns) return;
    this.#waiting.delete(name);
    this.#events.released(turns.filter(({ phase }) => phase === "waiting"));
  }
}
