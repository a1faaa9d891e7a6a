/** What each copy holds about one leader's calls and sends, so that another node could take over. */
import type { Call } from "./keys.ts";

const nodeCount = 3;
/** Nodes are known by their index, and the client by the next one. */
export const client = nodeCount;

/** Identifies a call. The client will not repeat its calls below `settled`. */
export type CallId = readonly [from: number, number: number, settled: number];

export function leaderOf(key: string): number {
  let hash = 0;
  for (let at = 0; at < key.length; at++) hash = (31 * hash + key.charCodeAt(at)) >>> 0;
  return hash % nodeCount;
}

export function forEachNode<T>(make: () => T): T[] {
  return Array.from({ length: nodeCount }, make);
}

export class Ledger {
  /** The number of commits so far. */
  position = 0;
  /** How many sends each node is known to have run. */
  readonly delivered = forEachNode(() => 0);
  /** The sends to each node that follow those. */
  readonly #undelivered = forEachNode<Call[]>(() => []);
  /** The number of the last send from each node that has run. */
  readonly #lastRun = forEachNode(() => 0);
  /** The client's calls that have run, and that it may still repeat. */
  readonly #calls = new Set<number>();
  #settled = 0;

  get hasUndelivered(): boolean {
    return this.#undelivered.some((sends) => sends.length > 0);
  }

  hasRun([from, number]: CallId): boolean {
    if (from !== client) return number <= this.#lastRun[from]!;
    return number < this.#settled || this.#calls.has(number);
  }

  commit([from, number, settled]: CallId, sends: readonly Call[]): void {
    this.position += 1;
    for (const call of sends) this.#undelivered[leaderOf(call[1])]!.push(call);
    if (from === client) this.#calls.add(number);
    else this.#lastRun[from] = number;
    while (this.#settled < settled) this.#calls.delete(this.#settled++);
  }

  /** Forgets the sends to a node up to the one numbered `count`. */
  noteDelivered(to: number, count: number): void {
    if (count <= this.delivered[to]!) return;
    this.#undelivered[to]!.splice(0, count - this.delivered[to]!);
    this.delivered[to] = count;
  }
}
