/**
 * Holds the messages that a sink has set aside, once its queue needs their room. They are rows of a
 * table, which does not count towards the size of a state.
 */
import type { HandlerContext } from "../definition/contexts.ts";
import { crdt } from "../definition/kinds.ts";
import type { Value } from "../model/value.ts";

export type Queued = readonly [id: string, at: number, bytes: number, data: Value];

const empty = {
  /** The key of the oldest row. The others follow without gaps. */
  first: 0,
  bytes: 0,
  /** How many of the oldest rows `resend` has asked for. They wait for room in the queue. */
  dueCount: 0,
};

/** The parentheses keep these fields out of the comparison of nodes (`Registry.summary`). */
export const overflowState = {
  "(overflow)": crdt.table<Queued, number>(),
  "(totals)": crdt.register(empty),
};
type State = HandlerContext<typeof overflowState>["state"];

export class Overflow {
  readonly #rows: State["(overflow)"];
  readonly #totals: State["(totals)"];

  constructor(state: State) {
    this.#rows = state["(overflow)"];
    this.#totals = state["(totals)"];
  }

  get size(): number {
    return this.#rows.size;
  }

  get totals(): Readonly<typeof empty> {
    return this.#totals.value;
  }

  add(messages: readonly Queued[]): void {
    const totals = { ...this.totals };
    const end = totals.first + this.size;
    for (const [at, message] of messages.entries()) {
      this.#rows.set(end + at, message);
      totals.bytes += message[2];
    }
    this.#totals.set(totals);
  }

  markAllDue(): void {
    this.#totals.set({ ...this.totals, dueCount: this.size });
  }

  /** Removes and returns the oldest due messages, as many as fit into `roomBytes`. */
  takeDue(roomBytes: number): readonly Queued[] {
    const { first, bytes, dueCount } = this.totals;
    const taken: Queued[] = [];
    let takenBytes = 0;
    for (let key = first; key < first + dueCount; key++) {
      const message = this.#rows.get(key)!;
      if (takenBytes + message[2] > roomBytes) break;
      this.#rows.delete(key);
      taken.push(message);
      takenBytes += message[2];
    }
    const { length } = taken;
    this.#totals.set({
      first: first + length,
      bytes: bytes - takenBytes,
      dueCount: dueCount - length,
    });
    return taken;
  }

  /** Deletes the messages that are not due, and returns their number. */
  discard(): number {
    const { size } = this;
    if (size === 0) return 0;
    const totals = { ...this.totals };
    if (totals.dueCount === 0) {
      this.#rows.clear();
      this.#totals.set(empty);
      return size;
    }
    for (let key = totals.first + totals.dueCount; key < totals.first + size; key++) {
      totals.bytes -= this.#rows.get(key)![2];
      this.#rows.delete(key);
    }
    this.#totals.set(totals);
    return size - totals.dueCount;
  }
}
